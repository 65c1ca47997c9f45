package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.RunProvenance;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports a master's progress to the log and to the job's listener. Owned by the master's event
 * loop; the listener is called on another thread.
 */
final class TrainingProgressReporter {
  private static final Logger log = LoggerFactory.getLogger(TrainingProgressReporter.class);

  private static final long TIMEOUT_NANOS = 1_000_000_000;

  /** The memory of the models that wait for the listener, unless a single one is larger. */
  private static final long MAX_WAITING_BYTES = 64 << 20;

  /** The models that were queued last. The listener's call, or a newer model, empties each. */
  private final Deque<AtomicReference<TrainingModel>> models = new ArrayDeque<>();

  private boolean skipped;
  private final TrainingOptions options;
  private final Scope loop;
  private final MasterDriver.Views views;
  private final ListenerRegistry<Consumer<TrainingListener>> listeners;
  private LongFunction<RunProvenance> lineage = step -> RunProvenance.NONE;

  TrainingProgressReporter(
      Environment environment,
      Scope loop,
      TrainingOptions options,
      TrainingListener listener,
      MasterDriver.Views views) {
    this.options = options;
    this.loop = loop;
    this.views = views;
    this.listeners = ListenerRegistry.ofState(environment, "training progress");
    listeners.add(call -> call.accept(listener));
  }

  void begin(TrainingMaster master, long step) {
    listeners.tell(listener -> listener.onStart(master, step));
  }

  /**
   * Runs {@code what} on the loop once the listener has received all earlier events, or after a
   * time-out if the listener blocks.
   */
  void afterAll(Runnable what) {
    CompletableFuture<Void> heard = new CompletableFuture<>();
    EventLoop.Timer timer = loop.schedule(TIMEOUT_NANOS, () -> heard.complete(null));
    loop.then(
        heard,
        (done, failure) -> {
          timer.cancel();
          what.run();
        });
    listeners.tell(listener -> heard.complete(null));
  }

  /** Completes once the listener has received all earlier events. */
  CompletableFuture<Void> drained() {
    CompletableFuture<Void> heard = new CompletableFuture<>();
    listeners.tell(listener -> heard.complete(null));
    return heard;
  }

  private void show(MasterCore.Modelled model) {
    long room = MAX_WAITING_BYTES / ((long) Float.BYTES * model.parameters().length);
    models.removeIf(slot -> slot.get() == null);
    while (models.size() >= Math.max(1, Math.min(room, ListenerRegistry.MAX_WAITING))) {
      if (models.remove().getAndSet(null) != null && !skipped) {
        skipped = true;
        log.warn("onModel is slower than training, models are skipped job={}", options.job());
      }
    }
    AtomicReference<TrainingModel> slot =
        new AtomicReference<>(
            views.model(
                options.model(), model.steps(), model.parameters(), lineage.apply(model.steps())));
    models.add(slot);
    listeners.tell(
        listener -> Optional.ofNullable(slot.getAndSet(null)).ifPresent(listener::onModel));
  }

  void tell(MasterCore.Notice notice) {
    String job = options.job();
    switch (notice) {
      case MasterCore.Stepped(StepStats stats) ->
          listeners.tell(listener -> listener.onStep(stats));
      case MasterCore.Modelled model -> show(model);
      case MasterCore.Stalled(Duration duration, String reason) -> {
        log.warn("training makes no progress job={} since={} reason={}", job, duration, reason);
        listeners.tell(listener -> listener.onStalled(duration, reason));
      }
      case MasterCore.Centralized(String reason, int steps) ->
          log.warn(
              "the master adds gradients instead of the workers job={} steps={} reason={}",
              job,
              steps,
              reason);
      case MasterCore.BufferLimited(long bufferBytes, long neededBytes) ->
          log.warn(
              "workers are idle, because the master adds their gradients and has no room for all:"
                  + " raise its heap or bufferBytes job={} bufferBytes={} neededBytes={}",
              job,
              bufferBytes,
              neededBytes);
      case MasterCore.Joined(NodeId worker, _) -> {
        log.info("worker joined job={} worker={}", job, worker);
        listeners.tell(listener -> listener.onJoined(worker));
      }
      case MasterCore.Gone(NodeId worker) -> {
        log.info("worker left job={} worker={}", job, worker);
        listeners.tell(listener -> listener.onGone(worker));
      }
      case MasterCore.DataReplaced(String difference) -> {
        log.warn("training continues with other data job={} difference={}", job, difference);
        listeners.tell(listener -> listener.onDataReplaced(difference));
      }
      case MasterCore.Refused(NodeId worker, String reason) -> {
        log.warn("worker refused job={} reason={}", job, reason);
        listeners.tell(listener -> listener.onRefused(worker, reason));
      }
      case MasterCore.Alone(Duration since) -> {
        log.warn("no workers, training is waiting job={} since={}", job, since);
        listeners.tell(listener -> listener.onWaiting(since));
      }
      case MasterCore.RolledBack(long fromStep, long toStep, String reason) -> {
        log.warn(
            "steps are repeated job={} from={} to={} reason={}", job, fromStep, toStep, reason);
        listeners.tell(listener -> listener.onRollback(fromStep, toStep));
      }
      case MasterCore.Saved(long step) -> listeners.tell(listener -> listener.onCheckpoint(step));
      case MasterCore.SaveFailed(long step, String reason) ->
          listeners.tell(listener -> listener.onCheckpointFailed(step, reason));
      case MasterCore.FailedWork(NodeId worker, long step, int shard, String reason) -> {
        log.warn(
            "shard failed job={} worker={} step={} shard={} reason={}",
            job,
            worker,
            step,
            shard,
            reason);
        listeners.tell(listener -> listener.onFailure(worker, step, shard, reason));
      }
      case MasterCore.Excluded(NodeId worker, Duration pause, String reason) ->
          log.warn(
              "training continues without a worker job={} worker={} pause={} reason={}",
              job,
              worker,
              pause,
              reason);
      case MasterCore.Disagreement(NodeId worker, long step, int shard) -> {
        log.warn(
            "gradient function is not pure job={} worker={} step={} shard={}",
            job,
            worker,
            step,
            shard);
        listeners.tell(listener -> listener.onDisagreement(worker, step, shard));
      }
    }
  }

  /** Sets the source of each model's lineage, by its step. */
  void describeModelsBy(LongFunction<RunProvenance> source) {
    lineage = source;
  }
}
