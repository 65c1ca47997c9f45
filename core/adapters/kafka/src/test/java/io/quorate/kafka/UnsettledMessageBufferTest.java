package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.Redelivery;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.record.TimestampType;
import org.junit.jupiter.api.Test;

class UnsettledMessageBufferTest {
  private static final TopicPartition WHERE = new TopicPartition("t", 0);

  private final UnsettledMessageBuffer buffer = new UnsettledMessageBuffer(100);

  @Test
  void large_messages_do_not_fill_the_heap_while_the_subscriber_is_busy() {
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));

    for (int i = 0; i < 16; i++) {
      assertThat(buffer.full()).as("after %d megabytes", i).isEmpty();
      add(i, 1 << 20);
    }
    assertThat(buffer.full()).containsExactly(WHERE);

    buffer.take(0, true);
    assertThat(buffer.full()).isEmpty();
  }

  /** More data than the heap of this test holds. */
  @Test
  void of_a_compacted_topic_the_newest_alone_take_up_memory() {
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));

    for (int i = 0; i < 1_500; i++) {
      add(i, 1 << 20);
      if (buffer.isCrowded()) {
        buffer.keepNewest();
      }
    }
    buffer.keepNewest();

    assertThat(buffer.take(0, true))
        .isInstanceOfSatisfying(
            UnsettledMessageBuffer.Turn.class,
            turn -> assertThat(turn.record().offset()).isEqualTo(1_499));
    assertThat(buffer.take(0, true)).isNull();
  }

  @Test
  void exceptions_have_twenty_deliveries_by_default_with_delays_of_at_most_a_minute() {
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));
    add(0, 1);
    long nowNanos = 0;

    for (int attempt = 1; attempt <= 20; attempt++) {
      var turn = (UnsettledMessageBuffer.Turn) buffer.take(nowNanos, true);
      Duration delay = buffer.countException(turn, Duration.ofSeconds(1));
      nowNanos += delay.toNanos();

      assertThat(delay.toSeconds()).isEqualTo(Math.min(60, 1 << (attempt - 1)));
      assertThat(buffer.fail(turn, nowNanos, false) == UnsettledMessageBuffer.Fate.GIVEN_UP)
          .isEqualTo(attempt == 20);
      buffer.giveCredit();
    }
  }

  @Test
  void failed_messages_leave_the_heap_and_are_fetched_again() {
    int count = 1_500; // More than the heap of this test holds.
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));
    for (int i = 0; i < count; i++) {
      add(i, 1 << 20);
      buffer.fail((UnsettledMessageBuffer.Turn) buffer.take(0, true), 10, false);
      buffer.giveCredit();
    }

    Set<Long> delivered = new HashSet<>();
    long position = count;
    while (delivered.size() < count) {
      Object next = buffer.take(10, true);
      if (next instanceof UnsettledMessageBuffer.Turn turn) {
        assertThat(turn.attempt()).isEqualTo(2);
        assertThat(turn.record().offset()).isEqualTo(turn.item().offset);
        assertThat(delivered.add(turn.item().offset)).isTrue();
        assertThat(buffer.settle(turn)).isTrue();
        buffer.giveCredit();
      } else {
        position = buffer.seeks().getOrDefault(WHERE, position);
        assertThat(buffer.full()).isEmpty();
        assertThat(position).isLessThan(count);
        add(position++, 1 << 20);
      }
    }
    assertThat(buffer.seeks()).isIn(Map.of(), Map.of(WHERE, (long) count));
    assertThat(buffer.moved()).isEqualTo(Map.of(WHERE, (long) count));
  }

  @Test
  void messages_that_are_fetched_again_stay_in_the_order_of_their_key() {
    int count = 100;
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));
    add(0, new byte[] {1}, 1 << 20);
    buffer.fail((UnsettledMessageBuffer.Turn) buffer.take(0, true), 10, false);
    buffer.giveCredit();
    for (int i = 1; i < count; i++) {
      add(i, new byte[] {1}, 1 << 20);
    }

    long position = count;
    for (long expected = 0; expected < count; ) {
      if (buffer.take(10, true) instanceof UnsettledMessageBuffer.Turn turn) {
        assertThat(turn.record().offset()).isEqualTo(expected++);
        buffer.settle(turn);
        buffer.giveCredit();
      } else {
        position = buffer.seeks().getOrDefault(WHERE, position);
        add(position++, new byte[] {1}, 1 << 20);
      }
    }
  }

  @Test
  void the_backlog_of_a_key_is_fetched_again_in_one_pass_and_waits_if_the_key_fails_again() {
    int count = 1_000;
    int bytes = 80_000;
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));
    add(0, new byte[] {1}, bytes);
    buffer.fail((UnsettledMessageBuffer.Turn) buffer.take(0, true), 10, false);
    buffer.giveCredit();
    for (int i = 1; i < count; i++) {
      add(i, new byte[] {1}, bytes);
    }

    int seeks = 0;
    long position = count;
    for (long expected = 0; expected < count; ) {
      if (buffer.take(10, true) instanceof UnsettledMessageBuffer.Turn turn) {
        assertThat(turn.record().offset()).isEqualTo(expected);
        if (expected == 500 && turn.attempt() == 1) {
          buffer.fail(turn, 10, false);
        } else {
          buffer.settle(turn);
          expected++;
        }
        buffer.giveCredit();
      } else {
        Map<TopicPartition, Long> moved = buffer.seeks();
        seeks += moved.size();
        position = moved.getOrDefault(WHERE, position);
        for (long end = Math.min(count, position + 12); position < end; position++) {
          add(position, new byte[] {1}, bytes);
        }
      }
    }

    assertThat(seeks).isLessThan(4);
    assertThat(buffer.moved()).isEqualTo(Map.of(WHERE, (long) count));
  }

  /** In UTF-8 both keys are one replacement character. */
  @Test
  void keys_are_compared_by_their_bytes() {
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));
    add(0, new byte[] {(byte) 0x80}, 1);
    add(1, new byte[] {(byte) 0x81}, 1);
    add(2, new byte[] {(byte) 0x80}, 1);

    buffer.keepNewest();

    assertThat(((UnsettledMessageBuffer.Turn) buffer.take(0, true)).record().offset()).isEqualTo(1);
    assertThat(((UnsettledMessageBuffer.Turn) buffer.take(0, true)).record().offset()).isEqualTo(2);
  }

  @Test
  void offsets_without_messages_count_as_settled() {
    buffer.assign(new UnsettledMessageBuffer.Part(WHERE, "t", 1, Redelivery.defaults()));
    add(0, 1);
    buffer.pass(WHERE, 5);
    assertThat(buffer.moved()).isEqualTo(Map.of(WHERE, 0L));

    buffer.settle((UnsettledMessageBuffer.Turn) buffer.take(0, true));

    assertThat(buffer.moved()).isEqualTo(Map.of(WHERE, 5L));
  }

  private void add(long offset, int bytes) {
    add(offset, null, bytes);
  }

  private void add(long offset, byte[] key, int bytes) {
    buffer.add(
        new ConsumerRecord<>(
            WHERE.topic(),
            WHERE.partition(),
            offset,
            0,
            TimestampType.CREATE_TIME,
            key == null ? -1 : key.length,
            bytes,
            key,
            new byte[bytes],
            new RecordHeaders(),
            Optional.empty()));
  }
}
