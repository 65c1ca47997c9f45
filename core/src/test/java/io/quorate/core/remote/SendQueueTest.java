package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Queues of one node, whose budget starts at 128 KiB. */
class SendQueueTest {
  private static final int LARGE = 100_000;

  private final Simulation sim = Simulation.seeded(1);
  private final Environment node = sim.environment(NodeId.of("a"));
  private final Scope scope = new Scope(node.eventLoop("test"), node.clock(), "the test");
  private final Owner owner = new Owner();

  private record Item(String name, int bytes) {}

  private final class Owner implements SendQueue.Sender<Item> {
    final SendQueue<Item> queue = SendQueue.forWrites(node, scope, this);
    final List<String> sent = new ArrayList<>();
    final List<Integer> batchSizes = new ArrayList<>();
    final List<String> refused = new ArrayList<>();
    final List<BudgetClaim> claims = new ArrayList<>();
    boolean isReady = true;
    long maxBatchBytes = Long.MAX_VALUE;

    void offer(int bytes, String... names) {
      scope.execute(() -> {
        List.of(names).forEach(name -> queue.add(new Item(name, bytes)));
        queue.drain();
      });
      sim.run(Duration.ofMillis(10));
    }

    void answer() {
      List.copyOf(claims).forEach(claim -> claim.ended(true));
      sim.run(Duration.ofMillis(10));
    }

    @Override
    public int bytes(Item item) {
      return item.bytes;
    }

    @Override
    public void send(List<Item> batch) {
      batchSizes.add(batch.size());
      for (Item item : batch) {
        sent.add(item.name);
        claims.add(queue.sent(item.bytes));
      }
    }

    @Override
    public long maxBatchBytes() {
      return maxBatchBytes;
    }

    @Override
    public boolean isReady() {
      return isReady;
    }

    @Override
    public boolean hasEnded(Item item) {
      return item.name.equals("ended");
    }

    @Override
    public boolean isLate(Item item, long neededNanos) {
      return item.name.equals("late");
    }

    @Override
    public void refuse(Item item) {
      refused.add(item.name);
    }
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void surplus_items_leave_in_order_once_earlier_ones_are_answered() {
    owner.offer(LARGE, "a", "b", "c", "ended", "d");
    assertThat(owner.sent).containsExactly("a", "b");
    assertThat(owner.queue.isHeld()).isTrue();

    owner.answer();

    assertThat(owner.sent).containsExactly("a", "b", "c", "d");
    assertThat(owner.queue.bytes()).isZero();
    assertThat(owner.queue.isHeld()).isFalse();
  }

  @Test
  void a_late_item_is_refused_only_if_it_has_to_wait() {
    owner.offer(LARGE, "late", "b", "late", "d");
    owner.answer();

    assertThat(owner.sent).containsExactly("late", "b", "d");
    assertThat(owner.refused).containsExactly("late");
  }

  @Test
  void a_queue_resumes_by_itself_when_another_destination_is_silent() {
    new Owner().offer(LARGE, "a", "b");
    owner.offer(LARGE, "c");
    assertThat(owner.sent).isEmpty();

    sim.run(Duration.ofSeconds(2));

    assertThat(owner.sent).containsExactly("c");
  }

  @Test
  void an_owner_that_is_not_ready_leaves_its_turn_to_the_next_queue() {
    Owner first = new Owner();
    Owner last = new Owner();
    first.offer(LARGE, "a", "b");
    owner.offer(LARGE, "c");
    last.offer(LARGE, "d");
    owner.isReady = false;

    first.answer();

    assertThat(owner.sent).isEmpty();
    assertThat(last.sent).containsExactly("d");
  }

  @Test
  void an_item_without_bytes_needs_no_room_but_overtakes_no_other() {
    assertThat(owner.queue.admits(LARGE)).isTrue();
    owner.offer(LARGE, "a", "b");
    assertThat(owner.queue.admits(LARGE)).isFalse();
    assertThat(owner.queue.admits(0)).isTrue();
    owner.offer(0, "empty");
    owner.offer(LARGE, "c");

    assertThat(owner.sent).containsExactly("a", "b", "empty");
    assertThat(owner.queue.admits(0)).isFalse();
  }

  @Test
  void items_that_have_ended_cause_no_batch() {
    owner.offer(LARGE, "ended", "ended");
    assertThat(owner.batchSizes).isEmpty();
    assertThat(owner.queue.bytes()).isZero();
  }

  @Test
  void only_a_single_item_may_exceed_the_limit_of_a_batch() {
    owner.maxBatchBytes = 2_000;
    owner.offer(1_000, "a", "b", "c");
    owner.offer(3_000, "d", "e");
    sim.run(Duration.ofSeconds(1));
    assertThat(owner.batchSizes).containsExactly(2, 1, 1, 1);
  }

  @Test
  void a_queue_does_not_resume_after_its_scope_has_closed() {
    owner.offer(LARGE, "a", "b", "c");
    scope.close();
    owner.answer();
    sim.run(Duration.ofSeconds(1));
    assertThat(owner.sent).containsExactly("a", "b");
  }
}
