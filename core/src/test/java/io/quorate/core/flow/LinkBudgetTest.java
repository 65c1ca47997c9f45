package io.quorate.core.flow;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Senders that always have more to send, on a model of one link with a queue. */
class LinkBudgetTest {
  private static final long MILLI = 1_000_000;
  private static final int ITEM_BYTES = 10_000;

  /** The link carries 1,000 items a second. */
  private static final long ITEM_NANOS = MILLI;

  private record Answer(long dueNanos, Sender sender, LinkBudget.Batch batch) {}

  private final PriorityQueue<Answer> answers =
      new PriorityQueue<>(Comparator.comparingLong(Answer::dueNanos));
  private final List<Sender> senders = new ArrayList<>();
  private long nowNanos;
  private final LinkBudget budget = new LinkBudget(() -> nowNanos);
  private long freeNanos;
  private long longestQueueNanos;

  private final class Sender {
    final LinkBudget.Share share;
    long tripNanos;

    /** The time that the destination takes for each item, one after another. */
    long workNanos;

    long busyNanos;
    int answered;

    Sender(LinkBudget budget, long tripMillis) {
      this.share = budget.share(() -> true);
      this.tripNanos = tripMillis * MILLI;
      senders.add(this);
    }

    void send() {
      while (share.roomBytes(ITEM_BYTES) > 0) {
        freeNanos = Math.max(freeNanos, nowNanos) + ITEM_NANOS;
        busyNanos = Math.max(busyNanos, freeNanos) + workNanos;
        longestQueueNanos = Math.max(longestQueueNanos, freeNanos - nowNanos);
        answers.add(new Answer(busyNanos + tripNanos, this, share.sent(ITEM_BYTES)));
      }
      share.waits(true);
    }
  }

  @Test
  void many_shares_that_start_one_after_another_keep_one_short_queue() {
    for (int i = 0; i < 32; i++) {
      new Sender(budget, 80);
      run(100);
    }

    assertThat(run(20_000)).isGreaterThan(19_000);
    assertThat(longestQueueNanos).isLessThan(150 * MILLI);
    assertThat(senders).allMatch(sender -> sender.answered > 300);
  }

  @Test
  void the_queue_does_not_grow_while_several_nodes_overload_one_link() {
    for (int i = 0; i < 3; i++) {
      new Sender(new LinkBudget(() -> nowNanos), 40);
      run(3_000);
    }
    run(600_000);

    assertThat(run(20_000)).isGreaterThan(19_000);
    assertThat(longestQueueNanos).as("below the election timeout").isLessThan(300 * MILLI);
  }

  @Test
  void a_silent_destination_leaves_the_link_to_the_others() {
    Sender unreachable = new Sender(budget, 80);
    run(3_000);
    unreachable.tripNanos = 100_000 * MILLI;
    run(100);
    new Sender(budget, 80);
    run(1_500);

    assertThat(run(5_000)).isGreaterThan(4_500);
  }

  @Test
  void a_slow_destination_leaves_the_link_to_the_others() {
    new Sender(budget, 1).workNanos = 100 * MILLI;
    run(5_000);
    new Sender(budget, 80);
    run(3_000);

    assertThat(run(20_000)).isGreaterThan(18_000);
  }

  @ParameterizedTest
  @ValueSource(ints = {150, 220, 500})
  void a_path_that_has_become_longer_is_filled_again(int tripMillis) {
    Sender sender = new Sender(budget, 20);
    run(3_000);
    sender.tripNanos = tripMillis * MILLI;
    run(20_000);

    assertThat(run(10_000)).isGreaterThan(8_000);
  }

  @Test
  void a_small_item_does_not_wait_for_other_shares() {
    budget.share(() -> true).sent(1 << 20);
    LinkBudget.Share other = budget.share(() -> true);

    assertThat(other.roomBytes(100)).isEqualTo(100);
    assertThat(other.roomBytes(ITEM_BYTES)).isNotPositive();
  }

  @Test
  void a_sender_that_has_ended_loses_its_turn() {
    LinkBudget.Batch batch = budget.share(() -> true).sent(1 << 20);
    List<String> woken = new ArrayList<>();
    budget.share(() -> false).waits(true);
    budget.share(() -> woken.add("next")).waits(true);
    assertThat(woken).isEmpty();

    batch.ended(true);

    assertThat(woken).containsExactly("next");
  }

  @Test
  void a_batch_returns_its_bytes_once_and_not_after_a_restart() {
    LinkBudget.Share share = budget.share(() -> true);
    LinkBudget.Batch former = share.sent(1);
    share.restart();
    LinkBudget.Batch batch = share.sent(10);
    share.sent(100);

    former.ended(true);
    batch.ended(true);
    batch.ended(false);
    assertThat(share.flyingBytes()).isEqualTo(100);
  }

  @Test
  void only_a_large_batch_that_fails_raises_the_expected_latency() {
    LinkBudget.Share share = budget.share(() -> true);
    LinkBudget.Batch small = share.sent(100);
    LinkBudget.Batch large = share.sent(100_000);
    nowNanos += 500 * MILLI;

    small.ended(false);
    assertThat(share.expectedNanos()).isZero();
    large.ended(false);
    assertThat(share.expectedNanos()).isEqualTo(1_000 * MILLI);
  }

  @Test
  void a_silent_destination_gets_room_again_after_an_answer_but_not_after_a_failure() {
    LinkBudget.Share share = budget.share(() -> true);
    LinkBudget.Batch failed = share.sent(100);
    LinkBudget.Batch answered = share.sent(100);
    share.sent(40_000);
    nowNanos += 2_000 * MILLI;
    assertThat(share.roomBytes(ITEM_BYTES)).isNotPositive();
    assertThat(share.isStarting()).isFalse();

    failed.ended(false);
    assertThat(share.roomBytes(ITEM_BYTES)).isNotPositive();
    answered.ended(true);
    assertThat(share.roomBytes(ITEM_BYTES)).isPositive();
  }

  @Test
  void no_share_is_starting_once_the_link_is_full() {
    Sender sender = new Sender(budget, 20);
    assertThat(sender.share.isStarting()).isTrue();
    run(3_000);
    assertThat(sender.share.isStarting()).isFalse();
    assertThat(budget.share(() -> true).isStarting()).isFalse();
  }

  @Test
  void the_size_of_a_batch_is_limited_only_while_the_link_is_busy() {
    new Sender(budget, 20);
    assertThat(budget.turnBytes()).isEqualTo(Long.MAX_VALUE);
    run(3_000);
    assertThat(budget.turnBytes()).isLessThan(200L * ITEM_BYTES);
    nowNanos += 1_000 * MILLI;
    assertThat(budget.turnBytes()).isEqualTo(Long.MAX_VALUE);
  }

  /** Returns the items that were answered within {@code millis}. */
  private int run(int millis) {
    longestQueueNanos = 0;
    senders.forEach(sender -> sender.answered = 0);
    for (int i = 0; i < millis; i++) {
      nowNanos += MILLI;
      while (!answers.isEmpty() && answers.element().dueNanos <= nowNanos) {
        Answer answer = answers.remove();
        answer.sender.answered++;
        answer.batch.ended(true);
      }
      senders.forEach(Sender::send);
    }
    return senders.stream().mapToInt(sender -> sender.answered).sum();
  }
}
