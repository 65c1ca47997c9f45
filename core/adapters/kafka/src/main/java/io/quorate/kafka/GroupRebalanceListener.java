package io.quorate.kafka;

import io.quorate.core.OperationException;
import io.quorate.core.pubsub.Redelivery;
import java.util.Collection;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.TopicPartition;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the assignment and revocation of a group member's partitions. Owned by the consumer's
 * thread.
 */
final class GroupRebalanceListener implements ConsumerRebalanceListener {
  private static final Logger log = LoggerFactory.getLogger(GroupRebalanceListener.class);

  private final KafkaTopicCatalog topics;
  private final Consumer<?, ?> consumer;
  private final UnsettledMessageBuffer buffer;
  private final SubscriberDispatcher dispatcher;
  private final Runnable commit;

  /**
   * @param commit stores the group's position before it returns
   */
  GroupRebalanceListener(
      KafkaTopicCatalog topics,
      Consumer<?, ?> consumer,
      UnsettledMessageBuffer buffer,
      SubscriberDispatcher dispatcher,
      Runnable commit) {
    this.topics = topics;
    this.consumer = consumer;
    this.buffer = buffer;
    this.dispatcher = dispatcher;
    this.commit = commit;
  }

  private int generation() {
    return Math.max(1, consumer.groupMetadata().generationId());
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    int generation = generation();
    for (TopicPartition where : partitions) {
      String topic = topics.names().shown(where);
      buffer.assign(new UnsettledMessageBuffer.Part(where, topic, generation, redelivery(topic)));
    }
    report(partitions, generation);
  }

  /** An exception would end the whole subscription, so one topic's failure stays with the topic. */
  private Redelivery redelivery(String topic) {
    try {
      return topics.require(topic).redelivery();
    } catch (OperationException e) {
      log.warn("topic options unknown, default redelivery applies topic={}", topic, e);
      return Redelivery.defaults();
    }
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    commit.run();
    onPartitionsLost(partitions);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    partitions.forEach(buffer::revoke);
    report(partitions, generation());
  }

  private void report(Collection<TopicPartition> changed, int generation) {
    Set<String> changedTopics = new TreeSet<>();
    changed.forEach(each -> changedTopics.add(topics.names().shown(each)));
    for (String topic : changedTopics) {
      TreeSet<Integer> mine = new TreeSet<>();
      buffer.partitions().stream()
          .filter(each -> topics.names().shown(each).equals(topic))
          .forEach(each -> mine.add(each.partition()));
      dispatcher.tell(
          "onAssignment", subscriber -> subscriber.onAssignment(topic, generation, mine));
    }
  }
}
