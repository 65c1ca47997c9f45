package io.quorate.consensus.raft.core;

import static io.quorate.consensus.raft.core.OneCore.B;
import static io.quorate.consensus.raft.core.OneCore.C;
import static io.quorate.consensus.raft.core.OneCore.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.core.Message.Append;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The core's use of entries that have left the heap. */
class LoadingTest {
  private static final String LARGE = "x".repeat(OneCore.OPTIONS.maxAppendBytes());

  @Test
  void a_committed_entry_stays_in_the_heap_until_it_is_durable() {
    OneCore one = OneCore.ofThree();

    one.receive(B, new Append(1, 0, 0, 1, 1, List.of(entry(1, "x"))));

    assertThat(one.core.log().heapIndex()).isEqualTo(1);
    assertThat(one.sync().core.log().heapIndex()).isEqualTo(2);
  }

  @Test
  void entries_for_a_slow_state_machine_wait_in_the_files() {
    OneCore one = OneCore.ofThree();
    long awaited = commitMany(one);

    assertThat(one.core.memoryBytes()).isLessThan(3 * OneCore.OPTIONS.maxInFlightBytes());
    one.step(new Input.Applied(awaited, one.nowNanos));
    Effect.Load load = one.effect(Effect.Load.class).orElseThrow();
    assertThat(load.from()).isEqualTo(11);
    one.step(new Input.Loaded(load, List.of(entry(1, LARGE)), one.nowNanos));
    assertThat(one.effect(Effect.Apply.class).orElseThrow().firstIndex()).isEqualTo(11);
  }

  @Test
  void a_snapshot_that_was_not_restored_leaves_the_entries_that_are_not_applied() {
    OneCore one = OneCore.ofThree();
    commitMany(one);

    one.step(new Input.SnapshotTaken(new SnapshotId(50, 1, 9, 9), 50, one.nowNanos));

    assertThat(one.core.log().baseIndex()).isEqualTo(10);
  }

  @Test
  void entries_that_arrive_after_an_installed_snapshot_are_not_applied() {
    OneCore one = OneCore.ofThree();
    one.step(new Input.Applied(commitMany(one), one.nowNanos));
    Effect.Load load = one.effect(Effect.Load.class).orElseThrow();
    SnapshotMark mark = new SnapshotMark(200, 1, 0, 0, one.core.log().configuration());
    one.step(new Input.SnapshotReceived(new SnapshotId(200, 1, 9, 9), mark, one.nowNanos));

    one.step(new Input.Loaded(load, List.of(entry(1, LARGE)), one.nowNanos));

    assertThat(one.effect(Effect.Apply.class)).isEmpty();
  }

  @Test
  void entries_are_sent_only_in_the_term_in_which_they_were_read() {
    OneCore one = OneCore.ofThree().leadAndCommit(B);
    Effect.Load earlier = one.acknowledge(C, 0).effect(Effect.Load.class).orElseThrow();
    one.receive(B, new Message.VoteReply(one.core.term() + 1, false)).sync().leadAndCommit(B);
    Effect.Load present = one.acknowledge(C, 0).effect(Effect.Load.class).orElseThrow();
    List<RaftEntry> entries = List.of(entry(1, "x"));

    assertThat(one.step(new Input.Loaded(earlier, entries, one.nowNanos)).sent(Append.class))
        .isEmpty();
    assertThat(one.step(new Input.Loaded(present, entries, one.nowNanos)).sent(Append.class))
        .extracting(Append::entries)
        .containsExactly(entries);
  }

  @Test
  void a_leader_refuses_commands_while_too_many_wait_for_its_state_machine() {
    OneCore one = OneCore.ofThree().leadAndCommit(B);
    for (int i = 0; i < 200; i++) {
      one.propose(LARGE).sync().acknowledgeAll(B);
    }

    assertThat(one.propose(LARGE).effect(Effect.Refused.class)).isPresent();
    assertThat(one.core.commitIndex()).isEqualTo(one.core.log().lastIndex()).isLessThan(120);
    assertThat(one.core.memoryBytes()).isGreaterThan(OneCore.OPTIONS.maxUncommittedBytes());
  }

  /** Commits 100 entries on a follower, and returns the bytes that its state machine has got. */
  private static long commitMany(OneCore one) {
    long awaited = 0;
    for (int i = 0; i < 100; i++) {
      one.receive(B, new Append(1, i, Math.min(i, 1), i + 1, 1, List.of(entry(1, LARGE))));
      awaited += one.effect(Effect.AwaitApplied.class).map(Effect.AwaitApplied::bytes).orElse(0L);
      one.sync();
    }
    return awaited;
  }
}
