package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A job of replicas on real threads and sockets, whose buckets take the bulk connections. */
@Tag("slow")
class ReplicaSocketsTest {
  private static final int SIZE = 300_001;
  private static final TrainingOptions OPTIONS = TrainingOptions.of("net", "v1", 5, 1);

  @TempDir Path directory;

  @Test
  void three_nodes_reach_the_bits_of_one_and_free_their_vectors() throws Exception {
    float[] alone = train("net0");
    assertThat(train("net1", "net2", "net3")).isEqualTo(alone);
  }

  private float[] train(String... names) throws Exception {
    List<Cluster> clusters = Cluster.local(directory.resolve(names[0]), names.length, names);
    try {
      List<WatchedReplica> replicas = new ArrayList<>();
      List<TrainingJob> jobs = new ArrayList<>();
      for (Cluster cluster : clusters) {
        Environment node = cluster.environment();
        replicas.add(new WatchedReplica(new float[SIZE], call -> {}));
        jobs.add(
            TrainingJob.open(
                cluster,
                OPTIONS,
                TrainingMaster.builder(node, OPTIONS, ReplicaFleet.ADAM).run(1).steps(20),
                TrainingWorker.builder(node, OPTIONS, replicas.getLast(), WatchedReplica.BATCHES)));
      }
      for (TrainingJob job : jobs) {
        job.ended().get(1, TimeUnit.MINUTES);
      }
      for (WatchedReplica replica : replicas) {
        assertThat(replica.breaches).isEmpty();
        assertThat(replica.openVectors()).isZero();
        assertThat(replica.hasBuckets()).isFalse();
      }
      boolean hasBulkThreads =
          Thread.getAllStackTraces().keySet().stream()
              .anyMatch(thread -> thread.getName().matches("quorate-net.-bulk-.*"));
      assertThat(hasBulkThreads).isEqualTo(names.length > 1);
      return jobs.getLast().model().get(1, TimeUnit.MINUTES).parameters();
    } finally {
      clusters.forEach(Cluster::close);
    }
  }
}
