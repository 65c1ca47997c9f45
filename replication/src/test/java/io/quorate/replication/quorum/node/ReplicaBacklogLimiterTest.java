package io.quorate.replication.quorum.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.core.QuorumMessage;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ReplicaBacklogLimiterTest {
  private static final Key KEY = new Key(new byte[] {1});
  private static final QuorumMessage.Write MEBIBYTE =
      new QuorumMessage.Write(
          2, 1, KEY, Cell.value(new Tag(5, NodeId.of("a"), 1), 0, new byte[1 << 20]));

  private final ReplicaBacklogLimiter backlog = new ReplicaBacklogLimiter();

  @BeforeEach
  void fill() {
    for (int i = 0; i < 32; i++) {
      assertThat(backlog.add(MEBIBYTE)).isTrue();
    }
  }

  @Test
  void writes_beyond_the_limit_are_refused_until_one_is_answered() {
    assertThat(backlog.add(MEBIBYTE)).isFalse();
    backlog.remove(MEBIBYTE);
    assertThat(backlog.add(MEBIBYTE)).isTrue();
  }

  @Test
  void hints_leave_room_for_other_writes() {
    backlog.remove(MEBIBYTE);

    assertThat(backlog.add(new QuorumMessage.Write(3, 1, KEY, MEBIBYTE.cell()))).isFalse();
    assertThat(backlog.add(MEBIBYTE)).isTrue();
  }

  @Test
  void waiting_writes_do_not_exclude_reads() {
    assertThat(backlog.add(new QuorumMessage.Read(4, 1, KEY, true, true))).isTrue();
  }

  @Test
  void requests_that_a_failed_disk_has_dropped_exclude_no_others() {
    backlog.diskFailed();
    assertThat(backlog.add(MEBIBYTE)).isTrue();
  }
}
