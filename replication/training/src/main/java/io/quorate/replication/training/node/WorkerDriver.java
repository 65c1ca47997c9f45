package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientFunction;
import io.quorate.replication.training.Replica;
import io.quorate.replication.training.StagedGradient;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.ModelTraits;
import io.quorate.replication.training.core.ShardComputer;
import io.quorate.replication.training.core.TrainingMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Supplier;

/** The lanes of one worker and their link to the master. Owned by the event loop. */
public final class WorkerDriver {

  private final Scope loop;
  private final MasterLink link;
  private final GradientPool pool;
  private final List<WorkerLane> lanes = new ArrayList<>();
  private final Environment environment;
  private final CompletableFuture<Void> finished = new CompletableFuture<>();
  private final CompletableFuture<PeerChannel> channel;

  /** Present if the channel belongs to this node's master. */
  private final Optional<WorkerHost> host;

  /** Present in a job of replicas. */
  private final Optional<ReplicaSession> session;

  /** Present in a job on arrays, once the endpoint is open. */
  private Optional<WorkerReplica> replica = Optional.empty();

  private WorkerDriver(
      Environment environment,
      TrainingOptions options,
      int parameters,
      int parallelism,
      WorkerData<?> data,
      Leader master) {
    this.environment = environment;
    EventLoop events = environment.eventLoop("training");
    String name = "worker of job " + options.job();
    this.loop = new Scope(events, environment.clock(), name, this::abandon);
    Executor lookups = environment.blockingExecutor("training-leader-" + options.job());
    LeaderLookup leader = new LeaderLookup(loop, lookups, master.lookup);
    this.session = master.session;
    this.link = new MasterLink(loop, options, data, parameters, leader, session);
    this.pool = new GradientPool(MemoryBudget.of(environment), options, parameters, parallelism);
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            try {
              TrainingMessage message = TrainingMessage.decode(request.payload());
              if (session.isPresent()) {
                session.get().serve(request, message);
                return;
              }
              replica.ifPresentOrElse(
                  own -> own.serve(request, message), () -> request.refuse("worker is starting"));
            } catch (MalformedException e) {
              request.refuse(e.getMessage());
            }
          }
        };
    this.host = master.host;
    this.channel =
        host.map(WorkerHost::channel)
            .orElseGet(() -> JobServiceRegistry.of(environment).open(options, events, handler));
  }

  /**
   * The way to a worker's master.
   *
   * @param host present if the master runs on this node
   * @param session present in a job of replicas
   */
  public record Leader(
      Supplier<Optional<NodeId>> lookup,
      Optional<WorkerHost> host,
      Optional<ReplicaSession> session) {}

  /** The source of a lane's gradients. */
  public sealed interface Model {}

  /** The only lane of a worker in a job of replicas. */
  public record OnReplica<B>(Replica<B> replica, BatchSource<B> batches) implements Model {}

  /** The components of one lane. */
  public record Lane<B>(
      GradientFunction<B> function, BatchSource<B> batches, GradientLaneStages stages)
      implements Model {
    /** Creates a lane for a plain gradient function. */
    public static <B> Lane<B> of(GradientFunction<B> function, BatchSource<B> batches) {
      return new Lane<>(function, batches, GradientLaneStages.NONE);
    }

    public static <B> Lane<StagedGradient.Stage> staged(
        TrainingOptions options, StagedGradient<B> gradient, BatchSource<B> batches) {
      GradientLaneStages.Held<B> stages = new GradientLaneStages.Held<>(options, gradient, batches);
      return new Lane<>(
          (parameters, stage, sum, context) -> stage.compute(parameters, sum), stages, stages);
    }
  }

  /** The data of a worker, a factory for its lanes, and the number of its run, or 0. */
  public record Lanes<B>(
      BatchSource<B> batches,
      Function<BatchSource<B>, Model> factory,
      long run,
      ModelTraits traits) {}

  /** Starts the worker. */
  public static <B> WorkerDriver start(
      Environment environment,
      TrainingOptions options,
      int parameters,
      Lanes<B> lanes,
      Leader master,
      int parallelism) {
    ArgumentBounds.requireAtLeast("parameters", parameters, 1);
    ArgumentBounds.requireRange("parallelism", parallelism, 1, 256);
    WorkerData<B> data = new WorkerData<>(lanes.batches, lanes.run, lanes.traits);
    WorkerDriver worker =
        new WorkerDriver(environment, options, parameters, parallelism, data, master);
    for (int number = 0; number < parallelism; number++) {
      switch (lanes.factory.apply(data)) {
        case Lane<?> lane -> worker.add(lane, parameters, number);
        case OnReplica<?> lane -> worker.add(lane);
      }
    }
    worker.loop.then(worker.channel, worker::begin);
    return worker;
  }

  private <B> void add(Lane<B> lane, int parameters, int number) {
    ShardComputer<B> computer =
        new ShardComputer<>(link.options(), parameters, lane.function(), lane.batches());
    lanes.add(new ArrayLane<>(environment, loop, link, computer, lane.stages(), number, this::end));
  }

  private <B> void add(OnReplica<B> lane) {
    lanes.add(new ReplicaLane<>(environment, loop, link, lane, session.orElseThrow(), this::end));
  }

  private void begin(PeerChannel opened, Throwable failure) {
    if (failure != null) {
      end(Optional.of(FailureInspector.cause(failure)));
      return;
    }
    TrainingRequestSender sender =
        new TrainingRequestSender(environment, loop, opened, link.options());
    link.open(environment, sender, host);
    if (session.isEmpty()) {
      WorkerReplica own = new WorkerReplica(environment, loop, link, pool);
      replica = Optional.of(own);
      host.ifPresent(master -> master.attach(own));
    }
    for (WorkerLane lane : lanes) {
      switch (lane) {
        case ArrayLane<?> arrays -> arrays.open(replica.orElseThrow());
        case ReplicaLane<?> only -> only.begin();
      }
    }
  }

  /** The environment has closed, and so has this worker. */
  private void abandon() {
    pool.close();
    finished.complete(null);
  }

  /** Completes when the job is over, or after {@link #close}. */
  public CompletableFuture<Void> finished() {
    return ReplyFuture.ofEnd(environment, finished);
  }

  /** The job is over for this worker. */
  private void end(Optional<Throwable> failure) {
    lanes.forEach(WorkerLane::stop);
    pool.close();
    // Another worker of the job may start as soon as this one has finished.
    channel.whenComplete((opened, problem) -> {
      if (opened != null && host.isEmpty()) {
        opened.close();
      }
    });
    failure.ifPresentOrElse(finished::completeExceptionally, () -> finished.complete(null));
  }

  /** Completes once a master has accepted this worker; fails if the worker ends first. */
  public CompletableFuture<Void> ready() {
    CompletableFuture<Void> welcomed = link.welcomed();
    CompletableFuture<Void> never =
        finished.thenRun(() -> {
          if (!welcomed.isDone()) {
            throw new RefusedException("the worker has ended before a master accepted it");
          }
        });
    return ReplyFuture.of(environment, CompletableFuture.anyOf(welcomed, never).thenRun(() -> {}));
  }

  /** Stops the worker, and completes once it has left the job. Thread-safe. */
  public CompletableFuture<Void> close() {
    CompletableFuture<Void> free =
        host.isEmpty()
            ? JobServiceRegistry.of(environment).leave(link.options())
            : new CompletableFuture<>();
    loop.execute(() -> {
      lanes.forEach(WorkerLane::stop);
      if (!link.options().codec().isStateful()) {
        finished.complete(null);
      }
      free.whenComplete((left, failure) -> finished.complete(null));
      channel.whenComplete((opened, failure) -> leave(opened, free));
    });
    return ReplyFuture.of(environment, free);
  }

  /** Closes {@code opened}, which is null if it could not be opened. */
  private void leave(PeerChannel opened, CompletableFuture<Void> free) {
    if (opened == null) {
      free.complete(null);
      return;
    }
    // Closes even if the master has not received the message: it detects the departure anyway.
    link.sayGoodBye()
        .whenComplete((answer, failure) -> {
          pool.close();
          if (host.isEmpty()) {
            opened.close();
          }
          free.complete(null);
        });
  }
}
