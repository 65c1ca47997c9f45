package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Schedules the steps of a job under its {@link SyncPolicy}: assigns work, and decides how results
 * change the state. A part of {@link MasterCore}, which tracks the workers. Pure.
 */
abstract sealed class TrainingStepScheduler permits LockStepScheduler, FreeRun {
  /** The time without a completed step after which the job reports the cause. */
  private static final long STALL_NANOS = 60_000_000_000L;

  final MasterSettings settings;
  final long term;
  final TrainingOptions options;

  /** The total number of steps after which the job ends; lowered to end the job early. */
  long lastStep;

  /** Effects that are to be carried out; the owner empties the list. */
  final List<MasterCore.Effect> effects;

  final WorkerSuspensionPolicy suspensions;

  TrainingState state;

  /** The statistics of the present step. */
  StepTally tally;

  /** True if the listener may still read the parameters of {@link #state}. */
  boolean shown;

  final AllReduceMembership peers = new AllReduceMembership();

  /** The workers that take part, and their lanes; at least 0. */
  int workers;

  int lanes;

  /** True if a checkpoint was requested; the rate is then multiplied by {@link #factor}. */
  boolean requested;

  private double factor = 1;

  /** The duration of the last step, and the time of the last notice about a stall. */
  private long stepNanos;

  private long noticeNanos;

  private boolean over;

  /** The last work that has failed more than once; null if there is none. */
  private MasterCore.FailedWork repeated;

  TrainingStepScheduler(
      MasterSettings settings,
      TrainingState state,
      List<MasterCore.Effect> effects,
      long nowNanos) {
    this.settings = settings;
    this.term = settings.term();
    this.options = settings.options();
    this.state = state;
    this.lastStep = settings.lastStep();
    this.noticeNanos = nowNanos;
    this.effects = effects;
    this.suspensions = new WorkerSuspensionPolicy(options.limits().stepTimeout());
    this.tally = new StepTally(nowNanos);
  }

  /** Returns whether the job has completed or failed. */
  final boolean isOver() {
    return over;
  }

  /** Completes the job after {@code steps} steps. */
  final void complete(long steps) {
    over = true;
    effects.add(new MasterCore.Completed(steps, state));
  }

  /** Fails the job, unless it has already ended. */
  final void abort(String reason) {
    if (!over) {
      over = true;
      effects.add(new MasterCore.Aborted(reason));
    }
  }

  /** Handles work that has now failed {@code times} times; returns false if that ends the job. */
  final boolean survives(MasterCore.FailedWork failed, int times, long nowNanos) {
    effects.add(failed);
    if (times >= options.limits().maxFailures()) {
      abort(describe(failed));
      return false;
    }
    if (times > 1) {
      repeated = failed;
    }
    suspensions.failed(failed.worker(), failed.shard(), times, nowNanos);
    return true;
  }

  private static String describe(MasterCore.FailedWork failed) {
    return "step "
        + failed.step()
        + ", shard "
        + failed.shard()
        + " of worker "
        + failed.worker()
        + ": "
        + failed.reason();
  }

  /** The end of the message about a time-out: the failure that is being repeated, and advice. */
  final String timeOutAdvice() {
    String cause =
        repeated != null && hasFailures(repeated.shard())
            ? ". The same work keeps failing, last in " + describe(repeated)
            : "";
    return cause + ". If gradients take that long, raise stepTimeout in TrainingOptions.Limits";
  }

  /** The number of parameters. */
  int parameters() {
    return state.parameters().length;
  }

  /** Records that {@code bytes} of vectors were sent. */
  final void sent(int bytes) {
    tally.sent(bytes);
  }

  /** Begins to wait for work: there are no workers, or the first one has come. */
  void begin(long nowNanos) {
    tally.restart(nowNanos);
  }

  /**
   * Ends the job early: at once with the present state, or as soon as a complete state can be
   * saved.
   */
  abstract void finish();

  /** Shows the state to the listener, if it is due after {@code steps} steps. */
  final void show(long steps) {
    shown = steps % settings.modelEvery() == 0 || steps >= lastStep;
    if (shown) {
      effects.add(new MasterCore.Modelled(steps, state.parameters()));
    }
  }

  /** Announces the end of a step. */
  final void stepped(StepStats stats) {
    stepNanos = stats.durationNanos();
    effects.add(new MasterCore.Stepped(stats));
  }

  /** Reports each minute that the job has been waiting for much longer than the last step took. */
  final void noticeStall(long sinceNanos, long nowNanos, Supplier<String> reason) {
    long waitedNanos = nowNanos - sinceNanos;
    if (waitedNanos > STALL_NANOS + 3 * stepNanos && nowNanos - noticeNanos > STALL_NANOS) {
      noticeNanos = nowNanos;
      effects.add(new MasterCore.Stalled(Duration.ofNanos(waitedNanos), reason.get()));
    }
  }

  /** Requests a checkpoint, from which on the rate is multiplied by {@code by}. */
  final void request(double by) {
    requested = true;
    factor *= by;
    serveRequest();
  }

  /** Saves the requested checkpoint, if there is one and the state allows it now. */
  abstract void serveRequest();

  /** Returns whether a checkpoint was requested that need not wait for the schedule. */
  final boolean isCheckpointDue() {
    return requested && !over && settings.saves() != MasterSettings.Saves.ON_SCHEDULE;
  }

  /** Saves the state after {@code steps} steps, with the requested changes. */
  final void save(long steps) {
    if (requested) {
      state = state.scaled(factor);
      requested = false;
      factor = 1;
      effects.add(new MasterCore.Requested(steps));
    }
    effects.add(new MasterCore.Save(steps, state));
  }

  /** Adds a result to the statistics of the step, and returns whether it counts. */
  final boolean count(ShardAssignmentTable.Verdict verdict, Work work, ShardResult result) {
    if (verdict == ShardAssignmentTable.Verdict.COUNTS) {
      tally.arrived(result);
      return true;
    }
    tally.copyWasted();
    if (verdict == ShardAssignmentTable.Verdict.DISAGREES) {
      effects.add(new MasterCore.Disagreement(result.worker(), work.step(), work.shard()));
    }
    return false;
  }

  /** Records a result that stays at {@code worker}; returns whether it counts. */
  boolean hold(NodeId worker, PeerMessage.Ready ready, long nowNanos) {
    return false;
  }

  /** Returns whether another result of {@code work} has arrived already. */
  abstract boolean isDone(Work work);

  /** The connection to {@code worker} has closed: others take its work, if that costs no step. */
  abstract void disconnect(NodeId worker, long nowNanos);

  /** Assigns work to {@code worker}, one of {@code workers}, and marks the work as in progress. */
  abstract Optional<Task> assign(NodeId worker, int lane, int workers, long nowNanos);

  /** Drops the lane's work: a worker that polls for a lane is no longer computing on that lane. */
  abstract void forgetLane(NodeId worker, int lane);

  /** Returns whether {@code work} is under way at {@code worker} and its result would count. */
  abstract boolean isWanted(NodeId worker, Work work);

  /** Returns whether a result of {@code work} can be judged, if only as a copy. */
  abstract boolean isKnown(Work work);

  /** A vector that work under way needs; see {@link TrainingState#vector}. */
  abstract Optional<float[]> vector(long version, int vector);

  /** Handles a complete result of {@code work}, which {@linkplain #isKnown is known}. */
  abstract void deliver(Work work, ShardResult result, long nowNanos);

  /** {@code worker} could not do {@code work}. */
  abstract void fail(NodeId worker, Work work, String reason, long nowNanos);

  /** Returns whether failures of {@code shard} still count against the job. */
  abstract boolean hasFailures(int shard);

  /** {@code worker} is gone. */
  abstract void lose(NodeId worker, long nowNanos);

  /** A reduction is done, while {@code workers} take part. */
  abstract void reduced(MasterCore.Reduced reduced, int workers);

  abstract void spoiled(MasterCore.Spoiled spoiled);

  abstract void broken(MasterCore.ReduceFailed failed);

  /** Time has passed, while {@code workers} take part. */
  abstract void tick(long nowNanos, int workers);
}
