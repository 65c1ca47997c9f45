package io.quorate.replication.parameters;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointArchive;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.Speculation;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;

/**
 * A cluster on virtual time whose model reveals errors. One of two tables counts the uses of each
 * key, so that an update that is lost or applied twice gives a wrong number. The other one learns,
 * so that its bits depend on the order of additions.
 */
final class SimulatedTables implements AutoCloseable {
  static final NodeId MASTER = NodeId.of("master");
  static final int KEYS = 400;
  static final int SHARDS = 8;
  static final long STEPS = 40;
  private static final int[][] USES = new int[(int) STEPS + 1][];

  static final ParameterTable COUNTS =
      ParameterTable.of("counts", 2).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0);
  static final ParameterTable LINE =
      ParameterTable.of("line", 5).withOptimizer(RowOptimizer.adagrad(0.1));

  /** Used only if the options have it: all its rows take about 19 MB. */
  static final ParameterTable WIDE =
      ParameterTable.of("wide", 4_096).withOptimizer(RowOptimizer.adam(0.1));

  /** The components of an ordinary node. */
  record Part(ParameterStore store, TrainingWorker worker) implements AutoCloseable {
    @Override
    public void close() {
      worker.close();
      store.close();
    }
  }

  /** The components of the master's node. */
  record Head(ParameterStore store, Optional<TrainingMaster> master) implements AutoCloseable {
    @Override
    public void close() {
      master.ifPresent(TrainingMaster::close);
      store.close();
    }
  }

  final Simulation sim;
  final TrainingOptions training;
  final ParameterOptions options;
  final SimNode<Head> master;
  final List<SimNode<Part>> nodes = new ArrayList<>();

  /** The reasons for which masters failed. */
  final List<String> failures = new ArrayList<>();

  private long term;

  /** True if the master's node only serves rows. */
  boolean servesOnly;

  CompletableFuture<Optional<TrainingModel>> served;

  private final Optional<CheckpointArchive> archive;

  /** The checkpoints of the present master. */
  CheckpointStore checkpoints;

  /** The last step of the next master. */
  long steps;

  SimulatedTables(long seed, SyncPolicy sync, int nodes, ParameterOptions options) {
    this(seed, sync, nodes, options, Optional.empty(), STEPS);
  }

  SimulatedTables(
      long seed,
      SyncPolicy sync,
      int nodes,
      ParameterOptions options,
      Optional<CheckpointArchive> archive,
      long steps) {
    this.archive = archive;
    this.steps = steps;
    this.sim = Simulation.seeded(seed);
    this.options = options;
    this.training =
        TrainingOptions.of("job", "counting-1", SHARDS, 42)
            .withSync(sync)
            .withSpeculation(
                sync.equals(new SyncPolicy.FullSync())
                    ? Speculation.defaults()
                    : Speculation.none())
            .withLimits(
                new TrainingOptions.Limits(Duration.ofSeconds(60), Duration.ofMillis(500), 10, 3));
    this.master = sim.node(MASTER, this::startMaster);
    for (int i = 0; i < nodes; i++) {
      addNode(i);
    }
  }

  static ParameterOptions options() {
    return ParameterOptions.of(COUNTS, LINE)
        .withSlots(16)
        .withMemoryBytes(1 << 20)
        .withSilence(Duration.ofMillis(600));
  }

  void addNode(int i) {
    nodes.add(sim.node(NodeId.of("n" + i), this::startNode));
  }

  /** The keys that a shard uses in a step, some of them often. */
  static long[] uses(long step, int shard) {
    return keys(new SplittableRandom(step * 1_000 + shard), 5 + shard * 3);
  }

  static long[] keys(RandomGenerator random, int count) {
    return LongStream.generate(() -> (long) (KEYS * Math.pow(random.nextDouble(), 3)))
        .limit(count)
        .toArray();
  }

  /** For each key, the number of uses in the steps before {@code step}. */
  static synchronized int[] usesBefore(long step) {
    if (USES[(int) step] != null) {
      return USES[(int) step];
    }
    int[] uses = new int[KEYS];
    for (long before = 0; before < step; before++) {
      for (int shard = 0; shard < SHARDS; shard++) {
        for (long key : uses(before, shard)) {
          uses[(int) key]++;
        }
      }
    }
    USES[(int) step] = uses;
    return uses;
  }

  boolean lockStep() {
    return training.sync().isLockStep();
  }

  /** The number of steps completed by all shards when most have completed {@code step}. */
  long leastDone(long step) {
    if (training.sync() instanceof SyncPolicy.BoundedStaleness bounded) {
      return Math.max(0, step - bounded.steps() - 1);
    }
    return lockStep() ? step : 0;
  }

  /** Rows that a worker read and that should have had more gradients by then. */
  final List<String> staleRows = new ArrayList<>();

  private void checkFresh(long[] batch, Rows rows, long step) {
    long bound =
        training.sync() instanceof SyncPolicy.BoundedStaleness bounded ? bounded.steps() : 0;
    if (training.sync() instanceof SyncPolicy.Async || step <= bound || step > STEPS) {
      return;
    }
    int[] least = usesBefore(step - bound);
    for (int i = 0; i < batch.length; i++) {
      float value = rows.values(COUNTS)[rows.offset(COUNTS, i)];
      boolean right = lockStep() ? value == least[(int) batch[i]] : value >= least[(int) batch[i]];
      if (!right) {
        staleRows.add(
            "key "
                + batch[i]
                + " was read as "
                + value
                + " in step "
                + step
                + ", not "
                + least[(int) batch[i]]);
      }
    }
  }

  private static final BatchSource<long[]> BATCHES =
      new BatchSource<>() {
        @Override
        public long[] batch(long epoch, long step, int shard, int shards) {
          return uses(epoch * 10 + step, shard);
        }

        @Override
        public long stepsPerEpoch() {
          return 10;
        }
      };

  /**
   * The test's model.
   *
   * @param weight the weight of all examples whose gradients are applied together: each use adds 1
   *     to its row
   */
  private record Model(float weight, SimulatedTables job) implements RowGradientFunction<long[]> {
    private boolean isWide() {
      return job.options.tables().contains(WIDE);
    }

    @Override
    public void keys(long[] batch, RowKeys keys) {
      for (long key : batch) {
        keys.add(COUNTS, key);
        keys.add(LINE, key * 7);
        if (isWide()) {
          keys.add(WIDE, key);
        }
      }
    }

    @Override
    public Loss compute(
        float[] parameters, long[] batch, Rows rows, float[] sum, StepContext context) {
      job.checkFresh(batch, rows, context.step());
      double loss = 0;
      float[] counts = rows.gradientSums(COUNTS);
      float[] values = rows.values(LINE);
      float[] sums = rows.gradientSums(LINE);
      for (int i = 0; i < batch.length; i++) {
        counts[rows.offset(COUNTS, i)] -= weight;
        if (isWide()) {
          rows.gradientSums(WIDE)[rows.offset(WIDE, i) + (int) context.step()] += 1;
        }
        int at = rows.offset(LINE, i);
        for (int k = 0; k < 5; k++) {
          float error = values[at + k] - (batch[i] % 13) * 0.1f * k - parameters[0];
          sums[at + k] += error;
          sum[0] -= error;
          loss += error * error;
        }
      }
      return new Loss(loss, 1);
    }
  }

  private Head startMaster(Environment env) {
    connect(env);
    CheckpointOptions folder = CheckpointOptions.in("checkpoints");
    checkpoints =
        archive
            .map(its -> CheckpointStore.open(env, folder, its))
            .orElseGet(() -> CheckpointStore.open(env, folder));
    ParameterStore store =
        ParameterStore.open(env, training, options.withMemoryBytes(0), () -> Optional.of(MASTER));
    if (servesOnly) {
      served = store.serve(++term, checkpoints);
      return new Head(store, Optional.empty());
    }
    TrainingMaster master =
        TrainingMaster.builder(env, training, Optimizer.sgd(0.001))
            .term(++term)
            .initial(new float[1])
            .steps(steps)
            .checkpoints(store.lead(term, checkpoints))
            .listener(TrainingListener.NONE)
            .open();
    return new Head(store, Optional.of(master));
  }

  void connect(Environment env) {
    SimCluster.connect(env, List.of(MASTER));
    SimCluster.connect(env, SimCluster.numbered(0, 8));
  }

  private Part startNode(Environment env) {
    connect(env);
    ParameterStore store = ParameterStore.open(env, training, options, () -> Optional.of(MASTER));
    Model model = new Model(lockStep() ? SHARDS : 1, this);
    TrainingWorker worker =
        TrainingWorker.staged(env, training, store.gradients(model), BATCHES)
            .parameters(1)
            .master(MASTER)
            .parallelism(2)
            .open();
    return new Part(store, worker);
  }

  /** Runs until all steps are done; a failed master is replaced, as after an election. */
  TrainingReport finish() {
    for (int round = 0; round < 3_000; round++) {
      sim.run(Duration.ofMillis(100));
      if (master.isRunning() && master.service().master().orElseThrow().report().isDone()) {
        try {
          return master.service().master().orElseThrow().report().join();
        } catch (CompletionException e) {
          failures.add(e.getCause().getMessage());
          master.stop();
          master.restart();
          // Their workers know that the job is over.
          nodes.stream()
              .filter(SimNode::isRunning)
              .forEach(node -> {
                node.kill();
                node.restart();
              });
        }
      }
    }
    throw new AssertionError("not done after 300 s, seed " + sim.seed() + ", failures " + failures);
  }

  /** The rows after the last step, which are those of the last checkpoint. */
  float[] rows(ParameterTable table, int factor) {
    // Long enough for all nodes to learn of the last checkpoint.
    sim.run(Duration.ofMillis(500));
    long[] keys = LongStream.range(0, KEYS).map(key -> key * factor).toArray();
    ParameterStore store =
        nodes.stream().filter(SimNode::isRunning).findFirst().orElseThrow().service().store();
    try {
      Lookup found =
          sim.await(store.lookup(table, keys, Duration.ofSeconds(20)), Duration.ofSeconds(30));
      if (found.step() != STEPS) {
        throw new AssertionError("rows after step " + found.step() + ", expected " + STEPS);
      }
      return found.values();
    } catch (CompletionException e) {
      throw new AssertionError("seed " + sim.seed() + ": " + e.getCause().getMessage(), e);
    }
  }

  /** A hash of the learned values. */
  int digest() {
    float[] line = rows(LINE, 7);
    ByteBuffer bytes = ByteBuffer.allocate(Float.BYTES * line.length);
    bytes.asFloatBuffer().put(line);
    return bytes.hashCode();
  }

  /** The keys whose rows do not equal their number of uses in all steps. */
  List<String> wrongCounts() {
    int[] expected = usesBefore(STEPS);
    float[] found = rows(COUNTS, 1);
    List<String> wrong = new ArrayList<>();
    for (int key = 0; key < KEYS; key++) {
      if (found[2 * key] != expected[key]) {
        wrong.add("key " + key + " was used " + expected[key] + " times, not " + found[2 * key]);
      }
    }
    return wrong;
  }

  @Override
  public void close() {
    sim.close();
  }
}
