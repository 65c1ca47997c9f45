package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.store.Kept;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.core.Environment;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class InterruptedCallerTest {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  @TempDir Path directory;

  @Test
  void an_interrupted_acquire_leaves_no_permit_behind() {
    try (Environment node = Environment.local(directory, "a").get(0)) {
      Raft raft = Raft.open(node, RaftOptions.defaults().unsafeInMemory());
      SharedSemaphore gpu = Coordination.open(raft, List.of(node.self())).semaphore("gpu", 1);
      Kept first = gpu.acquire(1, TIMEOUT).join().orElseThrow();
      CompletableFuture<Optional<Kept>> interrupted = gpu.acquire(1, TIMEOUT);
      Thread.currentThread().interrupt();
      assertThatThrownBy(interrupted::get).isInstanceOf(InterruptedException.class);
      CompletableFuture<Optional<Kept>> next = gpu.acquire(1, TIMEOUT);
      first.close();

      assertThat(next.join()).isPresent();
    }
  }
}
