package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.ListenerRegistry;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.RunProvenance;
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

  void tell(MasterCore.Effect effect) {
    if (effect instanceof MasterCore.Stepped stepped) {
      listeners.tell(listener -> listener.onStep(stepped.stats()));
    } else if (effect instanceof MasterCore.Modelled model) {
      show(model);
    } else if (effect instanceof MasterCore.Stalled stalled) {
      log.warn(
          "training makes no progress job={} since={} reason={}",
          options.job(),
          stalled.duration(),
          stalled.reason());
      listeners.tell(listener -> listener.onStalled(stalled.duration(), stalled.reason()));
    } else if (effect instanceof MasterCore.Centralized central) {
      log.warn(
          "the master adds gradients instead of the workers job={} steps={} reason={}",
          options.job(),
          central.steps(),
          central.reason());
    } else if (effect instanceof MasterCore.BufferLimited limited) {
      log.warn(
          "workers are idle, because the master adds their gradients and has no room for all:"
              + " raise its heap or bufferBytes job={} bufferBytes={} neededBytes={}",
          options.job(),
          limited.bufferBytes(),
          limited.neededBytes());
    } else if (effect instanceof MasterCore.Joined joined) {
      log.info("worker joined job={} worker={}", options.job(), joined.worker());
      listeners.tell(listener -> listener.onJoined(joined.worker()));
    } else if (effect instanceof MasterCore.Gone gone) {
      log.info("worker left job={} worker={}", options.job(), gone.worker());
      listeners.tell(listener -> listener.onGone(gone.worker()));
    } else if (effect instanceof MasterCore.DataReplaced replaced) {
      log.warn(
          "training continues with other data job={} difference={}",
          options.job(),
          replaced.difference());
      listeners.tell(listener -> listener.onDataReplaced(replaced.difference()));
    } else if (effect instanceof MasterCore.Refused refused) {
      log.warn("worker refused job={} reason={}", options.job(), refused.reason());
      listeners.tell(listener -> listener.onRefused(refused.worker(), refused.reason()));
    } else if (effect instanceof MasterCore.Alone alone) {
      log.warn("no workers, training is waiting job={} since={}", options.job(), alone.since());
      listeners.tell(listener -> listener.onWaiting(alone.since()));
    } else if (effect instanceof MasterCore.RolledBack back) {
      log.warn(
          "steps are repeated job={} from={} to={} reason={}",
          options.job(),
          back.fromStep(),
          back.toStep(),
          back.reason());
      listeners.tell(listener -> listener.onRollback(back.fromStep(), back.toStep()));
    } else if (effect instanceof MasterCore.Saved saved) {
      listeners.tell(listener -> listener.onCheckpoint(saved.step()));
    } else if (effect instanceof MasterCore.SaveFailed failed) {
      listeners.tell(listener -> listener.onCheckpointFailed(failed.step(), failed.reason()));
    } else {
      tellOfTrouble(effect);
    }
  }

  private void tellOfTrouble(MasterCore.Effect effect) {
    if (effect instanceof MasterCore.FailedWork failed) {
      NodeId worker = failed.worker();
      log.warn(
          "shard failed job={} worker={} step={} shard={} reason={}",
          options.job(),
          worker,
          failed.step(),
          failed.shard(),
          failed.reason());
      listeners.tell(
          listener -> listener.onFailure(worker, failed.step(), failed.shard(), failed.reason()));
    } else if (effect instanceof MasterCore.Excluded excluded) {
      log.warn(
          "training continues without a worker job={} worker={} pause={} reason={}",
          options.job(),
          excluded.worker(),
          excluded.pause(),
          excluded.reason());
    } else if (effect instanceof MasterCore.Disagreement differs) {
      log.warn(
          "gradient function is not pure job={} worker={} step={} shard={}",
          options.job(),
          differs.worker(),
          differs.step(),
          differs.shard());
      listeners.tell(
          listener -> listener.onDisagreement(differs.worker(), differs.step(), differs.shard()));
    } else {
      throw new AssertionError("unhandled effect " + effect);
    }
  }

  /** Sets the source of each model's lineage, by its step. */
  void describeModelsBy(LongFunction<RunProvenance> source) {
    lineage = source;
  }
}
