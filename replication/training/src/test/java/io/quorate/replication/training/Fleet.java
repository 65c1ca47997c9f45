package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * A simulated job of any size, whose gradients depend on the model and on the order of additions.
 */
final class Fleet extends SimCluster<TrainingWorker> implements TrainingListener {
  static final NodeId MASTER = NodeId.of("master");
  static final Duration TIMEOUT = Duration.ofHours(2);
  static final BatchSource<Integer> SHARDS =
      new BatchSource<>() {
        @Override
        public Integer batch(long epoch, long step, int shard, int shards) {
          return shard;
        }

        @Override
        public long stepsPerEpoch() {
          return 1_000;
        }
      };

  final Simulation sim = simulation;
  final TrainingOptions options;
  final int parameters;
  final List<SimNode<TrainingWorker>> workers = nodes;
  final List<StepStats> steps = new ArrayList<>();
  final List<String> events = new ArrayList<>();
  final List<TrainingMaster> masters = new ArrayList<>();
  Optimizer optimizer = Optimizer.momentum(0.01, 0.9);
  Function<StepContext, Duration> computing = context -> Duration.ZERO;
  GradientFunction<Integer> function = this::gradient;
  float magnitude = 1;
  int lanes = 1;
  long budgetBytes = Long.MAX_VALUE;
  int computations;

  /** The distance between the entries of a gradient that are not 0. */
  int stride = 1;

  /** Wraps the environment of each worker that starts from now on. */
  UnaryOperator<Environment> watching = node -> node;

  /** Sees the parameters before each gradient. */
  BiConsumer<StepContext, float[]> onModel = (context, model) -> {};

  CheckpointStore store;
  private Environment environment;
  private int term;

  Fleet(long seed, TrainingOptions options, int parameters, int workers) {
    super(Simulation.of(SimulationOptions.seeded(seed).withBuggify(false)), TIMEOUT);
    this.options = options;
    this.parameters = parameters;
    for (int i = 0; i < workers; i++) {
      addWorker();
    }
  }

  static TrainingOptions job(int shards) {
    return TrainingOptions.of("job", "v1", shards, 1);
  }

  SimNode<TrainingWorker> addWorker() {
    return start(
        NodeId.of("w" + workers.size()),
        environment -> {
          MemoryBudget.limit(environment, budgetBytes);
          environment.transport().setPeer(MASTER, SimNode.addressOf(MASTER));
          return TrainingWorker.builder(watching.apply(environment), options, function, SHARDS)
              .parameters(parameters)
              .parallelism(lanes)
              .master(MASTER)
              .open();
        });
  }

  private Loss gradient(float[] model, Integer shard, float[] sum, StepContext context) {
    computations++;
    onModel.accept(context, model);
    Duration duration = computing.apply(context);
    if (!duration.isZero()) {
      sim.takeTime(duration);
    }
    int mixed = context.random().nextInt() | 1;
    for (int i = 0; i < sum.length; i += stride) {
      sum[i] += magnitude * (model[i] * 1e-3f + (i + 1) * mixed * 0x1p-31f / (1 + i / 100_000));
    }
    return new Loss(1.0 / (shard + 3) + model[0], shard + 1);
  }

  /** A builder for the next master, with a store. */
  MasterBuilder master(long steps) {
    return master(environment(), steps);
  }

  Environment environment() {
    if (environment == null) {
      environment = sim.environment(MASTER);
    }
    return environment;
  }

  MasterBuilder master(Environment node, long steps) {
    if (store == null) {
      store = CheckpointStore.open(environment(), CheckpointOptions.in("checkpoints"));
    }
    return TrainingMaster.builder(node, options, optimizer)
        .term(++term)
        .initial(new float[parameters])
        .steps(steps)
        .checkpoints(store)
        .listener(this);
  }

  String digest(MasterBuilder builder) {
    masters.add(builder.open());
    return await(masters.get(masters.size() - 1).report()).digest();
  }

  void runSteps(int count) {
    int target = steps.size() + count;
    sim.runUntil(() -> steps.size() >= target, TIMEOUT);
  }

  @Override
  public void onStep(StepStats stats) {
    steps.add(stats);
  }

  @Override
  public void onRollback(long fromStep, long toStep) {
    events.add("rollback");
  }

  @Override
  public void onGone(NodeId worker) {
    events.add("gone");
  }

  @Override
  public void onStalled(Duration duration, String reason) {
    events.add("stalled: " + reason);
  }
}
