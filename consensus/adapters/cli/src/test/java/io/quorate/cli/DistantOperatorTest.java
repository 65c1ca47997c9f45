package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The command line keeps several chunks in flight to a node in another region. */
@Tag("slow")
class DistantOperatorTest {
  private static final Duration ROUND_TRIP = Duration.ofMillis(150);

  /** Each value is as large as the largest chunk of a backup. */
  private static final int VALUE_BYTES = 512 << 10;

  private static final int VALUES = 60;

  @TempDir private Path directory;

  @Test
  void a_backup_and_a_restore_need_far_fewer_round_trips_than_chunks() {
    try (Simulated cluster = new Simulated(1, 3)) {
      cluster.simulation.network().zone("near", NodeId.of("n1"), NodeId.of("n2"), NodeId.of("n3"));
      for (int command = 0; command < 4; command++) {
        cluster.simulation.network().zone("far", NodeId.of("operator" + command));
      }
      cluster.simulation.network().roundTrip("near", "far", ROUND_TRIP);
      ConsistentStore<Long, byte[]> blobs =
          cluster.on(1).cluster().store("blobs", Codec.LONG, Codec.BYTES);
      Path empty = directory.resolve("empty");
      Path full = directory.resolve("full");
      long emptyBackupTrips = roundTrips(cluster, "backup " + empty);
      long emptyRestoreTrips = roundTrips(cluster, "restore " + empty + " --replace --execute");
      for (long key = 0; key < VALUES; key++) {
        cluster.await(blobs.put(key, value(key)));
      }

      long backupTrips = roundTrips(cluster, "backup " + full);
      for (long key = 0; key < VALUES; key++) {
        cluster.await(blobs.delete(key));
      }
      long restoreTrips = roundTrips(cluster, "restore " + full + " --replace --execute");

      assertThat(backupTrips - emptyBackupTrips).isLessThan(VALUES / 2);
      assertThat(restoreTrips - emptyRestoreTrips).isLessThan(VALUES / 2);
      for (long key = 0; key < VALUES; key++) {
        assertThat(cluster.await(blobs.get(key)).orElseThrow().value()).isEqualTo(value(key));
      }
    }
  }

  /** Even one chunk at a time delays the reads so much that about 4 % of them are refused. */
  @Test
  void a_backup_gives_way_to_reads_that_take_most_of_a_narrow_link() {
    List<Boolean> failed = new ArrayList<>();
    for (int seed = 1; seed <= 6; seed++) {
      failed.addAll(failuresBesideBackup(seed));
    }

    assertThat(Collections.frequency(failed, true)).isLessThan(failed.size() * 6 / 100);
  }

  /** Returns one flag for each read, since its future would keep the simulation in the heap. */
  private List<Boolean> failuresBesideBackup(int seed) {
    try (Simulated cluster = new Simulated(seed, 3)) {
      List<NodeId> members = List.of(NodeId.of("n1"), NodeId.of("n2"), NodeId.of("n3"));
      cluster.simulation.network().zone("near", members.toArray(NodeId[]::new));
      cluster.simulation.network().zone("far", NodeId.of("operator0"), NodeId.of("client"));
      cluster.simulation.network().roundTrip("near", "far", ROUND_TRIP);
      cluster.simulation.network().bandwidth("near", "far", 20_000_000);
      ConsistentStore<Long, byte[]> blobs =
          cluster.on(1).cluster().store("blobs", Codec.LONG, Codec.BYTES);
      for (long key = 0; key < VALUES / 2; key++) {
        cluster.await(blobs.put(key, value(key)));
      }
      cluster.await(blobs.put(-1L, new byte[20_000]));
      ConsistentStore<Long, byte[]> remote =
          Coordination.remote(cluster.simulation.environment(NodeId.of("client")), members)
              .store("blobs", Codec.LONG, Codec.BYTES);
      List<CompletableFuture<?>> reads = new ArrayList<>();
      // 75 reads a second take 60 % of the link.
      cluster.simulation.every(
          Duration.ofSeconds(1).dividedBy(75), () -> reads.add(remote.get(-1L)));
      cluster.run(10);
      reads.clear();

      cluster.quorate("backup " + directory.resolve("archive" + seed)).text();
      List<CompletableFuture<?>> beside = List.copyOf(reads);
      cluster.run(10);
      return beside.stream().map(CompletableFuture::isCompletedExceptionally).toList();
    }
  }

  private static byte[] value(long key) {
    byte[] value = new byte[VALUE_BYTES];
    Arrays.fill(value, (byte) key);
    return value;
  }

  private static long roundTrips(Simulated cluster, String command) {
    long startNanos = cluster.simulation.nowNanos();
    cluster.quorate(command).text();
    return (cluster.simulation.nowNanos() - startNanos) / ROUND_TRIP.toNanos();
  }
}
