/**
 * The commands, outcomes and effects that pass between a bus and its broker. Read {@link
 * io.quorate.core.pubsub.broker.protocol.BrokerCore} first.
 */
package io.quorate.core.pubsub.broker.protocol;
