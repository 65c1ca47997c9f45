package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Schedules training in lock step: all shards take the same step, and the next step begins when
 * that step has ended. A round is one attempt at a step: tasks, {@link PeerMessage.Ready}, a
 * roster, the exchange and the commit. No state changes before the commit, so a failed round is
 * repeated.
 *
 * <p>The subclasses decide what depends on the place of the state: the master's own arrays, or the
 * replica of its node.
 */
abstract sealed class LockStepScheduler extends TrainingStepScheduler
    permits ArrayScheduler, ReplicaScheduler {
  enum Phase {
    /** No work of this round has been assigned. */
    NEW,
    /** Workers compute, and send their results to the master. */
    SENDING,
    /** Workers compute, and hold their results. */
    HOLDING,
    /** All results are held, and the members exchange their sums. */
    GATHERING,
    /** The master's state is changing, by its optimizer or by the copy of a newer state. */
    CHANGING
  }

  final ShardAssignmentTable assignments;
  Phase phase = Phase.NEW;

  /** The number of the present round, which distinguishes it from abandoned rounds. */
  long round = 1;

  /** The remaining members of the last exchange. */
  final Set<NodeId> members = new TreeSet<>();

  /** The step of the last checkpoint; -1 if the first state has none. */
  long savedStep;

  /** The job is to end early. */
  boolean finishing;

  /** The cause of the last repetition of this step; empty if there was none. */
  private String repetition = "";

  /** The number of failures of each shard, by step, for the steps that may be repeated. */
  private final TreeMap<Long, int[]> failures = new TreeMap<>();

  LockStepScheduler(
      MasterSettings settings,
      TrainingState state,
      List<MasterCore.Effect> effects,
      long nowNanos) {
    super(settings, state, effects, nowNanos);
    this.assignments = new ShardAssignmentTable(options);
    this.savedStep = state.step();
  }

  /** Prepares a task for {@code worker}, and returns whether it may have one now. */
  abstract boolean admit(NodeId worker, long nowNanos);

  /** Opens a round, and returns whether the workers hold their results. */
  abstract boolean open(long nowNanos);

  /** The task for {@code work}, whose result is held for the round {@code held}, or sent if 0. */
  abstract Task task(Work work, long held);

  abstract boolean mayHold(NodeId worker, long nowNanos);

  /** The members of the exchange, now that all results are held; empty if it must wait. */
  abstract Collection<NodeId> chooseMembers(long nowNanos);

  /** Sends the roster. */
  abstract void gather(List<PeerMessage.Member> roster, long nowNanos);

  /** A member has left the running exchange. */
  abstract void loseMember(NodeId member, String reason, long nowNanos);

  /** Returns whether the state after {@code step} steps is saved without a request. */
  abstract boolean isScheduled(long step);

  /** Returns whether the master has a whole state that is not about to change. */
  abstract boolean canSave();

  /** The time of the present step that counts against its time-out. */
  abstract long workNanos(long nowNanos);

  /** The cause of the present wait, as it follows "still". */
  abstract String delay();

  @Override
  final Optional<Task> assign(NodeId worker, int lane, int available, long nowNanos) {
    if (isOver() || isBusy() || !admit(worker, nowNanos)) {
      return Optional.empty();
    }
    if (phase == Phase.NEW) {
      phase = open(nowNanos) ? Phase.HOLDING : Phase.SENDING;
    }
    assignments.limit(roomForResults());
    int fairShare = Math.ceilDiv(options.shards(), Math.max(1, available));
    return assignments
        .assign(worker, lane, term, state.step(), fairShare, nowNanos)
        .map(given -> {
          given.slow().ifPresent(tally::copyStarted);
          return task(given.work(), phase == Phase.HOLDING ? round : 0);
        });
  }

  /** The number of results that may be under way or wait for their turn. */
  long roomForResults() {
    return options.shards();
  }

  /** Returns whether the round has no work left to assign. */
  final boolean isBusy() {
    return phase == Phase.GATHERING || phase == Phase.CHANGING;
  }

  /** The first of {@code candidates} that are not suspended, at most one for each shard. */
  final List<NodeId> owners(Stream<NodeId> candidates) {
    return candidates
        .filter(worker -> suspensions.admits(worker, workers))
        .limit(options.shards())
        .toList();
  }

  @Override
  final void forgetLane(NodeId worker, int lane) {
    assignments.forgetLane(worker, lane);
  }

  @Override
  final boolean isWanted(NodeId worker, Work work) {
    return work.step() == state.step() && assignments.isWanted(worker, work);
  }

  @Override
  final boolean isKnown(Work work) {
    return isKnownIn(Phase.SENDING, work);
  }

  private boolean isKnownIn(Phase wanted, Work work) {
    return phase == wanted && work.step() == state.step() && assignments.isKnown(work);
  }

  @Override
  final boolean isDone(Work work) {
    return assignments.isDone(work.shard());
  }

  @Override
  final boolean hold(NodeId worker, PeerMessage.Ready ready, long nowNanos) {
    Work work = ready.work();
    if (!isKnownIn(Phase.HOLDING, work) || ready.round() != round || !mayHold(worker, nowNanos)) {
      return false;
    }
    Loss loss = new Loss(ready.lossSum(), ready.weight());
    boolean counts =
        counts(work, ShardResult.header(work.shard(), worker, loss, ready.crc()), nowNanos);
    gatherIfReady(nowNanos);
    return counts;
  }

  final boolean counts(Work work, ShardResult result, long nowNanos) {
    return count(assignments.deliver(work, result, nowNanos), work, result);
  }

  final boolean hasAllResults() {
    return phase == Phase.HOLDING && assignments.done() == options.shards();
  }

  final void gatherIfReady(long nowNanos) {
    Collection<NodeId> chosen = hasAllResults() ? chooseMembers(nowNanos) : List.of();
    if (!chosen.isEmpty()) {
      phase = Phase.GATHERING;
      members.clear();
      members.addAll(chosen);
      gather(members.stream().map(peers::member).toList(), nowNanos);
    }
  }

  final PeerMessage.Round roundId() {
    return new PeerMessage.Round(term, state.step(), round);
  }

  final boolean isExchanging() {
    return phase == Phase.GATHERING && !isOver();
  }

  /** Adds the held results to the statistics of the step, and the total if it {@code wasSent}. */
  final void countHeldResults(boolean wasSent) {
    assignments.inOrder(true).forEach(held -> tally.counted(held.loss(), 0));
    tally.gathered(wasSent ? (long) settings.order().entryBytes() * parameters() : 0);
  }

  /** Takes {@code worker} out of the round, and returns whether its results must be recomputed. */
  final boolean drop(NodeId worker, String reason, long nowNanos) {
    assignments.abandon(worker);
    if (isExchanging() && members.contains(worker)) {
      loseMember(worker, reason, nowNanos);
    } else if (!isOver() && phase == Phase.HOLDING && assignments.isHolder(worker)) {
      assignments.reopen(worker);
      return true;
    }
    return false;
  }

  /** Takes the step again. The exchange overwrites the held results, so none is kept. */
  void repeat(String reason, long nowNanos) {
    repetition = "; it is repeated because " + reason;
    beginRound();
  }

  final String repetition() {
    return repetition;
  }

  final String missingResults() {
    return "missing: " + assignments.culprits() + repetition;
  }

  void beginRound() {
    assignments.reopenAll();
    phase = Phase.NEW;
    round++;
  }

  /** Ends the step, which has led to {@code next}; see {@link #advance}. */
  final void commit(TrainingState next, boolean isFinal, int dropped, long nowNanos) {
    stepped(tally.stats(state.step(), dropped, 0, workers, nowNanos));
    advance(next, isFinal, nowNanos);
    show(state.step());
    if (isScheduled(state.step())) {
      save();
    }
    beginRound();
    serveWaitingCalls();
  }

  /** Saves a requested checkpoint, and ends the job if it is done. */
  final void serveWaitingCalls() {
    serveRequest();
    // With residuals, an early end has lowered the last step instead.
    if (state.step() >= lastStep || (finishing && !options.codec().isStateful())) {
      finish();
    }
  }

  /** Moves on to {@code next}; {@code isFinal} if no earlier step will be repeated. */
  final void advance(TrainingState next, boolean isFinal, long nowNanos) {
    state = next;
    repetition = "";
    if (isFinal) {
      failures.clear();
    }
    assignments.nextStep();
    tally = new StepTally(nowNanos);
  }

  @Override
  void fail(NodeId worker, Work work, String reason, long nowNanos) {
    assignments.fail(worker, work);
    survives(worker, work.shard(), reason, nowNanos);
  }

  final boolean survives(NodeId worker, int shard, String reason, long nowNanos) {
    int[] counts = failures.computeIfAbsent(state.step(), step -> new int[options.shards()]);
    return survives(
        new MasterCore.FailedWork(worker, state.step(), shard, reason), ++counts[shard], nowNanos);
  }

  @Override
  final boolean hasFailures(int shard) {
    return !failures.isEmpty();
  }

  @Override
  final void broken(MasterCore.ReduceFailed failed) {
    if (failed.number() == round) {
      abort("step " + state.step() + ": " + failed.reason());
    }
  }

  /** Reports a stalled step, or fails the job at its time-out; returns whether it continues. */
  final boolean checkDuration(long nowNanos) {
    if (workNanos(nowNanos) > options.limits().stepTimeout().toNanos()) {
      String limit = " took more than " + options.limits().stepTimeout();
      abort("step " + state.step() + limit + ", still " + delay() + timeOutAdvice());
      return false;
    }
    noticeStall(tally.beganNanos(), nowNanos, () -> "step " + state.step() + " is " + delay());
    return true;
  }

  void save() {
    savedStep = state.step();
    save(state.step());
  }

  @Override
  void serveRequest() {
    if (isCheckpointDue() && canSave()) {
      save();
    }
  }

  @Override
  void finish() {
    finishing = true;
    if (!isOver() && canSave()) {
      saveAndComplete();
    }
  }

  final void saveAndComplete() {
    if (state.step() != savedStep) {
      save();
    }
    complete(state.step());
  }
}
