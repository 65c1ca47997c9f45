/**
 * The pure core of brokers: {@link io.quorate.core.pubsub.broker.BrokerMachine} applies commands to
 * topics, groups and sessions, and returns outcomes and effects. Without clocks, threads, files or
 * sockets. Also contains the encodings of commands, effects and states. Not exported.
 */
package io.quorate.core.pubsub.broker;
