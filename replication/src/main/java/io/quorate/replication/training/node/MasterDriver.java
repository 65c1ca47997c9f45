package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.StepReducer;
import io.quorate.replication.training.core.TrainingMessage;
import io.quorate.replication.training.core.TrainingState;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the effects of a job's {@link MasterCore}: answers workers, reduces on its own thread,
 * saves, and notifies the listener. All state is owned by the event loop.
 */
public final class MasterDriver {
  private static final Logger log =
      LoggerFactory.getLogger("io.quorate.replication.training.TrainingMaster");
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
    TrainingModel model(String name, long step, float[] parameters);
  }

  private final Environment environment;
  private final TrainingOptions options;
  private final AwakeClock clock;
  private final StateSaver saver;
  private final Announcer announcer;
  private final EventLoop loop;
  private final Executor reducer;
  private final StepReducer step;
  private final CompletableFuture<TrainingReport> report = new CompletableFuture<>();
  private final TreeMap<Long, Request> requests = new TreeMap<>();
  private final int parameters;
  private final int modelEvery;
  private long lastRequest;
  private Optional<MasterCore.Completed> completed = Optional.empty();

  /** True if the job is over and all workers know it. */
  private boolean dismissed;

  private boolean settled;
  private boolean reported;
  private long completedNanos;

  /** True if the job was asked to end, perhaps before it has begun. */
  private boolean finishing;

  private boolean stopped;
  private Endpoint endpoint;
  private MasterCore core;
  private EventLoop.Timer timer;

  private MasterDriver(
      Environment environment, MasterPlan plan, TrainingListener listener, Views views) {
    this.environment = environment;
    this.clock = new AwakeClock(environment.clock());
    this.options = plan.options();
    this.parameters = plan.initial().length;
    this.modelEvery = plan.modelEvery();
    this.loop = environment.eventLoop("training");
    // A separate thread for each job: its optimizer may block without delaying other jobs.
    this.reducer = environment.blockingExecutor("training-reduce-" + options.job());
    this.announcer = new Announcer(environment, loop, options, listener, views);
    this.saver =
        new StateSaver(
            plan.checkpoints(),
            options,
            plan.optimizer(),
            loop,
            announcer::tell,
            this::reportIfDone);
    this.step = new StepReducer(options.codec(), plan.optimizer());
  }

  /** Starts to lead a job, from the newest checkpoint if there is one. */
  public static TrainingMaster start(
      Environment environment, MasterPlan plan, TrainingListener listener, Views views) {
    TrainingState fresh = TrainingState.initial(plan.options(), plan.optimizer(), plan.initial());
    MasterDriver driver = new MasterDriver(environment, plan, listener, views);
    TrainingMaster master = views.master(driver);
    long term = plan.term();
    long steps = plan.steps();
    driver
        .saver
        .newest(fresh, plan.acceptsOtherSettings())
        .whenComplete(
            (state, failure) ->
                driver.loop.execute(() -> driver.begin(master, state, failure, term, steps)));
    return master;
  }

  /** Completes or fails with the job. */
  public CompletableFuture<TrainingReport> report() {
    return Reply.of(environment, report);
  }

  /** Ends the job early. Thread-safe. */
  public void finish() {
    run(
        () -> {
          finishing = true;
          if (core != null && endpoint != null) {
            step(new MasterCore.Finish(nowNanos()));
          }
        });
  }

  /** Stops leading the job. Thread-safe. */
  public void close() {
    CompletableFuture<Void> free = JobServices.of(environment).leave(options);
    run(
        () -> {
          stop(new RefusedException("training master was closed"));
          free.complete(null);
        });
  }

  private void run(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException e) {
      // The environment has closed, and so has this master.
      report.completeExceptionally(new RefusedException("training master was closed"));
    }
  }

  private void begin(
      TrainingMaster master, TrainingState state, Throwable failure, long term, long steps) {
    if (stopped) {
      return;
    }
    if (failure != null) {
      stop(Failures.cause(failure));
      return;
    }
    log.info("training started job={} term={} step={}", options.job(), term, state.step());
    core = new MasterCore(term, options, state, steps, modelEvery, saver.isNeeded(), nowNanos());
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            asked(request);
          }
        };
    CompletableFuture<Endpoint> opening;
    try {
      opening = JobServices.of(environment).open(options, loop, handler);
    } catch (IllegalStateException e) {
      // This node has another master or worker of this job.
      stop(e);
      return;
    }
    opening.whenComplete((opened, problem) -> lead(master, state.step(), opened, problem));
  }

  private void lead(TrainingMaster master, long step, Endpoint opened, Throwable problem) {
    if (problem != null) {
      stop(Failures.cause(problem));
      return;
    }
    if (stopped) {
      opened.close();
      return;
    }
    endpoint = opened;
    announcer.begin(master, step);
    if (finishing) {
      step(new MasterCore.Finish(nowNanos()));
    }
    tick();
  }

  private void tick() {
    step(new MasterCore.Tick(nowNanos()));
    if (endpoint != null) {
      timer = loop.schedule(TICK_NANOS, this::tick);
    }
  }

  private void asked(Request request) {
    TrainingMessage message;
    try {
      message = TrainingMessage.decode(request.payload());
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    long id = ++lastRequest;
    requests.put(id, request);
    step(new MasterCore.Asked(id, request.from(), message, nowNanos()));
    if (message instanceof TrainingMessage.Part) {
      // The request was answered and its contents have been copied.
      endpoint.recycle(request.payload());
    }
  }

  private void step(MasterCore.Input input) {
    try {
      core.step(input).forEach(this::perform);
    } catch (RuntimeException | Error e) {
      // A bug in this class or its core: the job's workers look for another master.
      log.error("training master stopped job={}", options.job(), e);
      stop(new TrainingException("the master failed: " + Failures.text(e), e));
    }
  }

  private void perform(MasterCore.Effect effect) {
    if (effect instanceof MasterCore.Answer answer) {
      requests.remove(answer.id()).respond(answer.message().encode());
    } else if (effect instanceof MasterCore.AnswerFloats answer) {
      requests
          .remove(answer.id())
          .respondAndRecycle(
              TrainingMessage.Floats.encode(
                  answer.vector(), answer.from(), answer.count(), endpoint::array));
    } else if (effect instanceof MasterCore.Refuse refuse) {
      requests.remove(refuse.id()).refuse(refuse.reason());
    } else if (effect instanceof MasterCore.Accumulate accumulate) {
      reduce(accumulate.number(), () -> add(accumulate));
    } else if (effect instanceof MasterCore.Reduce reduce) {
      reduce(reduce.number(), () -> finish(reduce));
    } else if (effect instanceof MasterCore.ApplyEach each) {
      reduce(each.number(), () -> applyEach(each));
    } else if (effect instanceof MasterCore.Save save) {
      saver.save(save);
    } else if (effect instanceof MasterCore.Completed completed) {
      complete(completed);
    } else if (effect instanceof MasterCore.Aborted aborted) {
      log.error("training failed job={} reason={}", options.job(), aborted.reason());
      stepOnLoop(new MasterCore.Settled(nowNanos()));
      announcer.afterAll(
          () -> report.completeExceptionally(new TrainingException(aborted.reason())));
    } else if (effect instanceof MasterCore.Dismissed) {
      dismissed = true;
      reportIfDone();
    } else {
      if (effect instanceof MasterCore.Joined joined) {
        saver.trainsWith(joined.data());
      }
      announcer.tell(effect);
    }
  }

  private List<MasterCore.Input> add(MasterCore.Accumulate accumulate) {
    step.add(accumulate.number(), parameters, accumulate.result());
    return List.of(new MasterCore.UsedUp(List.of(accumulate.result())));
  }

  private List<MasterCore.Input> finish(MasterCore.Reduce reduce) {
    if (step.isSpoiled(reduce.number())) {
      return List.of();
    }
    TrainingState next =
        step.finish(reduce.number(), reduce.state(), reduce.weight(), reduce.spare());
    return List.of(new MasterCore.Reduced(reduce.number(), next, nowNanos()));
  }

  private List<MasterCore.Input> applyEach(MasterCore.ApplyEach each) {
    TrainingState next = step.applyEach(each.state(), each.results());
    return List.of(
        new MasterCore.Reduced(each.number(), next, nowNanos()),
        new MasterCore.UsedUp(each.results()));
  }

  /** Runs a part of a reduction on its thread, and passes the outcome to the core. */
  private void reduce(long number, Supplier<List<MasterCore.Input>> part) {
    reducer.execute(
        () -> {
          List<MasterCore.Input> outcome;
          try {
            outcome = part.get();
          } catch (StepReducer.BadResultException e) {
            outcome =
                List.of(new MasterCore.Spoiled(number, e.result(), e.getMessage(), nowNanos()));
          } catch (RuntimeException | Error e) {
            // The user's optimizer or codec has failed: the error must reach the core.
            outcome = List.of(new MasterCore.ReduceFailed(number, Failures.text(e)));
          }
          outcome.forEach(this::stepOnLoop);
        });
  }

  private void stepOnLoop(MasterCore.Input input) {
    loop.execute(
        () -> {
          if (endpoint != null) {
            step(input);
          }
        });
  }

  private void complete(MasterCore.Completed last) {
    log.info("training finished job={} steps={}", options.job(), last.steps());
    completed = Optional.of(last);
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
      announcer.afterAll(() -> report.completeExceptionally(loss));
      return;
    }
    MasterCore.Completed last = completed.get();
    TrainingState state = last.state();
    announcer.afterAll(
        () ->
            report.complete(
                new TrainingReport(
                    last.steps(), state.parameters().clone(), state.digest(), unsaved)));
  }

  private void stop(Throwable reason) {
    stopped = true;
    saver.close();
    if (completed.isPresent() && !reported) {
      // The job is done: its model must not be lost with the last checkpoint.
      report(saver.failure().or(() -> saver.isBusy() ? Optional.of(NOT_SAVED) : Optional.empty()));
    } else if (!reported) {
      report.completeExceptionally(reason);
    }
    if (timer != null) {
      timer.cancel();
    }
    if (endpoint != null) {
      endpoint.close();
      endpoint = null;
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
