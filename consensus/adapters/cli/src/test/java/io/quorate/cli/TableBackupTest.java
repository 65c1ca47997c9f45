package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The parameter tables of a training job, in an archive. */
@Tag("slow")
class TableBackupTest {
  @TempDir private Path directory;
  private final RankerJob job = new RankerJob();

  @Test
  void a_smaller_cluster_serves_the_trained_rows() {
    String restore =
        "restore " + directory.resolve("archive") + " --from-cluster quorate --execute";
    float[] trained;
    try (Simulated source = new Simulated(1, 4, job::open)) {
      job.train(source);
      trained = job.served(source);
      // Initial rows have both signs, and training lowers each of them.
      assertThat(IntStream.range(0, RankerJob.STEPS)).allMatch(row -> trained[row] < 0);
      assertThat(source.quorate("backup " + directory.resolve("archive")).text())
          .contains("tables/ranker")
          .doesNotContain("Not saved");
      assertThat(source.quorate(restore + " --replace").text(Main.FAILED))
          .contains("tables of job ranker are in use");
    }
    job.clear();
    try (Simulated target = new Simulated(2, 3, job::open)) {
      target.quorate(restore).text();
      target.quorate(restore + " --replace").text();

      assertThat(job.served(target)).containsExactly(trained);
    }
    job.clear();
    List<Cluster> bare = new ArrayList<>();
    try (Simulated target = new Simulated(3, 3, bare::add)) {
      assertThat(target.quorate(restore).text())
          .contains("creates checkpoints/ranker, tables/ranker");
      bare.forEach(job::open);
      assertThat(job.served(target)).containsExactly(trained);
    }
  }
}
