package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.examples.stores.WatchedReplica.Call;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.BrokenReplicaException;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.RateSchedule;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingJob;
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
import java.util.concurrent.CompletionException;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/** A simulated cluster that trains a job of {@link WatchedReplica}s. */
final class ReplicaFleet implements AutoCloseable {
  static final int SIZE = 6_000;
  static final Optimizer ADAM =
      Optimizer.scheduled(RateSchedule.cosine(0.05, 0.001, 100), Optimizer::adam).clipped(50);

  /** The settings of a job, whose gradients take 20 ms. */
  record Job(TrainingOptions options, int steps, int size) {
    static Job of(int shards, int steps) {
      return new Job(TrainingOptions.of("net", "v1", shards, 1), steps, SIZE);
    }

    Job with(UnaryOperator<TrainingOptions> change) {
      return new Job(change.apply(options), steps, size);
    }

    Job withCheckpointEvery(int every) {
      return with(its ->
          its.withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(5), Duration.ofSeconds(2), every, 3)));
    }
  }

  record Node(TrainingJob job, WatchedReplica replica) {}

  final Fleet<Node> fleet;

  /** The events of all masters. */
  final List<StepStats> steps = new ArrayList<>();

  final List<Long> starts = new ArrayList<>();
  final List<Long> checkpoints = new ArrayList<>();
  final List<TrainingModel> models = new ArrayList<>();
  final List<NodeId> gone = new ArrayList<>();

  /** Runs before each call of a replica, with the name of its node. */
  BiConsumer<String, Call> fault = (node, call) -> {};

  /** Tells whether a node that starts takes part in the job. */
  Predicate<String> opensJob = name -> true;

  /** The optimizer of the nodes that start from now on. */
  Optimizer optimizer = ADAM;

  /** Runs with each batch that is read. */
  Runnable onBatch = () -> {};

  /** Returns the batch in place of the usual one. */
  UnaryOperator<Long> batchOf = UnaryOperator.identity();

  private final Job job;
  private final List<WatchedReplica> replicas = new ArrayList<>();

  ReplicaFleet(long seed, String members, Job job) {
    this.job = job;
    this.fleet = new Fleet<>(seed, members, this::open);
  }

  static float[] initial(int size) {
    float[] values = new float[size];
    for (int i = 0; i < size; i++) {
      values[i] = (i % 17 - 8) / 9f;
    }
    return values;
  }

  /** The result of {@code job} on one node without faults. */
  static TrainingReport alone(Job job) {
    try (ReplicaFleet one = new ReplicaFleet(1, "a", job)) {
      return one.finish();
    }
  }

  private Node open(Cluster cluster) {
    Environment node = cluster.environment();
    if (!opensJob.test(node.self().value())) {
      CheckpointStore.open(cluster, job.options.job());
      return null;
    }
    WatchedReplica replica =
        new WatchedReplica(initial(job.size), call -> before(node.self(), call));
    replicas.add(replica);
    MasterBuilder master =
        TrainingMaster.builder(node, job.options, optimizer)
            .run(1)
            .acceptOtherSettings()
            .steps(job.steps)
            .lease(Duration.ofSeconds(3))
            .listener(new Events());
    return new Node(
        TrainingJob.open(
            cluster,
            job.options,
            master,
            TrainingWorker.builder(node, job.options, replica, new Batches())),
        replica);
  }

  private void before(NodeId node, Call call) {
    fault.accept(node.value(), call);
    if (call == Call.GRADIENT) {
      fleet.sim.takeTime(Duration.ofMillis(20));
    }
  }

  Optional<String> master() {
    return trainers().stream().filter(name -> fleet.on(name).job.master().isPresent()).findFirst();
  }

  private List<String> trainers() {
    return fleet.running().stream().filter(name -> fleet.on(name) != null).toList();
  }

  /** The running nodes other than the master's. */
  List<String> workers() {
    return fleet.running().stream().filter(name -> !master().equals(Optional.of(name))).toList();
  }

  long stepsDone() {
    return steps.isEmpty() ? 0 : steps.getLast().step() + 1;
  }

  void runUntilStep(long step) {
    fleet.sim.runUntil(() -> stepsDone() >= step, Fleet.LIMIT);
  }

  void crashAndRestartAll() {
    List<String> all = fleet.running();
    all.forEach(name -> fleet.node(name).crash());
    all.forEach(name -> fleet.node(name).restart());
  }

  /** The end of a job frees all vectors, which would hide a leak. A save takes a few steps. */
  void requireNoVectorOfEarlierSteps() {
    for (String name : fleet.running()) {
      assertThat(fleet.on(name).replica.ageOfOldestVector())
          .as("age of the open vectors on " + name)
          .isLessThan(20);
    }
  }

  /** Awaits the end on all running nodes, checks their replicas, and returns the report. */
  TrainingReport finish() {
    List<TrainingReport> reports = new ArrayList<>();
    for (String name : trainers()) {
      Node node = fleet.on(name);
      fleet.await(node.job.report().exceptionally(this::unlessBroken)).ifPresent(reports::add);
      assertThat(node.replica.openVectors()).as("open vectors on " + name).isZero();
      assertThat(node.replica.hasBuckets()).as("buckets on " + name).isFalse();
    }
    replicas.forEach(replica -> assertThat(replica.breaches).isEmpty());
    assertThat(reports).hasSize(1);
    return reports.getFirst();
  }

  private Optional<TrainingReport> unlessBroken(Throwable failure) {
    if (failure instanceof BrokenReplicaException
        || failure.getCause() instanceof BrokenReplicaException) {
      return Optional.empty();
    }
    throw new CompletionException(failure);
  }

  @Override
  public void close() {
    fleet.close();
  }

  private final class Batches implements BatchSource<Long> {
    @Override
    public Long batch(long epoch, long step, int shard, int shards) {
      onBatch.run();
      return batchOf.apply(WatchedReplica.BATCHES.batch(epoch, step, shard, shards));
    }

    @Override
    public long stepsPerEpoch() {
      return WatchedReplica.BATCHES.stepsPerEpoch();
    }
  }

  private final class Events implements TrainingListener {
    @Override
    public void onStart(TrainingMaster master, long step) {
      starts.add(step);
    }

    @Override
    public void onStep(StepStats stats) {
      steps.add(stats);
    }

    @Override
    public void onCheckpoint(long step) {
      checkpoints.add(step);
    }

    @Override
    public void onModel(TrainingModel model) {
      models.add(model);
    }

    @Override
    public void onGone(NodeId worker) {
      gone.add(worker);
    }
  }
}
