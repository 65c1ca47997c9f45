package hello;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.partitioning.ConsistentHashRing;
import io.quorate.partitioning.Member;
import io.quorate.partitioning.RingOptions;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Uses every module once, from virtual threads. */
public final class Hello {
  private Hello() {}

  public static void main(String[] args) throws Exception {
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    NodeId self = NodeId.of("hello");
    Path directory = Files.createTempDirectory("hello");
    try (Environment node =
            Environment.real(EnvironmentOptions.of(self, "hello").withDataDirectory(directory));
        Raft raft = Raft.open(node);
        ConsistentStore<String, String> strong =
            ConsistentStore.open(raft, "strong", List.of(self), Codec.STRING, Codec.STRING);
        EventualStore<String, String> eventual =
            EventualStore.open(
                    node, List.of(self), Codec.STRING, Codec.STRING, EventualOptions.in("eventual"))
                .join()) {
      Guard guard = Guard.named("hello").retry(Retry.idempotent(3)).build();
      String found =
          threads
              .submit(() -> {
                strong.put("key", "strong").join();
                eventual.put("key", "eventual").join();
                return guard.call(() -> strong.get("key").join().orElseThrow().value())
                    + " and "
                    + eventual.get("key").join().value().orElseThrow();
              })
              .get();
      NodeId owner =
          ConsistentHashRing.of(Member.all(List.of(self), NodeId::value), RingOptions.defaults())
              .ownerOf("key");
      System.out.println(found + " on " + owner);
    } finally {
      threads.shutdown();
    }
  }
}
