package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.process.Jvm;
import io.quorate.core.transport.Address;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.io.BufferedReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A master in its own process, whose heap has room for ten vectors, trains with Adam, 32 shards, a
 * straggler, checkpoints and a validation that never returns. {@code
 * -Dtraining.parameters=100000000} sets the size.
 */
@Tag("campaign")
class MasterHeapTest {
  private static final int PARAMETERS = Integer.getInteger("training.parameters", 12_000_000);
  private static final int STEPS = 3;
  private static final TrainingOptions JOB =
      Fleet.job(32)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(10), Duration.ofMinutes(1), 2, 3));

  /** Runs the master. Arguments: its directory and the number of parameters. */
  public static void main(String[] arguments) {
    Environment node =
        Environment.real(
            EnvironmentOptions.of(Fleet.MASTER, "heap").withDataDirectory(Path.of(arguments[0])));
    TrainingListener stuck =
        new TrainingListener() {
          @Override
          public void onModel(TrainingModel model) {
            new CompletableFuture<Void>().join();
            System.out.println(model);
          }
        };
    TrainingMaster master =
        TrainingMaster.builder(node, JOB, Optimizer.adam(0.1))
            .initial(new float[Integer.parseInt(arguments[1])])
            .steps(STEPS)
            .modelEvery(1)
            .listener(stuck)
            .checkpoints(CheckpointStore.open(node, CheckpointOptions.in("checkpoints")))
            .open();
    System.out.println(node.transport().address());
    System.out.println(
        master
            .report()
            .handle((report, failure) -> failure == null ? report.steps() + " steps" : failure)
            .join());
    Runtime.getRuntime().halt(0);
  }

  @Test
  void the_heap_of_a_master_does_not_grow_with_shards_stragglers_or_validation(
      @TempDir Path directory) throws Exception {
    Process master =
        Jvm.of(
                "-Xmx" + 40L * PARAMETERS / 1_024 + "k",
                "-XX:+UseG1GC",
                "-XX:+ExitOnOutOfMemoryError")
            .process(MasterHeapTest.class, directory.toString(), Integer.toString(PARAMETERS))
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    CompletableFuture<Void> copied = new CompletableFuture<>();
    GradientFunction<Integer> gradient =
        (model, shard, sum, context) -> {
          if (context.step() == 1 && shard == 0 && context.attempt() == 0) {
            // The straggler waits until another worker has begun its shard.
            copied.get(5, TimeUnit.MINUTES);
          } else if (context.step() == 1 && shard == 0) {
            copied.complete(null);
          }
          sum[shard] = 1;
          return new Loss(1, 1);
        };
    try (BufferedReader out = master.inputReader();
        Environment one = Environment.real(EnvironmentOptions.of(NodeId.of("one"), "heap"));
        Environment two = Environment.real(EnvironmentOptions.of(NodeId.of("two"), "heap"))) {
      Address address = Address.parse(out.readLine());
      for (Environment node : List.of(one, two)) {
        node.transport().setPeer(Fleet.MASTER, address);
        TrainingWorker.builder(node, JOB, gradient, Fleet.SHARDS)
            .parameters(PARAMETERS)
            .master(Fleet.MASTER)
            .open();
      }

      assertThat(out.readLine()).isEqualTo(STEPS + " steps");
      assertThat(copied).isDone();
    } finally {
      master.destroyForcibly().waitFor();
    }
  }
}
