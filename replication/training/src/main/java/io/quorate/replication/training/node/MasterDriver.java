package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.DataDescription;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.MasterSettings;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.ReplicaMessage;
import io.quorate.replication.training.core.RunProvenance;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingState;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the effects of a job's {@link MasterCore}: answers workers, reduces on its own thread,
 * saves, and notifies the listener. All state is owned by the event loop.
 */
public final class MasterDriver {
  private static final Logger log = LoggerFactory.getLogger(MasterDriver.class);
  private static final long TICK_NANOS = 5_000_000;

  /** The longest delay of the report by a last checkpoint that cannot be saved. */
  private static final long SAVE_NANOS = 5_000_000_000L;

  private static final String NOT_SAVED =
      "the master was closed before the last checkpoint was known to be saved";

  /**
   * Creates the objects that users see. Only their own package can, since their constructors are
   * not public.
   */
  public interface Views {
    TrainingMaster master(MasterDriver driver);

    /** {@code parameters} are not copied, and no longer change. */
    TrainingModel model(String name, long step, float[] parameters, RunProvenance lineage);
  }

  private final Environment environment;
  private final TrainingOptions options;
  private final AwakeClock clock;
  private final StateSaver saver;
  private final MasterSuspension suspension;
  private final TrainingMaster view;
  private final WorkerHost host;

  /** The run that workers must name. Only the workers of a job on a cluster know their run. */
  private final long runOfWorkers;

  private final TrainingProgressReporter reporter;
  private final EventLoop events;
  private final Scope loop;
  private final StepReductionDriver reductionDriver;

  /** Present in a job of replicas. */
  private final Optional<ReplicaStepDriver> replicas;

  private final CheckpointRequestHandler checkpoints;
  private final MasterPlan plan;
  private final Optional<BestCheckpointSelector> best;
  private final CompletableFuture<TrainingReport> report = new CompletableFuture<>();
  private final TreeMap<Long, Request> requests = new TreeMap<>();

  private final RefusedException closed = new RefusedException("training master was closed");

  /** Completes once the core exists and the endpoint is open. */
  private final CompletableFuture<Void> leading = new CompletableFuture<>();

  private final CompletableFuture<Void> lagging = new CompletableFuture<>();

  private long lastRequest;
  private volatile long stepsDone;
  private Optional<MasterCore.Completed> completed = Optional.empty();

  /** True if the job is over and all workers know it. */
  private boolean dismissed;

  private boolean settled;
  private boolean reported;
  private long completedNanos;

  /** True if the job was asked to end, perhaps before it has begun. */
  private boolean finishing;

  private boolean stopped;

  /** True while the effects of an input are performed. */
  private boolean performing;

  private PeerChannel channel;
  private MasterCore core;
  private EventLoop.Timer timer;

  private MasterDriver(
      Environment environment, MasterPlan plan, TrainingListener listener, Views views) {
    this.environment = environment;
    this.host = new WorkerHost(environment.self());
    this.clock = new AwakeClock(environment.clock());
    this.options = plan.options();
    this.events = environment.eventLoop("training");
    this.loop =
        new Scope(events, environment.clock(), "master of job " + options.job(), this::abandon);
    this.reporter = new TrainingProgressReporter(environment, loop, options, listener, views);
    this.saver = new StateSaver(plan, loop, reporter::tell, this::saved);
    reporter.describeModelsBy(saver::lineage);
    this.suspension =
        new MasterSuspension(saver, () -> stepIfLeading(new MasterCore.Finish(nowNanos())));
    this.runOfWorkers = plan.journal().equals(JobJournal.NONE) ? 0 : plan.run().number();
    this.view = views.master(this);
    this.reductionDriver =
        new StepReductionDriver(
            loop, environment, plan, saver, this::nowNanos, this::stepIfLeading);
    boolean showsModels = listener != TrainingListener.NONE;
    this.replicas =
        plan.session()
            .map(own ->
                new ReplicaStepDriver(
                    loop,
                    environment,
                    plan,
                    saver,
                    new ReplicaModelReader(own, showsModels, reporter::tell),
                    this::nowNanos,
                    this::stepIfLeading));
    replicas.ifPresent(own -> own.diverged().whenComplete((reason, never) -> diverged(reason)));
    this.checkpoints = new CheckpointRequestHandler(environment, loop, saver, plan.optimizer());
    this.plan = plan;
    this.best =
        plan.validation()
            .map(validation ->
                new BestCheckpointSelector(
                    loop,
                    environment.blockingExecutor("training-validate-" + options.job()),
                    plan.checkpoints().orElseThrow(),
                    plan.run(),
                    validation));
    best.ifPresent(keeper -> saver.onSaved(keeper::offer));
  }

  /** Starts to lead a job, from the newest checkpoint if there is one. */
  public static TrainingMaster start(
      Environment environment, MasterPlan plan, TrainingListener listener, Views views) {
    TrainingState fresh = TrainingState.outline(plan.options(), plan.optimizer(), plan.initial());
    MasterDriver driver = new MasterDriver(environment, plan, listener, views);

    driver.loop.then(
        driver.saver.newest(fresh, plan.acceptsOtherSettings()),
        (state, failure) -> driver.load(state, failure));
    return driver.view;
  }

  private void load(TrainingState state, Throwable failure) {
    if (replicas.isEmpty() || stopped || failure != null) {
      begin(state, Optional.empty(), failure);
      return;
    }
    loop.then(
        replicas.get().load(state),
        (start, problem) ->
            begin(
                problem == null ? state.at(start.stamp().step()) : state,
                Optional.ofNullable(start),
                problem));
  }

  WorkerHost host() {
    return host;
  }

  /** Completes if another node should lead, because the job waits for this node's replica. */
  CompletableFuture<Void> lagging() {
    return lagging;
  }

  TrainingMaster view() {
    return view;
  }

  /**
   * The steps up to the last one that this master has completed; 0 before its first. Thread-safe.
   */
  long stepsDone() {
    return stepsDone;
  }

  /**
   * Saves the newest state and takes no further step. Thread-safe.
   *
   * @return whether the job is ending anyway, so that its report follows
   */
  CompletableFuture<Boolean> suspend() {
    return loop.call(() -> {
      if (channel == null) {
        return CompletableFuture.completedFuture(false);
      }
      if (finishing || completed.isPresent() || report.isDone()) {
        return ended().thenApply(over -> true);
      }
      // Finishing between two anchors would round the residuals, and so change the bits.
      MasterCore.Input stop =
          options.codec().isStateful()
              ? new MasterCore.Checkpoint(1)
              : new MasterCore.Finish(nowNanos());
      return suspension.begin(() -> step(stop)).thenApply(saved -> false);
    });
  }

  /** Completes or fails with the job. */
  public CompletableFuture<TrainingReport> report() {
    return ReplyFuture.of(environment, report);
  }

  /** Completes once the job has ended and the listener has received all events. */
  public CompletableFuture<Void> listenerDone() {
    return ReplyFuture.of(environment, ended().thenCompose(over -> reporter.drained()));
  }

  /** Completes with the best checkpoint once the job and its validations have ended. */
  public CompletableFuture<Optional<CheckpointInfo>> best() {
    BestCheckpointSelector keeper =
        best.orElseThrow(
            () -> new IllegalStateException("no validation is set: call MasterBuilder.keepBest"));
    return ReplyFuture.of(environment, ended().thenCompose(over -> keeper.best()));
  }

  private CompletableFuture<Void> ended() {
    CompletableFuture<Void> ended = new CompletableFuture<>();
    loop.then(report, (result, failure) -> ended.complete(null));
    return ended;
  }

  /** The calls that take effect with a checkpoint. */
  public CheckpointRequestHandler checkpoints() {
    return checkpoints;
  }

  /** Ends the job early. Thread-safe. */
  public void finish() {
    loop.execute(() -> {
      finishing = true;
      saver.finishEarly();
      if (core != null && channel != null) {
        step(new MasterCore.Finish(nowNanos()));
      }
    });
  }

  /** Completes once the state is loaded and workers can join. */
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment, CompletableFuture.anyOf(leading, report).thenRun(() -> {}));
  }

  /** Completes with the job or after {@link #close}, and fails if an error has ended the job. */
  public CompletableFuture<Void> outcome() {
    return ReplyFuture.ofEnd(
        environment,
        report.handle((result, failure) -> {
          if (failure != null && !closed.equals(failure)) {
            throw new CompletionException(failure);
          }
          return null;
        }));
  }

  /** Stops leading the job, and completes once its service is free. Thread-safe. */
  public CompletableFuture<Void> close() {
    CompletableFuture<Void> free = JobServiceRegistry.of(environment).leave(options);
    loop.execute(() -> {
      stop(closed);
      free.complete(null);
    });
    return ReplyFuture.of(environment, free);
  }

  /** The environment has closed, and so has this master. */
  private void abandon() {
    report.completeExceptionally(closed);
  }

  private void begin(
      TrainingState state, Optional<MasterSettings.Replicas> start, Throwable failure) {
    if (stopped) {
      return;
    }
    if (failure != null) {
      stop(FailureInspector.cause(failure));
      return;
    }
    long first = state.step();
    log.info("training started job={} term={} step={}", options.job(), plan.term(), first);
    MasterSettings settings =
        new MasterSettings(
            plan.term(),
            options,
            plan.run().steps(),
            plan.modelEvery() == 0 ? Long.MAX_VALUE : plan.modelEvery(),
            saver.saves(),
            plan.bufferBytes(),
            plan.amongWorkers(),
            saver.order(),
            start);
    core = new MasterCore(settings, state, nowNanos());
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            asked(request);
          }

          @Override
          public void onDisconnected(NodeId peer) {
            host.disconnected(peer);
            stepIfLeading(new MasterCore.Disconnected(peer, nowNanos()));
          }
        };
    CompletableFuture<PeerChannel> opening;
    try {
      opening = JobServiceRegistry.of(environment).open(options, events, handler);
    } catch (IllegalStateException e) {
      // This node has another master or worker of this job.
      stop(e);
      return;
    }
    opening.whenComplete((opened, problem) -> lead(first, opened, problem));
  }

  private void lead(long step, PeerChannel opened, Throwable problem) {
    if (problem != null) {
      stop(FailureInspector.cause(problem));
      return;
    }
    if (stopped) {
      opened.close();
      return;
    }
    channel = opened;
    TrainingRequestSender sender = new TrainingRequestSender(environment, loop, opened, options);
    reductionDriver.open(sender, saver.order(), host);
    replicas.ifPresent(own -> own.open(sender));
    reporter.begin(view, step);
    best.ifPresent(keeper -> keeper.resume(saver.unfinishedSince()));
    step(new MasterCore.Numbered(runOfWorkers));
    saver.keptData().map(MasterCore.Resumed::new).ifPresent(this::step);
    checkpoints.open(this::step);
    leading.complete(null);
    host.open(opened, core);
    if (finishing) {
      step(new MasterCore.Finish(nowNanos()));
    }
    tick();
  }

  private void tick() {
    step(new MasterCore.Tick(nowNanos()));
    if (channel != null) {
      replicas.ifPresent(ReplicaStepDriver::tick);
      // A successor would not know that the job was asked to end.
      if (!finishing && replicas.filter(ReplicaStepDriver::lags).isPresent()) {
        lagging.complete(null);
      }
      timer = loop.schedule(TICK_NANOS, this::tick);
    }
  }

  private void asked(Request request) {
    TrainingMessage message;
    try {
      message = TrainingMessage.decode(request.payload());
      if (message instanceof PeerMessage.Offer offer) {
        // A malformed address must not reach a roster.
        Address.parse(offer.address());
      } else if (message instanceof ReplicaMessage.StateOffer offer) {
        Address.parse(offer.address());
      }
    } catch (MalformedException | IllegalArgumentException e) {
      request.refuse(e.getMessage());
      return;
    }
    if (plan.session().isPresent() && ReplicaSession.serves(message)) {
      plan.session().get().serve(request, message);
      return;
    }
    if (message instanceof PeerMessage.OfRound && host.worker().isPresent()) {
      host.worker().get().serve(request, message);
      return;
    }
    host.heard(request.from());
    Optional<String> misfit =
        message instanceof TrainingMessage.Join join
                && DataDescription.isOfRun(join.description(), runOfWorkers)
            ? saver.refusal(join.description())
            : Optional.empty();
    if (misfit.isPresent()) {
      String reason = "worker " + request.from() + " " + misfit.get();
      log.warn("worker rejected job={} reason={}", options.job(), reason);
      request.respond(new TrainingMessage.Rejected(reason).encode());
      return;
    }
    long id = ++lastRequest;
    requests.put(id, request);
    step(new MasterCore.Asked(id, request.from(), message, nowNanos()));
    if (message instanceof TrainingMessage.Part && !request.from().equals(environment.self())) {
      // The contents have been copied. This node's own worker recycles the array itself.
      channel.recycle(request.payload());
    }
  }

  private void step(MasterCore.Input input) {
    performing = true;
    try {
      core.step(input).forEach(this::perform);
      suspension.check();
    } catch (RuntimeException | Error e) {
      // A bug in this class or its core: the job's workers look for another master.
      log.error("training master stopped job={}", options.job(), e);
      stop(new TrainingException("the master failed: " + FailureInspector.text(e), e));
    } finally {
      performing = false;
    }
  }

  private void perform(MasterCore.Effect effect) {
    if (replicas.isPresent() && replicas.get().perform(effect)) {
      return;
    }
    switch (effect) {
      case MasterCore.Answer(long id, TrainingMessage message) ->
          requests.remove(id).respond(message.encode());
      case MasterCore.AnswerFloats answer ->
          requests
              .remove(answer.id())
              .respondAndRecycle(
                  TrainingMessage.Floats.encode(
                      answer.vector(),
                      answer.from(),
                      answer.count(),
                      answer.order(),
                      channel::array));
      case MasterCore.Refuse(long id, String reason) -> requests.remove(id).refuse(reason);
      case MasterCore.Requested(long step) -> checkpoints.served(step);
      case MasterCore.Save save -> saver.save(save);
      case MasterCore.Completed completed -> complete(completed);
      case MasterCore.Aborted(String reason) -> {
        stepOnLoop(new MasterCore.Settled(nowNanos()));
        fail(reason);
      }
      case MasterCore.Dismissed() -> {
        dismissed = true;
        reportIfDone();
      }
      case MasterCore.Reduction reduction -> reductionDriver.perform(reduction);
      case MasterCore.Joined joined -> {
        saver.trainsWith(joined.data());
        host.joined(joined.worker());
        reporter.tell(joined);
      }
      case MasterCore.Gone gone -> {
        host.gone(gone.worker());
        reporter.tell(gone);
      }
      case MasterCore.Stepped stepped -> {
        stepsDone = stepped.stats().step() + 1;
        reporter.tell(stepped);
      }
      case MasterCore.Notice notice -> reporter.tell(notice);
      case MasterCore.GatherReplicas _, MasterCore.CommitRound _, MasterCore.CopyState _ ->
          throw new AssertionError("only a job of replicas has the effect " + effect);
    }
    suspension.observe(effect);
  }

  private void diverged(String reason) {
    if (!stopped) {
      fail(reason);
    }
  }

  private void fail(String reason) {
    log.error("training failed job={} reason={}", options.job(), reason);
    refuseRequests();
    reporter.afterAll(() -> report.completeExceptionally(new TrainingException(reason)));
  }

  private void refuseRequests() {
    reductionDriver.close();
    checkpoints.close("job " + options.job() + " has ended");
  }

  private void stepOnLoop(MasterCore.Input input) {
    loop.execute(() -> stepIfLeading(input));
  }

  private void stepIfLeading(MasterCore.Input input) {
    if (performing) {
      // The effects of the last input come first.
      stepOnLoop(input);
    } else if (channel != null && loop.inLoop()) {
      step(input);
    }
  }

  private void saved() {
    replicas.ifPresent(ReplicaStepDriver::saved);
    reductionDriver.resume();
    reportIfDone();
  }

  private void complete(MasterCore.Completed last) {
    if (suspension.hasBegun()) {
      log.info("training suspended job={} steps={}", options.job(), last.steps());
      return;
    }
    log.info("training finished job={} steps={}", options.job(), last.steps());
    if (saver.looksUnfinished()) {
      // The job has ended early, at a step that was saved already.
      perform(new MasterCore.Save(last.steps(), last.state()));
    }
    completed = Optional.of(last);
    replicas.ifPresent(own -> own.complete(last.steps()));
    refuseRequests();
    completedNanos = nowNanos();
    // Runs after the remaining effects, which may start a save.
    loop.execute(this::reportIfDone);
  }

  private void reportIfDone() {
    if (completed.isEmpty() || saver.isBusy()) {
      return;
    }
    Optional<String> unsaved = saver.failure();
    if (unsaved.isPresent() && saver.loss().isEmpty()) {
      // The workers stay: some may hold rows of the state, or a new master may need them.
      saver.repeat();
      if (nowNanos() - completedNanos > SAVE_NANOS) {
        report(unsaved);
      }
      return;
    }
    if (!settled) {
      settled = true;
      stepOnLoop(new MasterCore.Settled(nowNanos()));
    }
    if (!dismissed) {
      return;
    }
    report(unsaved);
  }

  private void report(Optional<String> unsaved) {
    if (reported) {
      return;
    }
    reported = true;
    if (saver.loss().isPresent()) {
      // A part of the state is lost, such as rows of a table: the model is incomplete.
      TrainingException loss = saver.loss().get();
      reporter.afterAll(() -> report.completeExceptionally(loss));
      return;
    }
    loop.then(
        replicas
            .map(own -> own.report(unsaved))
            .orElseGet(() -> reductionDriver.report(completed.get(), unsaved)),
        (result, failure) ->
            reporter.afterAll(() -> FutureCombinators.settle(report, result, failure)));
  }

  private void stop(Throwable reason) {
    stopped = true;
    saver.close();
    reductionDriver.close();
    loop.close();
    if (completed.isPresent() && !reported) {
      // The job is done: its model must not be lost with the last checkpoint.
      report(saver.failure().or(() -> saver.isBusy() ? Optional.of(NOT_SAVED) : Optional.empty()));
    } else if (!reported) {
      report.completeExceptionally(reason);
    }
    if (timer != null) {
      timer.cancel();
    }
    if (channel != null) {
      channel.close();
      channel = null;
    }
    requests.values().forEach(request -> request.refuse("training master has stopped"));
    requests.clear();
  }

  private long nowNanos() {
    return clock.nanos();
  }

  /** The options of the job. */
  public TrainingOptions options() {
    return options;
  }
}
