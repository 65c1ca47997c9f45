/**
 * Publish and subscribe. Applications use a {@link io.quorate.core.pubsub.MessageBus}. A {@link
 * io.quorate.core.pubsub.Broker} stores the topics: in this process, on another node, or in a
 * replicated log. All brokers run the same pure {@link
 * io.quorate.core.pubsub.broker.protocol.BrokerCore} and pass the same conformance suite.
 */
package io.quorate.core.pubsub;
