package io.quorate.replication.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class StaleDiskDetectorTest {
  private static final NodeId PEER = NodeId.of("b");
  private static final long NEWEST_TIME = 100;

  private int oldCopies;

  private CompletableFuture<Void> contact(long floor) {
    RepairMessage.Standing standing = new RepairMessage.Standing(true, true, floor);
    return new StaleDiskDetector(
            List.of(PEER),
            NEWEST_TIME,
            peer -> CompletableFuture.completedFuture(standing),
            peer -> CompletableFuture.completedFuture(false),
            () -> oldCopies++)
        .with(PEER);
  }

  @Test
  void a_floor_above_all_versions_on_the_disk_marks_an_old_copy() {
    assertThat(contact(NEWEST_TIME).isCompletedExceptionally()).isFalse();
    assertThat(oldCopies).isZero();

    assertThat(contact(NEWEST_TIME + 1).isCompletedExceptionally()).isTrue();
    assertThat(oldCopies).isEqualTo(1);
  }
}
