package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.codec.Codec;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Backs up and restores stores that are each larger than the heap of node and command together. */
@Tag("campaign")
@Timeout(600)
class BackupMemoryTest {
  private static final int HEAP_MIB = 96;
  private static final int VALUE_BYTES = 64 << 10;
  private static final int KEYS = 2_048;

  @TempDir private Path directory;

  @Test
  void memory_does_not_grow_with_the_data() throws Exception {
    Path log = directory.resolve("log");
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Xmx" + HEAP_MIB + "m",
                "-XX:TieredStopAtLevel=1",
                "-XX:+ExitOnOutOfMemoryError",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
                "-cp",
                System.getProperty("java.class.path"),
                Service.class.getName())
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile())
            .start();
    try {
      process.waitFor();
    } finally {
      process.destroyForcibly();
    }

    assertThat(Files.readString(log))
        .containsSubsequence("restored; now the control", "OutOfMemoryError")
        .doesNotContain("damaged");
    assertThat(Files.size(directory.resolve("archive"))).isGreaterThan(4L * KEYS * VALUE_BYTES);
  }

  /**
   * Runs a node and the commands. As a control, it then collects one store's backup in its heap.
   */
  static final class Service {
    private Service() {}

    public static void main(String[] arguments) throws IOException {
      String address = "127.0.0.1:" + Running.freePorts(1).get(0);
      try (Cluster cluster =
          Cluster.open(
              ClusterOptions.of("n1", "n1=" + address).withStores(new StoreOptions(true)))) {
        var strong = cluster.store("strong", Codec.LONG, Codec.BYTES);
        var sharded =
            cluster.sharded(
                "sharded", Codec.LONG, Codec.BYTES, new ShardOptions(2, 1, Optional.empty()));
        var quorum =
            QuorumStore.open(
                cluster,
                "quorum",
                Codec.LONG,
                Codec.BYTES,
                QuorumOptions.in("quorum").withOnDisk(true));
        var machine =
            cluster.raft().group("large").open(new LargeMachine(), Codec.LONG, Codec.LONG);
        cluster.follow(machine);
        cluster.ready().join();
        machine.submit(1L).join();
        for (long key = 0; key < KEYS; key++) {
          byte[] value = valueOf(key);
          CompletableFuture.allOf(
                  strong.put(key, value), sharded.put(key, value), quorum.put(key, value))
              .join();
        }
        quorate(address, "backup archive");
        CompletableFuture.allOf(strong.delete(7L), sharded.delete(7L), quorum.delete(7L)).join();
        machine.submit(1L).join();
        quorate(address, "restore archive");
        quorate(address, "restore archive --replace --execute");
        assertThat(strong.get(7L).join().orElseThrow().value()).isEqualTo(valueOf(7));
        assertThat(sharded.get(7L).join().orElseThrow().value()).isEqualTo(valueOf(7));
        assertThat(quorum.count().join()).isEqualTo(KEYS);
        assertThat(machine.submit(0L).join()).isEqualTo(1);
        System.out.println("restored; now the control");
        strong.backup(new ByteArrayOutputStream()).join();
      }
    }

    private static byte[] valueOf(long key) {
      byte[] value = new byte[VALUE_BYTES];
      new SplittableRandom(key).nextBytes(value);
      return value;
    }

    private static void quorate(String address, String line) {
      System.out.println(line);
      Output.of(
              options -> options.connect(Map.of("QUORATE_NODE", address)),
              (line + " --silence=20s").split(" "))
          .text();
    }
  }

  /** A sum whose snapshot is as large as one of the stores, like that of a state on disk. */
  private static final class LargeMachine implements StateMachine<Long, Long> {
    private long sum;

    @Override
    public Long apply(Applied at, Long amount) {
      sum += amount;
      return sum;
    }

    @Override
    public Frozen freeze() {
      byte[] end = Codec.LONG.encode(sum);
      return out -> {
        for (long key = 0; key < KEYS; key++) {
          out.write(Service.valueOf(key));
        }
        out.write(end);
      };
    }

    @Override
    public void restore(InputStream in) throws IOException {
      for (long key = 0; key < KEYS; key++) {
        assertThat(Arrays.mismatch(in.readNBytes(VALUE_BYTES), Service.valueOf(key))).isEqualTo(-1);
      }
      sum = Codec.LONG.decode(in.readAllBytes());
    }
  }
}
