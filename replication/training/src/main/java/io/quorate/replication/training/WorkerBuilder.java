package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.replication.training.core.ArrayReplica;
import io.quorate.replication.training.core.ModelTraits;
import io.quorate.replication.training.node.RunData;
import io.quorate.replication.training.node.WorkerDriver;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The configuration of a {@link TrainingWorker}. {@link #parameters} and {@link #master} are
 * required. For use by one thread.
 */
public final class WorkerBuilder<B> {
  private static final RunData.Fitting FITTING =
      new RunData.Fitting() {
        @Override
        public boolean isPreprocessed(BatchSource<?> batches) {
          return batches instanceof PreprocessedBatches;
        }

        @Override
        public Optional<Map<String, String>> fit(BatchSource<?> batches, int shards) {
          return batches instanceof PreprocessedBatches<?, ?> raw
              ? Optional.of(raw.fit(shards))
              : Optional.empty();
        }

        @Override
        public <C> BatchSource<C> apply(BatchSource<C> batches, Map<String, String> fitted) {
          return batches instanceof PreprocessedBatches<?, C> raw ? raw.with(fitted) : batches;
        }
      };

  private final Environment environment;
  private final TrainingOptions options;
  private final BatchSource<B> given;
  private final Function<BatchSource<B>, WorkerDriver.Model> lanes;
  private Optional<Replica<?>> replica = Optional.empty();
  private final Supplier<ModelTraits> traits;
  private Optional<Supplier<Optional<NodeId>>> master = Optional.empty();
  private int parameters;
  private int parallelism = 1;

  WorkerBuilder(
      Environment environment,
      TrainingOptions options,
      GradientFunction<B> function,
      BatchSource<B> batches) {
    this.environment = Objects.requireNonNull(environment, "environment");
    this.options = Objects.requireNonNull(options, "options");
    Objects.requireNonNull(function, "function");
    this.given = Objects.requireNonNull(batches, "batches");
    this.lanes = data -> WorkerDriver.Lane.of(function, data);
    this.traits = () -> ModelTraits.of(function);
  }

  WorkerBuilder(
      Environment environment,
      TrainingOptions options,
      StagedGradient<B> gradient,
      BatchSource<B> batches) {
    this.environment = Objects.requireNonNull(environment, "environment");
    this.options = Objects.requireNonNull(options, "options");
    Objects.requireNonNull(gradient, "gradient");
    this.given = Objects.requireNonNull(batches, "batches");
    if (options.sync() instanceof SyncPolicy.LocalSgd) {
      throw new IllegalArgumentException(
          "a staged gradient does not support local steps: " + options.sync());
    }
    this.lanes = data -> WorkerDriver.Lane.staged(options, gradient, data);
    this.traits = () -> ModelTraits.NONE;
  }

  WorkerBuilder(
      Environment environment,
      TrainingOptions options,
      Replica<B> replica,
      BatchSource<B> batches) {
    this.environment = Objects.requireNonNull(environment, "environment");
    this.options = Objects.requireNonNull(options, "options");
    this.replica = Optional.of(Objects.requireNonNull(replica, "replica"));
    this.given = Objects.requireNonNull(batches, "batches");
    this.lanes = data -> new WorkerDriver.OnReplica<>(replica, data);
    ModelTraits own =
        replica instanceof ArrayReplica<B> arrays
            ? arrays.traits()
            : new ModelTraits(replica.frozenDigest(), false, "");
    this.traits = () -> own;
    this.parameters = replica.layout().size();
  }

  /** The number of parameters; the same as for the master. A {@link Replica} knows it. */
  public WorkerBuilder<B> parameters(int parameters) {
    this.parameters = parameters;
    return this;
  }

  /** The node that always leads the job. */
  public WorkerBuilder<B> master(NodeId master) {
    Objects.requireNonNull(master, "master");
    return master(() -> Optional.of(master));
  }

  /**
   * Sets the lookup of the node that leads the job. It is called repeatedly, one call at a time, on
   * its own thread. An exception or null counts as no leader.
   */
  public WorkerBuilder<B> master(Supplier<Optional<NodeId>> master) {
    this.master = Optional.of(master);
    return this;
  }

  /** The number of shards computed at once, each on its own thread: 1 (the default) to 256. */
  public WorkerBuilder<B> parallelism(int parallelism) {
    this.parallelism = parallelism;
    return this;
  }

  /**
   * Starts the worker. Returns at once.
   *
   * @throws IllegalStateException if the master is missing, or this node has another master or
   *     worker of the job
   * @throws IllegalArgumentException if parameters or parallelism are out of their range
   */
  public TrainingWorker open() {
    if (replica.isPresent()) {
      throw new IllegalStateException(
          "a Replica trains only in a TrainingJob: pass this builder to TrainingJob.open");
    }
    Supplier<Optional<NodeId>> lookup =
        master.orElseThrow(() ->
            new IllegalStateException(
                "the lookup of the job's leader is missing: call master(...)"));
    return open(given, 0, new WorkerDriver.Leader(lookup, Optional.empty(), Optional.empty()));
  }

  /** The worker's replica, if it has one that fits the other settings. */
  Optional<Replica<?>> replica() {
    if (replica.isPresent()) {
      int size = replica.get().layout().size();
      ArgumentBounds.requireAtLeast("the size of the replica's layout", size, 1);
      if (parameters != size) {
        throw new IllegalArgumentException(
            "parameters must be the replica's " + size + ", was " + parameters);
      }
      if (parallelism != 1) {
        throw new IllegalArgumentException(
            "parallelism must be 1 with a Replica, was " + parallelism);
      }
    }
    return replica;
  }

  RunData<B> data() {
    return new RunData<>(given, this::open, FITTING);
  }

  private TrainingWorker open(BatchSource<B> batches, long run, WorkerDriver.Leader leader) {
    WorkerDriver.Lanes<B> numbered = new WorkerDriver.Lanes<>(batches, lanes, run, traits.get());
    return new TrainingWorker(
        WorkerDriver.start(environment, options, parameters, numbered, leader, parallelism));
  }
}
