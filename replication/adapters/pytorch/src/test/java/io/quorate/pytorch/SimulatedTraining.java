package io.quorate.pytorch;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.TrainingWorker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/** A master and several workers that train a network, on virtual time. */
final class SimulatedTraining<B> implements AutoCloseable {
  static final int STEPS = 40;
  static final int SHARDS = 4;
  private static final NodeId MASTER = NodeId.of("master");

  private final Simulation simulation;
  private final TorchModel<B> model;
  private final TrainingOptions options;
  final SimNode<TrainingMaster> master;
  final List<SimNode<TrainingWorker>> workers = new ArrayList<>();

  /** The last statistics of each step, since a new master repeats steps. */
  final TreeMap<Long, StepStats> steps = new TreeMap<>();

  final List<String> failures = new ArrayList<>();
  private long term;

  SimulatedTraining(TorchModel<B> model, BatchSource<B> batches, int workers, long seed) {
    this.simulation = Simulation.seeded(seed);
    this.model = model;
    this.options = options(model.name("v1"));
    this.master = simulation.node(MASTER, this::startMaster);
    for (int i = 0; i < workers; i++) {
      addWorker(options, batches);
    }
  }

  static TrainingOptions options(String name) {
    return TrainingOptions.of("quadrants", name, SHARDS, 7)
        .withLimits(
            new TrainingOptions.Limits(Duration.ofSeconds(5), Duration.ofMillis(300), 5, 3));
  }

  private TrainingMaster startMaster(Environment environment) {
    return TrainingMaster.builder(environment, options, Optimizer.adam(0.01))
        .term(++term)
        .initial(model.initial(1))
        .steps(STEPS)
        .checkpoints(CheckpointStore.open(environment, CheckpointOptions.in("checkpoints")))
        .listener(
            new TrainingListener() {
              @Override
              public void onStep(StepStats stats) {
                steps.put(stats.step(), stats);
              }

              @Override
              public void onFailure(NodeId worker, long step, int shard, String reason) {
                failures.add("step " + step + ", shard " + shard + ": " + reason);
              }
            })
        .open();
  }

  SimNode<TrainingWorker> addWorker(TrainingOptions options, BatchSource<B> batches) {
    SimNode<TrainingWorker> worker =
        simulation.node(
            NodeId.of("w" + workers.size()),
            environment -> {
              environment.transport().setPeer(MASTER, SimNode.addressOf(MASTER));
              return TrainingWorker.builder(
                      environment,
                      options,
                      (parameters, batch, sum, context) -> {
                        simulation.takeTime(Duration.ofMillis(20));
                        return model.gradient().compute(parameters, batch, sum, context);
                      },
                      batches)
                  .parameters(model.size())
                  .parallelism(2)
                  .master(MASTER)
                  .open();
            });
    workers.add(worker);
    return worker;
  }

  /** Crashes nodes at random moments, about one in three times the master, and restarts them. */
  SimulatedTraining<B> crash(int times) {
    RandomGenerator random = simulation.random("crashes");
    for (int i = 0; i < times; i++) {
      SimNode<?> victim =
          random.nextInt(3) == 0 ? master : workers.get(random.nextInt(workers.size()));
      Duration when = Duration.ofMillis(random.nextInt(1_500));
      simulation.at(when, victim::crash);
      simulation.at(when.plusMillis(random.nextInt(300)), victim::restart);
    }
    return this;
  }

  void run(Duration duration) {
    simulation.run(duration);
  }

  TrainingReport finish() {
    simulation.runUntil(
        () -> master.isRunning() && master.service().report().isDone(), Duration.ofMinutes(2));
    return master.service().report().join();
  }

  @Override
  public void close() {
    simulation.close();
  }
}
