/**
 * Topics that survive the loss of nodes: every replica of a Raft group runs the broker of {@link
 * io.quorate.core.pubsub}. {@link io.quorate.consensus.topic.ReplicatedTopics} opens them as a
 * {@link io.quorate.core.pubsub.MessageBus}.
 */
package io.quorate.consensus.topic;
