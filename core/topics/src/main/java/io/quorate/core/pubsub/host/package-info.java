/**
 * The drivers of brokers: {@link io.quorate.core.pubsub.host.LocalBroker} runs the core with its
 * loop and its log, and {@link io.quorate.core.pubsub.host.RemoteBroker} connects to a broker on
 * another node. Exported only to replicated topics, which report the lag of their groups in the
 * same way.
 */
package io.quorate.core.pubsub.host;
