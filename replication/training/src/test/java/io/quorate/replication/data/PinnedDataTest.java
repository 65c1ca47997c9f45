package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A job keeps the order and the table version with which it began. */
class PinnedDataTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final TrainingOptions JOB = TrainingOptions.of("job", "v1", 2, 1);
  private static final FileBatchOptions OPTIONS = FileBatchOptions.of(8, 2, 1).withWindow(100);
  private static final GradientFunction<List<Integer>> MEAN =
      (model, rows, sum, context) -> {
        rows.forEach(row -> sum[0] += model[0] - row);
        return new Loss(1, rows.size());
      };

  /** A table that grows with each version. */
  private record Table(long number) implements DataFolder {
    private byte[] content() {
      return LongStream.range(0, 1_000 * number)
          .mapToObj(i -> i + "\n")
          .collect(Collectors.joining())
          .getBytes(StandardCharsets.UTF_8);
    }

    @Override
    public List<String> files() {
      return List.of("rows");
    }

    @Override
    public long bytes(String file) {
      return content().length;
    }

    @Override
    public InputStream open(String file, long from) {
      return new ByteArrayInputStream(content(), (int) from, content().length);
    }

    @Override
    public OptionalLong version() {
      return OptionalLong.of(number);
    }

    @Override
    public DataFolder atVersion(long version) {
      return new Table(version);
    }
  }

  /** Batches with the description of release 0f55ed9e. */
  private record Released(FileBatches<Integer> batches) implements BatchSource<List<Integer>> {
    @Override
    public List<Integer> batch(long epoch, long step, int shard, int shards) {
      return batches.batch(epoch, step, shard, shards);
    }

    @Override
    public long stepsPerEpoch() {
      return batches.stepsPerEpoch();
    }

    @Override
    public String description() {
      return batches.description().replaceAll(" pinned\\.\\S+", "");
    }
  }

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private int nodes;
  private final Environment master = node();

  @AfterEach
  void close() {
    sim.close();
  }

  private Environment node() {
    return sim.node(NodeId.of("n" + nodes++), env -> env).service();
  }

  private FileBatches<Integer> batches(long version, FileBatchOptions options) {
    return sim.await(
        FileBatches.open(
            master, new Table(version), ExampleFormat.lines(Integer::valueOf), options),
        LIMIT);
  }

  /** Trains up to {@code steps} with one worker for each source, and returns the digest. */
  private String train(String directory, int steps, List<BatchSource<List<Integer>>> sources) {
    CheckpointStore store = CheckpointStore.open(master, CheckpointOptions.in(directory));
    TrainingMaster job =
        TrainingMaster.builder(master, JOB, Optimizer.sgd(0.1))
            .initial(new float[1])
            .steps(steps)
            .checkpoints(store)
            .open();
    List<TrainingWorker> workers =
        sources.stream()
            .map(source ->
                TrainingWorker.builder(node(), JOB, MEAN, source)
                    .parameters(1)
                    .master(master.self())
                    .open())
            .toList();
    String digest = sim.await(job.report(), LIMIT).digest();
    workers.forEach(worker -> sim.await(worker.ended(), LIMIT));
    sim.await(job.shutdown(), LIMIT);
    sim.await(store.shutdown(), LIMIT);
    return digest;
  }

  @Test
  void a_checkpoint_of_an_earlier_release_resumes_with_its_own_order() {
    Released released = new Released(batches(1, OPTIONS.withInterleave(0)));
    train("upgraded", 20, List.of(released));
    train("upgraded", 30, List.of(batches(1, OPTIONS)));

    assertThat(train("upgraded", 40, List.of(batches(1, OPTIONS))))
        .isEqualTo(train("released", 40, List.of(released)))
        .isNotEqualTo(train("new", 40, List.of(batches(1, OPTIONS))));
  }

  @Test
  void workers_that_open_later_versions_of_the_table_read_the_version_of_the_job() {
    train("resumed", 20, List.of(batches(1, OPTIONS)));

    assertThat(train("resumed", 40, List.of(batches(2, OPTIONS), batches(3, OPTIONS))))
        .isEqualTo(train("first", 40, List.of(batches(1, OPTIONS))))
        .isNotEqualTo(train("second", 40, List.of(batches(2, OPTIONS))));
  }
}
