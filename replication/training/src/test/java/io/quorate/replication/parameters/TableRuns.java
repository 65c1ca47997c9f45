package io.quorate.replication.parameters;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

/**
 * Starts jobs with parameter tables repeatedly on the same three nodes and disks, like users who
 * change settings between two runs. Each step adds {@link #by} to row 0 of {@link #ITEMS}.
 */
final class TableRuns implements AutoCloseable {
  static final ParameterTable ITEMS =
      ParameterTable.of("items", 2).withOptimizer(RowOptimizer.sgd(1)).withInitialScale(0);
  static final ParameterTable USERS = ParameterTable.of("users", 3).withInitialScale(0);
  private static final NodeId MASTER = NodeId.of("master");
  private static final Duration LIMIT = Duration.ofSeconds(30);

  /** The components of one node in the present run. */
  record Head(ParameterStore store, CompletableFuture<?> outcome) {}

  private record Move(float by) implements RowGradientFunction<Integer> {
    @Override
    public void keys(Integer shard, RowKeys keys) {
      keys.add(ITEMS, 0);
    }

    @Override
    public Loss compute(
        float[] parameters, Integer shard, Rows rows, float[] sum, StepContext context) {
      rows.gradientSums(ITEMS)[rows.offset(ITEMS, 0)] -= by;
      return new Loss(0, 1);
    }
  }

  private static final BatchSource<Integer> BATCHES =
      new BatchSource<>() {
        @Override
        public Integer batch(long epoch, long step, int shard, int shards) {
          return shard;
        }

        @Override
        public long stepsPerEpoch() {
          return 10;
        }
      };

  final Simulation sim = Simulation.seeded(5);
  final SimNode<Head> master;
  final List<SimNode<ParameterStore>> nodes = new ArrayList<>();
  TrainingOptions training =
      TrainingOptions.of("clicks", "v1", 4, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofSeconds(10), Duration.ofMillis(500), 10, 3));
  ParameterOptions options = ParameterOptions.of(ITEMS).withSlots(16).withMemoryBytes(1 << 20);
  String checkpoints = "checkpoints";
  float by = 1;
  long term;
  long steps;
  boolean acceptsOtherSettings;
  TrainingListener listener = TrainingListener.NONE;

  /** Called with the master's tables before they are led. */
  Consumer<ParameterStore> prepare = store -> {};

  TableRuns() {
    master = sim.node(MASTER, this::startMaster);
    addNode();
    addNode();
    stop();
  }

  /** Starts another node. */
  void addNode() {
    nodes.add(sim.node(NodeId.of("n" + (nodes.size() + 1)), this::startNode));
  }

  private Head startMaster(Environment env) {
    connect(env);
    CheckpointStore saved = CheckpointStore.open(env, CheckpointOptions.in(checkpoints));
    ParameterStore store =
        ParameterStore.open(env, training, options.withMemoryBytes(0), () -> Optional.of(MASTER));
    prepare.accept(store);
    if (steps == 0) {
      return new Head(store, store.serve(term, saved));
    }
    MasterBuilder builder =
        TrainingMaster.builder(env, training, Optimizer.sgd(0.1))
            .term(term)
            .initial(new float[1])
            .steps(steps)
            .checkpoints(store.lead(term, saved))
            .listener(listener);
    if (acceptsOtherSettings) {
      builder.acceptOtherSettings();
    }
    return new Head(store, builder.open().report());
  }

  private ParameterStore startNode(Environment env) {
    connect(env);
    ParameterStore store = ParameterStore.open(env, training, options, () -> Optional.of(MASTER));
    TrainingWorker.staged(env, training, store.gradients(new Move(by)), BATCHES)
        .parameters(1)
        .master(MASTER)
        .open();
    return store;
  }

  private void connect(Environment env) {
    SimCluster.connect(env, SimCluster.ids("master", "n1", "n2", "n3"));
  }

  /** Ends all processes; their disks stay. */
  void stop() {
    for (SimNode<?> node : sim.nodes()) {
      if (node.isRunning()) {
        node.kill();
      }
    }
  }

  /** Starts all nodes that do not run. */
  void start() {
    for (SimNode<?> node : sim.nodes()) {
      if (!node.isRunning()) {
        node.restart();
      }
    }
  }

  /** Trains up to {@code steps} on newly started nodes; returns the first value of row 0. */
  float train(long steps) {
    this.steps = steps;
    stop();
    start();
    TrainingReport report = (TrainingReport) await();
    if (report.steps() != steps) {
      throw new AssertionError(report.steps() + " steps, expected " + steps);
    }
    return row();
  }

  /** Serves the newest checkpoint on newly started nodes; returns the same value. */
  float serve() {
    steps = 0;
    stop();
    start();
    if (!(await() instanceof Optional<?> found && found.get() instanceof TrainingModel)) {
      throw new AssertionError("no model");
    }
    return row();
  }

  /** Waits for the outcome of the master; throws its failure. */
  Object await() {
    try {
      return sim.await(master.service().outcome(), LIMIT);
    } catch (CompletionException e) {
      throw (RuntimeException) e.getCause();
    }
  }

  /** The first value of the trained row in the newest checkpoint. */
  float row() {
    return sim.await(
            master.service().store().lookup(ITEMS, new long[] {0}, Duration.ofSeconds(5)), LIMIT)
        .values()[0];
  }

  @Override
  public void close() {
    sim.close();
  }
}
