package io.quorate.models;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the removal of replicas' temporary files. */
class ScratchFolderTest {
  @Test
  void only_the_folder_of_a_killed_replica_is_deleted(@TempDir Path parent) throws IOException {
    Path killed = Files.createDirectories(parent.resolve("quorate-replica-1/replica")).getParent();
    Files.createFile(killed.resolve("owner.lock"));
    Path unrelated = Files.createDirectory(parent.resolve("quorate-replica-logs"));

    try (ScratchFolder running = ScratchFolder.create(parent)) {
      Files.createDirectory(running.path());
      ScratchFolder.create(parent).close();

      assertThat(running.path()).exists();
    }
    try (Stream<Path> left = Files.list(parent)) {
      assertThat(left.toList()).containsExactly(unrelated);
    }
  }

  @Test
  void a_replica_ends_after_its_folder_is_deleted(@TempDir Path parent) throws IOException {
    try (ServerSocket member = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      ModelRegistry<String, String> registry =
          ModelRegistry.remote(
              ReplicaOptions.of("127.0.0.1:" + member.getLocalPort()).withScratch(parent),
              files -> {
                throw new AssertionError("no model is released");
              });
      assertThat(parent).isNotEmptyDirectory();
      CompletableFuture<Void> checked =
          registry.ended().thenRun(() -> assertThat(parent).isEmptyDirectory());

      registry.close();

      assertThat(checked).succeedsWithin(Duration.ofMinutes(1));
    }
  }
}
