package io.quorate.kafka;

import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;

/**
 * Finds the newest message of partitions. The last offsets may hold markers of transactions or
 * aborted messages, so the search reads backwards in growing steps.
 */
final class LastMessageFinder {
  private static final Duration POLL = Duration.ofMillis(20);
  private static final int GROWTH = 16;

  private final Consumer<?, ?> consumer;
  private final BooleanSupplier isLate;

  /** The search fails with a {@link TimeoutException} once {@code isLate} returns true. */
  LastMessageFinder(Consumer<?, ?> consumer, BooleanSupplier isLate) {
    this.consumer = consumer;
    this.isLate = isLate;
  }

  /** The offset of the newest message in each partition of {@code ends} that has a message. */
  Map<TopicPartition, Long> find(Map<TopicPartition, Long> first, Map<TopicPartition, Long> ends) {
    Map<TopicPartition, Long> found = new HashMap<>();
    Set<TopicPartition> left = new HashSet<>(ends.keySet());
    for (long step = 1; !left.isEmpty(); step *= GROWTH) {
      long back = step;
      consumer.assign(Set.copyOf(left));
      left.forEach(each -> consumer.seek(each, Math.max(first.get(each), ends.get(each) - back)));
      while (left.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
        if (isLate.getAsBoolean()) {
          throw new TimeoutException("newest messages of " + left + " were not read in time");
        }
        for (ConsumerRecord<?, ?> record : consumer.poll(POLL)) {
          TopicPartition where = new TopicPartition(record.topic(), record.partition());
          if (record.offset() < ends.get(where)) {
            found.put(where, record.offset());
          }
        }
      }
      left.removeIf(each -> found.containsKey(each) || ends.get(each) - back <= first.get(each));
    }
    return found;
  }
}
