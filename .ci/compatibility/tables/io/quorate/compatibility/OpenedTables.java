package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.parameters.ParameterOptions;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.parameters.RowKeys;
import io.quorate.replication.parameters.RowOptimizer;
import io.quorate.replication.parameters.Rows;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * A job with two parameter tables whose correct values are known. One counts the uses of each key.
 * The other one is too large for memory, and its optimizer keeps a state for each row.
 */
public final class OpenedTables implements TableNode {
  private static final int KEYS = 300;
  private static final int SHARDS = 4;
  private static final int KEYS_OF_SHARD = 5;
  private static final double RATE = 0.1;
  private static final ParameterTable COUNTS =
      ParameterTable.of("counts", 2).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0);
  private static final ParameterTable WIDE =
      ParameterTable.of("wide", 1_500)
          .withOptimizer(RowOptimizer.adagrad(RATE))
          .withInitialScale(0);
  private static final TrainingOptions TRAINING =
      TrainingOptions.of("counting", "v1", SHARDS, 42)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(60), Duration.ofSeconds(1), 10, 3));

  private final ParameterStore store;
  private final AutoCloseable part;

  private OpenedTables(Environment environment, long term) {
    NodeId master = NodeId.of(MASTER);
    boolean leads = environment.self().equals(master);
    ParameterOptions options =
        ParameterOptions.of(COUNTS, WIDE)
            .withSlots(16)
            .withMemoryBytes(leads ? 0 : 1 << 20)
            .withSilence(Duration.ofSeconds(1));
    store = ParameterStore.open(environment, TRAINING, options, () -> Optional.of(master));
    if (leads) {
      CheckpointStore checkpoints =
          CheckpointStore.open(environment, CheckpointOptions.in("checkpoints"));
      part =
          TrainingMaster.builder(environment, TRAINING, Optimizer.sgd(0.1))
              .term(term)
              .initial(new float[1])
              .steps(Long.MAX_VALUE)
              .checkpoints(store.lead(term, checkpoints))
              .open();
    } else {
      part =
          TrainingWorker.staged(environment, TRAINING, store.gradients(new Uses()), new Uses())
              .parameters(1)
              .master(master)
              .open();
    }
  }

  /** Called by reflection, from another class loader. */
  public static Opening opening() {
    return OpenedTables::new;
  }

  @Override
  public CompletableFuture<Long> check() {
    return check(COUNTS, uses -> uses).thenCompose(step -> check(WIDE, OpenedTables::adagrad));
  }

  private CompletableFuture<Long> check(ParameterTable table, IntToDoubleFunction valueAfter) {
    return store
        .lookup(table, LongStream.range(0, KEYS).toArray(), Duration.ofSeconds(10))
        .thenApply(found -> {
          for (int key = 0; key < KEYS; key++) {
            int uses = usesBefore(found.step(), key);
            float value = found.values()[(key + 1) * table.width() - 1];
            if (Math.abs(value - valueAfter.applyAsDouble(uses)) > 1e-4) {
              throw new IllegalStateException(
                  String.format(
                      "row %d of %s is %s after step %d, although the key was used %d times",
                      key, table.name(), value, found.step(), uses));
            }
          }
          return found.step();
        });
  }

  /** The keys are used in turn. */
  private static int usesBefore(long step, int key) {
    return (int) ((step * SHARDS * KEYS_OF_SHARD + KEYS - 1 - key) / KEYS);
  }

  /** The value of a row after {@code uses} gradients of -1 with Adagrad. */
  private static double adagrad(int uses) {
    return RATE * IntStream.rangeClosed(1, uses).mapToDouble(n -> 1 / Math.sqrt(n)).sum();
  }

  @Override
  public void close() {
    try {
      part.close();
    } catch (Exception e) {
      throw new IllegalStateException("the node's part did not close", e);
    }
    store.close();
  }

  /** Adds 1 to the row of each key in use; a batch is the number of its first use. */
  private record Uses() implements RowGradientFunction<Long>, BatchSource<Long> {
    @Override
    public Long batch(long epoch, long step, int shard, int shards) {
      return ((epoch * stepsPerEpoch() + step) * shards + shard) * KEYS_OF_SHARD;
    }

    @Override
    public long stepsPerEpoch() {
      return 10;
    }

    @Override
    public void keys(Long first, RowKeys keys) {
      for (long use = first; use < first + KEYS_OF_SHARD; use++) {
        keys.add(COUNTS, use % KEYS);
        keys.add(WIDE, use % KEYS);
      }
    }

    @Override
    public Loss compute(
        float[] parameters, Long first, Rows rows, float[] sum, StepContext context) {
      for (ParameterTable table : List.of(COUNTS, WIDE)) {
        float[] sums = rows.gradientSums(table);
        for (int i = 0; i < KEYS_OF_SHARD; i++) {
          int at = rows.offset(table, i);
          // The optimizer divides by the weight of all shards.
          Arrays.fill(sums, at, at + table.width(), -SHARDS);
        }
      }
      return new Loss(0, 1);
    }
  }
}
