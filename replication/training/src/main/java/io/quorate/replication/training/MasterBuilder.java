package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.core.CheckpointSchedule;
import io.quorate.replication.training.core.JobDescription;
import io.quorate.replication.training.core.JobState;
import io.quorate.replication.training.node.JobFactory;
import io.quorate.replication.training.node.JobJournal;
import io.quorate.replication.training.node.JobRun;
import io.quorate.replication.training.node.MasterDriver;
import io.quorate.replication.training.node.MasterPlan;
import io.quorate.replication.training.node.ReplicaSession;
import io.quorate.replication.training.node.RunArguments;
import io.quorate.replication.training.node.RunData;
import io.quorate.replication.training.optimizer.OptimizerCodec;
import java.time.Duration;
import java.time.LocalDate;
import java.util.Objects;
import java.util.Optional;
import java.util.function.LongFunction;
import java.util.function.ToDoubleFunction;

/**
 * The configuration of a {@link TrainingMaster}. Only {@link #initial} is required, except in a job
 * of {@linkplain Replica replicas}. For use by one thread.
 *
 * <pre>{@code
 * TrainingMaster master =
 *     TrainingMaster.builder(environment, options, Optimizer.adam(AdamOptions.of(0.001, 0)))
 *         .initial(new float[1_000])
 *         .steps(20_000)
 *         .checkpoints(store)
 *         .listener(progress)
 *         .open();
 * }</pre>
 */
public final class MasterBuilder {
  private static final Duration MIN_LEASE = Duration.ofMillis(100);
  private static final int MAX_REPETITION = 99;

  private final Environment environment;
  private final TrainingOptions options;
  private final Optimizer optimizer;
  private TrainingListener listener = TrainingListener.NONE;
  private Optional<CheckpointStore> checkpoints = Optional.empty();
  private float[] initial = {};
  private long term;
  private boolean isNumbered;
  private long run;
  private long firstRun;
  private long lastRun;
  private int epochs;
  private Optional<Duration> lease = Optional.empty();
  private long steps = Long.MAX_VALUE;

  /** 0 for a model with each checkpoint. */
  private int modelEvery;

  private boolean acceptsOtherSettings;
  private long bufferBytes = Runtime.getRuntime().maxMemory() / 8;
  private boolean amongWorkers = true;
  private Optional<ToDoubleFunction<TrainingModel>> validation = Optional.empty();

  MasterBuilder(Environment environment, TrainingOptions options, Optimizer optimizer) {
    this.environment = Objects.requireNonNull(environment, "environment");
    this.options = Objects.requireNonNull(options, "options");
    this.optimizer = Objects.requireNonNull(optimizer, "optimizer");
  }

  /**
   * The parameters at step 0; copied by {@link #open}. If there is a checkpoint, only their number
   * matters.
   *
   * <p>A new run without embedding tables begins with an empty state of the optimizer, and with the
   * values of the node that becomes master. Nodes do not compare these values. The former run's
   * checkpoints stay until the new run has saved one, so it is safe to read the values with {@code
   * TrainingModel.newest} after a restart.
   *
   * @throws IllegalArgumentException if there are none
   */
  public MasterBuilder initial(float[] parameters) {
    if (parameters.length < 1) {
      throw new IllegalArgumentException("initial must have at least 1 parameter, had 0");
    }
    this.initial = parameters;
    return this;
  }

  /**
   * The term, which must increase with every new master of the job: use the fencing token of the
   * election. The default of 0 suits a job whose master is always the same node.
   *
   * @throws IllegalArgumentException if the term is negative
   */
  public MasterBuilder term(long term) {
    ArgumentBounds.requireAtLeast("term", term, 0);
    this.term = term;
    return this;
  }

  /**
   * Ends the job after this many steps, including those of earlier masters. By default it runs
   * until {@link TrainingMaster#finish}.
   *
   * @throws IllegalArgumentException if {@code steps} is less than 1
   */
  public MasterBuilder steps(long steps) {
    ArgumentBounds.requireAtLeast("steps", steps, 1);
    this.steps = steps;
    this.epochs = 0;
    return this;
  }

  /**
   * Ends a run of a {@link TrainingJob} after this many passes over the data that the run has
   * recorded. Replaces {@link #steps}. Local steps are rounded up to a whole round.
   *
   * @throws IllegalArgumentException if {@code epochs} is less than 1
   * @since 0.2.0
   */
  public MasterBuilder epochs(int epochs) {
    ArgumentBounds.requireAtLeast("epochs", epochs, 1);
    this.epochs = epochs;
    return this;
  }

  /**
   * Numbers the run of a job that runs repeatedly, for example by its date. A higher number than
   * before begins at step 0 from {@link #initial}, and chooses its data again. A job with tables
   * continues from its last step instead. The same number resumes the run, and a lower one fails.
   * In a {@link TrainingJob}, a new run begins once two nodes have opened it. While an earlier run
   * is active, it needs a majority of that run's nodes, or all that are running.
   *
   * <p>A {@link TrainingJob} needs a number, since a restart and a new night look alike.
   *
   * <p>A job that was stored without a number has run 0, which refuses a node that asks for other
   * steps.
   *
   * @param number 0 is the run of a job that had no number so far
   * @throws IllegalArgumentException if {@code number} is negative
   * @since 0.2.0
   */
  public MasterBuilder run(long number) {
    ArgumentBounds.requireAtLeast("run", number, 0);
    this.isNumbered = true;
    this.run = number;
    this.firstRun = number;
    this.lastRun = number;
    return this;
  }

  /**
   * Numbers the run by its day, as {@code yyyyMMdd} followed by two digits for the repetition. A
   * higher repetition trains that day again, on the newest data. In a {@link TrainingJob}, a node
   * that names a lower repetition takes part in the recorded one. Otherwise as {@link #run(long)}.
   *
   * <p>The day is not compared with the clock.
   *
   * @param repetition 0 for the first run of a day; at most 99
   * @since 0.2.0
   */
  public MasterBuilder run(LocalDate day, int repetition) {
    ArgumentBounds.requireRange("year", Objects.requireNonNull(day, "day").getYear(), 1, 9999);
    ArgumentBounds.requireRange("repetition", repetition, 0, MAX_REPETITION);
    long first = (day.getYear() * 10_000L + day.getMonthValue() * 100L + day.getDayOfMonth()) * 100;
    this.isNumbered = true;
    this.run = first + repetition;
    this.firstRun = first;
    this.lastRun = first + MAX_REPETITION;
    return this;
  }

  /**
   * The time for which the nodes of a {@link TrainingJob} wait for an unreachable master before
   * they elect another; 10 seconds by default. A pause of the master's process that comes near this
   * time costs the steps since the newest checkpoint.
   *
   * @throws IllegalArgumentException if {@code lease} is less than 100 ms
   * @since 0.2.0
   */
  public MasterBuilder lease(Duration lease) {
    if (Objects.requireNonNull(lease, "lease").compareTo(MIN_LEASE) < 0) {
      throw new IllegalArgumentException("lease must be at least " + MIN_LEASE + ", was " + lease);
    }
    this.lease = Optional.of(lease);
    return this;
  }

  /**
   * The store for checkpoints; without one, a new master begins from step 0. After each checkpoint,
   * old ones are deleted according to the store's {@code keepLast}. The caller closes the store,
   * after the master.
   */
  public MasterBuilder checkpoints(CheckpointStore checkpoints) {
    this.checkpoints = Optional.of(checkpoints);
    return this;
  }

  /** Sets a listener to the progress of the job. */
  public MasterBuilder listener(TrainingListener listener) {
    this.listener = Objects.requireNonNull(listener, "listener");
    return this;
  }

  /**
   * The number of steps between calls of {@link TrainingListener#onModel}; by default it is called
   * with every checkpoint. Each model occupies memory for its parameters until the listener has
   * returned.
   *
   * @throws IllegalArgumentException if {@code steps} is less than 1
   */
  public MasterBuilder modelEvery(int steps) {
    ArgumentBounds.requireAtLeast("modelEvery", steps, 1);
    this.modelEvery = steps;
    return this;
  }

  /**
   * Accepts a checkpoint of the same job and model even if its seed, number of shards, sync policy,
   * codec or optimizer was different. By default such a checkpoint is refused, with the
   * differences. The parameters and the number of steps are kept. An optimizer of another kind
   * begins with an empty state.
   *
   * <p>In a {@link TrainingJob} that has run before, a node whose settings differ from the active
   * run's then waits for a deployment, instead of failing after the step timeout.
   */
  public MasterBuilder acceptOtherSettings() {
    this.acceptsOtherSettings = true;
    return this;
  }

  /**
   * Limits the memory for results that wait for their turn; by default an eighth of the heap. Only
   * as many shards are computed at once as results fit, unless the workers add the gradients. A
   * state above this size is not copied for a checkpoint: the optimizer waits for the disk instead.
   *
   * <p>If the workers' exchanges keep failing, the master adds the gradients for some steps, and
   * logs the cause. It warns if this limit then leaves workers idle.
   *
   * @throws IllegalArgumentException if {@code bytes} is less than 1
   */
  public MasterBuilder bufferBytes(long bytes) {
    ArgumentBounds.requireAtLeast("bufferBytes", bytes, 1);
    this.bufferBytes = bytes;
    return this;
  }

  /**
   * Lets all gradients and parameters pass through the master, for workers that cannot reach each
   * other. The result has the same bits.
   */
  public MasterBuilder reduceOnMaster() {
    this.amongWorkers = false;
    return this;
  }

  /**
   * Validates checkpoints and keeps the one with the lowest loss pinned: see {@link
   * TrainingMaster#best}. If validation is slower than training, checkpoints are skipped, but never
   * the last. A new master first validates the checkpoints that the store still has.
   *
   * <p>The holder of the pin is {@code best of JOB}, for {@code CheckpointStore.pinnedBy}. On a new
   * machine, the job finds its best checkpoint in the store's archive. The best checkpoint of the
   * previous run stays pinned too. If that run has failed or was abandoned, so does the best
   * checkpoint of the last run that has finished. The repetition of a day also keeps the best
   * checkpoint of one run before that day. The store needs room for these checkpoints. All other
   * runs lose their pins when a run begins.
   *
   * @param loss called on its own thread, one call at a time; it may call the master
   */
  public MasterBuilder keepBest(ToDoubleFunction<TrainingModel> loss) {
    this.validation = Optional.of(loss);
    return this;
  }

  /**
   * Starts to lead the job, from the newest checkpoint if there is one. Returns at once; the
   * outcome is in {@link TrainingMaster#report}.
   *
   * @throws IllegalStateException if {@link #initial} is missing, or {@link #keepBest} has no store
   * @throws IllegalArgumentException if the optimizer has no description or a negative number of
   *     slots
   */
  public TrainingMaster open() {
    if (epochs > 0) {
      throw new IllegalStateException(
          "epochs needs a TrainingJob, which knows the data: call steps(...)");
    }
    return open(JobJournal.NONE, Optional.empty());
  }

  private JobState.Plan plan(Optional<Replica<?>> replica) {
    return new JobState.Plan(
        run,
        steps,
        JobDescription.of(options)
            + replica
                .map(own -> " replicas parameters=" + own.layout().size())
                .orElse(" parameters=" + initial.length)
            + " optimizer="
            + optimizer.description());
  }

  /** Opens the masters and workers of a {@link TrainingJob}. */
  JobFactory jobFactory(WorkerBuilder<?> workers, LongFunction<CheckpointStore> stores) {
    if (!isNumbered) {
      throw new IllegalArgumentException(
          "job "
              + options.job()
              + " needs a run number: call run(1) or run(day, 0) on its master's builder, and raise"
              + " it for each training on new data. run(0) continues a run that was stored without"
              + " a number");
    }
    Optional<Replica<?>> replica = workers.replica();
    replica.ifPresent(this::check);
    RunArguments arguments = new RunArguments(options, plan(replica), lastRun, epochs);
    return new JobFactory() {
      @Override
      public ClusterNode.Election election(ClusterNode cluster, String name) {
        return lease.isPresent() ? cluster.election(name, lease.get()) : cluster.election(name);
      }

      @Override
      public CheckpointStore checkpoints(long token) {
        return stores.apply(token);
      }

      @Override
      public MasterDriver master(
          long token,
          JobState.Plan recorded,
          CheckpointStore store,
          JobJournal journal,
          Optional<ReplicaSession> session) {
        run = recorded.run();
        term(token).steps(recorded.steps()).checkpoints(store);
        return open(journal, session).driver();
      }

      @Override
      public Optional<ReplicaSession> session(long attempt) {
        return replica.map(
            own -> new ReplicaSession(environment, options, own, optimizer.slots(), attempt));
      }

      @Override
      public RunArguments arguments() {
        return arguments;
      }

      @Override
      public boolean acceptsOtherSettings() {
        return acceptsOtherSettings;
      }

      @Override
      public RunData<?> data() {
        return workers.data();
      }
    };
  }

  /** Refuses the settings that need the vectors on the master. */
  private void check(Replica<?> replica) {
    String job = "job " + options.job() + " has a Replica, so ";
    if (initial.length > 0) {
      throw new IllegalArgumentException(
          job + "the replica has its initial parameters: remove the call of initial(...)");
    }
    if (!amongWorkers) {
      throw new IllegalArgumentException(
          job + "its master has no vectors: remove the call of reduceOnMaster()");
    }
    if (!(options.sync() instanceof SyncPolicy.FullSync)) {
      throw new IllegalArgumentException(job + "sync must be FullSync, was " + options.sync());
    }
    GradientCodec codec = options.codec();
    if (!codec.equals(GradientCodec.dense()) && !codec.equals(GradientCodec.bf16())) {
      throw new IllegalArgumentException(
          job + "codec must be dense or bf16, was " + codec.description());
    }
    if (OptimizerCodec.encode(optimizer, 0).length == 0) {
      throw new IllegalArgumentException(
          job + "optimizer must be built in, was " + optimizer.description());
    }
    replica.check(optimizer);
  }

  private TrainingMaster open(JobJournal journal, Optional<ReplicaSession> session) {
    if (initial.length == 0 && session.isEmpty()) {
      throw new IllegalStateException("the parameters at step 0 are missing: call initial(...)");
    }
    if (validation.isPresent() && checkpoints.isEmpty()) {
      throw new IllegalStateException("keepBest needs a store: call checkpoints(...)");
    }
    int defaultModelEvery =
        session.isPresent()
            ? options.limits().checkpointEvery()
            : CheckpointSchedule.steps(options);
    MasterPlan plan =
        new MasterPlan(
            options,
            optimizer,
            checkpoints,
            acceptsOtherSettings,
            initial,
            term,
            modelEvery > 0 ? modelEvery : defaultModelEvery,
            bufferBytes,
            amongWorkers,
            validation,
            new JobRun(options.job(), run, firstRun, steps),
            journal,
            session);
    return TrainingMaster.start(environment, plan, listener);
  }
}
