package io.quorate.consensus.raft.node.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SnapshotChunkSizerTest {
  private static final long MILLI = 1_000_000;

  @Test
  void pieces_grow_while_they_are_taken_at_once_up_to_a_bound() {
    SnapshotChunkSizer pace = new SnapshotChunkSizer();
    long offset = 0;
    long nowNanos = 0;
    int bytes = 0;
    for (int i = 0; i < 5; i++) {
      bytes = pace.next(offset, nowNanos);
      offset += bytes;
      nowNanos += 5 * MILLI;
    }

    assertThat(bytes).isEqualTo(SnapshotChunkSizer.MAX_BYTES);
  }

  @Test
  void pieces_shrink_when_they_are_slow_or_lost_down_to_a_bound() {
    SnapshotChunkSizer pace = new SnapshotChunkSizer();
    int first = pace.next(0, 0);
    int slow = pace.next(first, 300 * MILLI);
    int again = pace.next(first, 600 * MILLI);

    assertThat(slow).isLessThan(first);
    assertThat(again).isLessThan(slow).isEqualTo(SnapshotChunkSizer.MIN_BYTES);
    assertThat(pace.next(first, 900 * MILLI)).isEqualTo(SnapshotChunkSizer.MIN_BYTES);
  }
}
