/**
 * The client side of messaging: {@link io.quorate.core.pubsub.bus.BrokerBus} turns the calls of
 * publishers and subscribers into commands for any {@link io.quorate.core.pubsub.Broker}, and
 * repeats the commands until they are answered. Not exported.
 */
package io.quorate.core.pubsub.bus;
