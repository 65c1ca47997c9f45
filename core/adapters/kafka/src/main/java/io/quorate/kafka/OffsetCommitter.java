package io.quorate.kafka;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.pubsub.FencedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Commits the offsets of a group to Kafka, and then completes the futures of the acknowledgements.
 * All methods but {@link #whenStored} are for the thread of the consumer.
 */
final class OffsetCommitter {
  private static final Logger log = LoggerFactory.getLogger(OffsetCommitter.class);

  /** An acknowledgement of a message of {@code part}. */
  private record Ack(UnsettledMessageBuffer.Part part, CompletableFuture<Void> future) {}

  private final KafkaBus bus;
  private final UnsettledMessageBuffer buffer;

  /** Futures that wait for the next commit; guarded by this. */
  private final List<Ack> waiting = new ArrayList<>();

  /** Guarded by this. */
  private boolean ended;

  /** Futures that wait for the commit in progress; null if there is none. */
  private List<Ack> underWay;

  /** The positions of the commit in progress. */
  private Map<TopicPartition, Long> placesUnderWay = Map.of();

  OffsetCommitter(KafkaBus bus, UnsettledMessageBuffer buffer) {
    this.bus = bus;
    this.buffer = buffer;
  }

  /** Any thread: completes when all messages settled before this call are committed. */
  CompletableFuture<Void> whenStored(UnsettledMessageBuffer.Part part) {
    synchronized (this) {
      if (!ended) {
        CompletableFuture<Void> future = new CompletableFuture<>();
        waiting.add(new Ack(part, future));
        return future;
      }
    }
    return CompletableFuture.failedFuture(hasEnded());
  }

  private static FencedException hasEnded() {
    return new FencedException("the subscription has ended");
  }

  /** Begins to store the group's position if it has changed, unless that is under way. */
  void begin(Consumer<?, ?> consumer) {
    if (underWay != null) {
      return;
    }
    List<Ack> told = takeWaiting();
    Map<TopicPartition, Long> moved = buffer.moved();
    if (moved.isEmpty()) {
      complete(told, null);
      return;
    }
    underWay = told;
    placesUnderWay = moved;
    try {
      consumer.commitAsync(offsets(moved), (done, failure) -> stored(told, moved, failure));
    } catch (RuntimeException e) {
      stored(told, moved, e);
      throw e;
    }
  }

  private void stored(List<Ack> told, Map<TopicPartition, Long> moved, Exception failure) {
    underWay = null;
    placesUnderWay = Map.of();
    if (failure != null) {
      buffer.notCommitted(moved);
    }
    if (failure instanceof RetriableException || failure instanceof RebalanceInProgressException) {
      retry(told);
    } else {
      complete(told, failure == null ? null : reason(failure));
    }
  }

  private synchronized void retry(List<Ack> acks) {
    waiting.addAll(acks);
  }

  private static OperationException reason(Exception failure) {
    return failure instanceof CommitFailedException
        ? new FencedException("the group has rebalanced without this member: " + failure)
        : new IndeterminateException("Kafka has not committed the group's position", failure);
  }

  /**
   * Stores the group's position before it returns, if Kafka answers within {@code timeout}.
   *
   * @return false if the group is rebalancing: further polls finish that, and allow the commit
   */
  boolean now(Consumer<?, ?> consumer, Duration timeout) {
    List<Ack> told = takeWaiting();
    // The commit in progress may still fail.
    buffer.notCommitted(placesUnderWay);
    Map<TopicPartition, Long> moved = buffer.moved();
    OperationException problem = hasEnded();
    try {
      if (!moved.isEmpty()) {
        consumer.commitSync(offsets(moved), timeout);
      }
      problem = null;
    } catch (InterruptException e) {
      throw e;
    } catch (RebalanceInProgressException e) {
      buffer.notCommitted(moved);
      retry(told);
      told = List.of();
      return false;
    } catch (KafkaException e) {
      log.debug("group position not committed, messages may be redelivered", e);
      buffer.notCommitted(moved);
      problem = reason(e);
    } finally {
      complete(told, problem);
    }
    return true;
  }

  /** Stops all commits. */
  void end() {
    synchronized (this) {
      ended = true;
    }
    complete(takeWaiting(), hasEnded());
    if (underWay != null) {
      complete(underWay, hasEnded());
    }
  }

  /** Takes the acknowledgements for the next commit, and fails those of revoked partitions. */
  private List<Ack> takeWaiting() {
    List<Ack> all;
    synchronized (this) {
      all = List.copyOf(waiting);
      waiting.clear();
    }
    List<Ack> taken = new ArrayList<>();
    for (Ack ack : all) {
      if (buffer.isRevoked(ack.part())) {
        String reason = "partition " + ack.part().where + " was revoked before the commit";
        bus.complete(ack.future(), null, new FencedException(reason));
      } else {
        taken.add(ack);
      }
    }
    return taken;
  }

  private void complete(List<Ack> told, OperationException failure) {
    told.forEach(each -> bus.complete(each.future(), null, failure));
  }

  private static Map<TopicPartition, OffsetAndMetadata> offsets(Map<TopicPartition, Long> places) {
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    places.forEach((where, next) -> offsets.put(where, new OffsetAndMetadata(next)));
    return offsets;
  }
}
