package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Schedules training in lock step: full sync, backup workers and local steps. All shards take the
 * same step, and the next step begins when that step has ended.
 *
 * <p>The gradients of a step are added in the order of their shards, in one of two places. On the
 * master, each result goes to the reducer as soon as the results of all earlier shards have
 * arrived. Among the workers, the results stay where they were computed, and the master gathers
 * their sum once all are ready. If the reduction among the workers fails or is too slow, the master
 * recalls the held results and adds them itself. It does so if a holder leaves or exceeds its
 * memory budget, if a second holder is lost in one step, or if the rest of the sum would take
 * longer than the transfer of all results. A recall assigns the shard to its holder again.
 */
final class LockStepScheduler extends TrainingStepScheduler {
  /** The first steps may begin before enough workers have joined for an all-reduce. */
  private static final int STEPS_BEFORE_WARNING = 3;

  /** Results of this size in all may always wait, however few lanes there are. */
  private static final long MIN_WAITING_BYTES = 64 << 20;

  private static final String SLOW =
      "the sum is slower than the results would be; check the links between workers, and for"
          + " workers that pause";

  private enum Phase {
    /** No work of this step has been assigned. */
    NEW,
    /** Workers compute, and send their results. */
    SENDING,
    /** Workers compute, and hold their results. */
    HOLDING,
    /** All results are held, and their sum is on its way. */
    GATHERING,
    /** The optimizer may be changing the arrays of the state. */
    REDUCING
  }

  private final ShardAssignmentTable assignments;
  private final boolean stateful;

  /** Present if the codec is stateful. */
  private final Optional<ResidualAnchorTracker> anchors;

  private Phase phase = Phase.NEW;
  private long savedStep;

  /** The number of the present reduction, which distinguishes it from cancelled reductions. */
  private long reduction;

  /** The results that the reducer has not returned yet. */
  private int accumulating;

  private int dropped;

  /** The consecutive steps in which lanes were idle because the master had no room. */
  private long limitedSteps;

  /** True if a worker was lost with held results of this step. */
  private boolean lostHolder;

  /** The job is to end early. */
  private boolean finishing;

  /** The cause of the last repetition of this step; empty if there was none. */
  private String repetition = "";

  /**
   * The number of failures of each shard, by step: since the anchor, if training can go back to it.
   */
  private final TreeMap<Long, int[]> failures = new TreeMap<>();

  LockStepScheduler(
      MasterSettings settings,
      TrainingState state,
      List<MasterCore.Effect> effects,
      long nowNanos) {
    super(settings, state, effects, nowNanos);
    this.stateful = options.codec().isStateful();
    this.anchors = stateful ? Optional.of(new ResidualAnchorTracker(state)) : Optional.empty();
    this.savedStep = state.step();
    this.assignments = new ShardAssignmentTable(options);
    endIfDone();
  }

  @Override
  Optional<Task> assign(NodeId worker, int lane, int available, long nowNanos) {
    if (phase == Phase.GATHERING || phase == Phase.REDUCING || isOver()) {
      return Optional.empty();
    }
    if (phase == Phase.NEW) {
      boolean holds =
          choice.begin(workers, lanes, isMasterFull()) && peers.suffice() && peers.areAll(workers);
      phase = holds ? Phase.HOLDING : Phase.SENDING;
      limitedSteps = !holds && isMasterFull() ? limitedSteps + 1 : 0;
      if (limitedSteps == STEPS_BEFORE_WARNING) {
        effects.add(new MasterCore.BufferLimited(settings.bufferBytes(), bytesForAllLanes()));
      }
    }
    boolean exact = isResidualExact();
    if ((phase == Phase.HOLDING || exact) && !peers.contains(worker)) {
      return Optional.empty();
    }
    int fairShare = (options.shards() + available - 1) / Math.max(1, available);
    assignments.limit(roomForResults());
    boolean checkpoint = stateful && isAnchor(state.step() + 1);
    return assignments
        .assign(worker, lane, term, state.step(), fairShare, nowNanos)
        .map(
            given -> {
              given.slow().ifPresent(tally::copyStarted);
              choice.times().assigned(new Place(worker, lane), nowNanos);
              int roster = phase == Phase.HOLDING ? peers.roster().number() : 0;
              return new Task(given.work(), state.step(), checkpoint, exact, roster);
            });
  }

  /** Returns whether some lanes would be idle if the master added the results. */
  private boolean isMasterFull() {
    long leastBytes = (long) Float.BYTES * parameters();
    return limitsResults() && Math.max(leastBytes, settings.bufferBytes()) < bytesForAllLanes();
  }

  private long bytesForAllLanes() {
    return (long) Float.BYTES * parameters() * Math.min(lanes, options.shards());
  }

  /** Shards with residuals cannot move, and backup workers need the shards behind a gap. */
  private boolean limitsResults() {
    return !stateful && shardsThatEndAStep() >= options.shards();
  }

  /** The number of results that may be under way or wait for their turn. */
  private long roomForResults() {
    if (phase == Phase.HOLDING || !limitsResults()) {
      return options.shards();
    }
    long bytes = (long) Float.BYTES * parameters();
    long room = Math.min(settings.bufferBytes(), Math.max(MIN_WAITING_BYTES, 2 * lanes * bytes));
    return Math.max(1, room / bytes) - accumulating;
  }

  /** The reducer has returned {@code results} results. */
  void usedUp(int results) {
    accumulating -= results;
  }

  @Override
  void forgetLane(NodeId worker, int lane) {
    assignments.forgetLane(worker, lane);
  }

  @Override
  boolean isWanted(NodeId worker, Work work) {
    return isNow(work) && assignments.isWanted(worker, work);
  }

  @Override
  boolean isKnown(Work work) {
    return phase == Phase.SENDING && isNow(work) && assignments.isKnown(work);
  }

  @Override
  boolean isDone(Work work) {
    return assignments.isDone(work.shard());
  }

  private boolean isNow(Work work) {
    return work.step() == state.step();
  }

  @Override
  Optional<float[]> vector(long version, int vector) {
    if (version != state.step() || vector > state.residuals().length || phase == Phase.REDUCING) {
      return Optional.empty();
    }
    return vector == 0
        ? Optional.of(state.parameters())
        : anchors.flatMap(known -> known.residual(vector - 1, version));
  }

  @Override
  void deliver(Work work, ShardResult result, long nowNanos) {
    if (counts(work, result, nowNanos)) {
      boolean last = assignments.done() == shardsThatEndAStep();
      for (ShardResult next : assignments.inOrder(last)) {
        tally.counted(next.loss(), 0);
        accumulating++;
        effects.add(new MasterCore.Accumulate(reduction, next, isResidualExact()));
      }
      if (last) {
        reduce();
      }
    }
  }

  /** Records a result that stays at its worker; returns false if it must not stay there. */
  boolean hold(Work work, ShardResult result, long nowNanos) {
    if (!isNow(work) || !assignments.isKnown(work)) {
      return false;
    }
    choice.times().computed(new Place(result.worker(), work.lane()), nowNanos);
    if (phase == Phase.SENDING && assignments.isWanted(result.worker(), work)) {
      assignments.recall(result.worker(), work, nowNanos);
    }
    if (phase != Phase.HOLDING) {
      return false;
    }
    if (counts(work, result, nowNanos)) {
      if (!choice.pays(workers, lanes)
          && !isMasterFull()
          && assignments.done() < options.shards()) {
        recall(nowNanos);
      } else {
        gatherIfReady(nowNanos);
      }
    }
    return true;
  }

  /** A worker begins to send the result of {@code work}, even if it was asked to hold it. */
  void beginDelivery(NodeId worker, Work work, long nowNanos) {
    if (isWanted(worker, work)) {
      choice.times().computed(new Place(worker, work.lane()), nowNanos);
      if (phase == Phase.HOLDING) {
        fallBack("worker " + worker + " has no memory for its results; raise its heap", nowNanos);
      }
    }
  }

  /** Continues the step on the master, to which the workers deliver their held results. */
  private void recall(long nowNanos) {
    stopGather();
    phase = Phase.SENDING;
    // The segments that have arrived must not stay in the sum.
    reduction++;
    assignments.recall(nowNanos);
  }

  /** Recalls the results, and leaves the next steps to the master too. */
  private void fallBack(String reason, long nowNanos) {
    recall(nowNanos);
    effects.add(new MasterCore.Centralized(reason, choice.failed(nowNanos - tally.beganNanos())));
  }

  private boolean isHeld() {
    return phase == Phase.HOLDING || phase == Phase.GATHERING;
  }

  private boolean counts(Work work, ShardResult result, long nowNanos) {
    ShardAssignmentTable.Verdict verdict = assignments.deliver(work, result, nowNanos);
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

  private void gatherIfReady(long nowNanos) {
    if (assignments.done() == options.shards()) {
      choice.beginGathering(nowNanos);
      phase = Phase.GATHERING;
      PeerMessage.Roster roster = peers.roster();
      Map<NodeId, Integer> indexes = new TreeMap<>();
      roster.members().forEach(member -> indexes.put(member.id(), indexes.size()));
      List<Integer> holders = assignments.holders().stream().map(indexes::get).toList();
      effects.add(new MasterCore.Gather(++reduction, state.step(), roster, holders));
    }
  }

  void transferred(MasterCore.Transferred segment) {
    if (segment.number() == reduction) {
      choice.gathered(segment.bytes());
    }
  }

  void gathered(MasterCore.Gathered sum) {
    if (phase == Phase.GATHERING && sum.number() == reduction && !isOver()) {
      choice.succeeded();
      assignments.inOrder(true).forEach(held -> tally.counted(held.loss(), 0));
      tally.gathered((long) Float.BYTES * parameters());
      reduce();
    }
  }

  void gatherFailed(MasterCore.GatherFailed failed) {
    if (phase == Phase.GATHERING && failed.number() == reduction && !isOver()) {
      fallBack(failed.reason(), failed.nowNanos());
    }
  }

  private void reduce() {
    phase = Phase.REDUCING;
    dropped = options.shards() - assignments.done();
    double weight = tally.loss().weight();
    effects.add(new MasterCore.Reduce(reduction, state, weight, shown, stateful && isComplete()));
  }

  private int shardsThatEndAStep() {
    return options.sync() instanceof SyncPolicy.BackupWorkers backup
        ? backup.shards()
        : options.shards();
  }

  @Override
  void reduced(MasterCore.Reduced reduced, int workers) {
    if (phase != Phase.REDUCING || isOver() || reduced.number() != reduction) {
      return;
    }
    stepped(tally.stats(state.step(), dropped, 0, workers, reduced.nowNanos()));
    state = reduced.state();
    repetition = "";
    boolean anchor = isAnchor(state.step());
    if (anchor || !stateful) {
      failures.clear();
    }
    show(state.step());
    if (anchor) {
      // The master has all residuals now, so shards may move, even to workers that joined later.
      assignments.disown();
      int every = options.limits().checkpointEvery();
      anchors.ifPresent(known -> known.reach(state, allowsExtraAnchors(), every));
    }
    if (isScheduled(state.step())) {
      save();
    }
    assignments.nextStep();
    beginStep(reduced.nowNanos());
    serveRequest();
    endIfDone();
    if (finishing && !stateful) {
      finish();
    }
  }

  private void save() {
    savedStep = state.step();
    save(state.step());
    anchors.ifPresent(known -> known.replace(state));
  }

  @Override
  void serveRequest() {
    if (!isCheckpointDue() || phase == Phase.REDUCING) {
      return;
    }
    if (isComplete()) {
      save();
    } else if (allowsExtraAnchors()) {
      anchors.orElseThrow().request(state.step());
    }
  }

  /** Returns whether the master has the whole state, including all residuals. */
  private boolean isComplete() {
    return anchors.map(known -> known.anchor().step() == state.step()).orElse(true);
  }

  private void endIfDone() {
    if (state.step() >= lastStep) {
      complete(state.step());
    }
  }

  @Override
  void finish() {
    if (isOver()) {
      return;
    }
    finishing = true;
    if (!isComplete()) {
      // Residuals come with the results of an anchor, and this step may be assigned already.
      lastStep = Math.min(lastStep, state.step() + 2);
    } else if (stateful || phase != Phase.REDUCING) {
      if (state.step() != savedStep) {
        save();
      }
      complete(state.step());
    }
  }

  private boolean isScheduled(long step) {
    return step % options.limits().checkpointEvery() == 0 || step >= lastStep;
  }

  private boolean isAnchor(long step) {
    return isScheduled(step) || anchors.filter(known -> known.isExtra(step)).isPresent();
  }

  private boolean roundsResiduals() {
    return stateful && !options.codec().residualCodec().equals(GradientCodec.dense());
  }

  /** Extra anchors must not change the bits, and older workers would round their residuals. */
  private boolean allowsExtraAnchors() {
    return !roundsResiduals() || peers.areAll(workers);
  }

  private boolean isResidualExact() {
    return roundsResiduals() && isAnchor(state.step() + 1) && !isScheduled(state.step() + 1);
  }

  private void beginStep(long nowNanos) {
    stopGather();
    phase = Phase.NEW;
    lostHolder = false;
    reduction++;
    tally = new StepTally(nowNanos);
  }

  private void stopGather() {
    if (phase == Phase.GATHERING) {
      phase = Phase.HOLDING;
      effects.add(new MasterCore.StopGather());
    }
  }

  /** Repeats the step, since a bad result cannot be subtracted from the sum. */
  @Override
  void spoiled(MasterCore.Spoiled spoiled) {
    if (isOver() || spoiled.number() != reduction) {
      return;
    }
    ShardResult bad = spoiled.result();
    if (survives(bad.worker(), bad.shard(), spoiled.problem(), spoiled.nowNanos())) {
      rollBack("a result of worker " + bad.worker() + " was unusable", spoiled.nowNanos());
    }
  }

  @Override
  void broken(MasterCore.ReduceFailed failed) {
    if (!isOver() && failed.number() == reduction) {
      abort("step " + state.step() + ": " + failed.reason());
    }
  }

  @Override
  void fail(NodeId worker, Work work, String reason, long nowNanos) {
    assignments.fail(worker, work);
    if (survives(worker, work.shard(), reason, nowNanos) && stateful) {
      rollBack("work of worker " + worker + " failed", nowNanos);
    }
  }

  @Override
  boolean hasFailures(int shard) {
    return !failures.isEmpty();
  }

  private boolean survives(NodeId worker, int shard, String reason, long nowNanos) {
    int[] counts = failures.computeIfAbsent(state.step(), step -> new int[options.shards()]);
    return survives(
        new MasterCore.FailedWork(worker, state.step(), shard, reason), ++counts[shard], nowNanos);
  }

  /** Ends the work of a leaving worker, and returns the results or residuals that only it has. */
  List<Work> leave(NodeId worker, long nowNanos) {
    assignments.interrupt(worker);
    if (isHeld() && assignments.isHolder(worker)) {
      recall(nowNanos);
    }
    assignments.limit(roomForResults());
    List<Work> wanted = assignments.deliveries(worker, term, state.step(), nowNanos);
    for (int shard : assignments.shardsOf(worker)) {
      long step = nextStepOf(shard);
      if (anchors.filter(known -> known.residual(shard, step).isEmpty()).isPresent()) {
        wanted.add(Work.handover(term, step, shard));
      } else {
        assignments.release(shard);
      }
    }
    return wanted;
  }

  private long nextStepOf(int shard) {
    return assignments.isDone(shard) ? state.step() + 1 : state.step();
  }

  /** Takes over a residual, unless the job has returned to an anchor meanwhile. */
  void handOver(NodeId worker, Work work, ByteArraySlice floats) {
    if (anchors.isPresent()
        && assignments.shardsOf(worker).contains(work.shard())
        && work.step() == nextStepOf(work.shard())
        && floats.floats() == parameters()) {
      float[] residual = new float[parameters()];
      floats.toFloats(residual, 0);
      anchors.get().handOver(work.shard(), work.step(), residual);
      assignments.release(work.shard());
    }
  }

  @Override
  void disconnect(NodeId worker, long nowNanos) {
    if (!stateful) {
      lose(worker, nowNanos);
    }
  }

  @Override
  void lose(NodeId worker, long nowNanos) {
    boolean owned = assignments.abandon(worker);
    if (isOver()) {
      return;
    }
    if (owned && stateful) {
      rollBack("worker " + worker + " was lost", nowNanos);
    } else if (isHeld()) {
      boolean holder = assignments.isHolder(worker);
      stopGather();
      assignments.reopen(worker);
      if (holder && lostHolder) {
        fallBack("workers keep getting lost with their results, last " + worker, nowNanos);
      } else if (peers.suffice()) {
        gatherIfReady(nowNanos);
      } else {
        recall(nowNanos);
      }
      lostHolder |= holder;
    }
  }

  @Override
  void tick(long nowNanos, int workers) {
    if (workers == 0 && phase != Phase.REDUCING) {
      if (finishing) {
        // No worker is left to advance the state to the next anchor.
        rollBack("all workers have left", nowNanos);
        finish();
      } else {
        begin(nowNanos);
      }
    } else if (nowNanos - tally.beganNanos() > options.limits().stepTimeout().toNanos()) {
      String limit = " took more than " + options.limits().stepTimeout();
      abort("step " + state.step() + limit + ", still " + delay() + timeOutAdvice());
    } else if (phase == Phase.GATHERING
        && choice.isGatheringLate(nowNanos, options.limits().workerTimeout().toNanos())) {
      fallBack(SLOW, nowNanos);
    } else {
      noticeStall(tally.beganNanos(), nowNanos, () -> "step " + state.step() + " is " + delay());
    }
  }

  private String delay() {
    return switch (phase) {
      case REDUCING -> "reducing on the master";
      case GATHERING -> "reducing among the workers" + repetition;
      default -> "missing: " + assignments.culprits() + repetition;
    };
  }

  /** Takes the step again, and if residuals are lost, those since the anchor. */
  private void rollBack(String reason, long nowNanos) {
    boolean far = !isComplete();
    repetition = "; it is repeated because " + reason;
    anchors.ifPresent(known -> known.rollBack(state.step(), allowsExtraAnchors(), nowNanos));
    if (far) {
      ResidualAnchorTracker known = anchors.orElseThrow();
      effects.add(new MasterCore.RolledBack(state.step(), known.anchor().step(), reason));
      state = known.anchor();
      if (known.isStuck(options.limits().stepTimeout(), nowNanos)) {
        String times = " " + known.rollbacks() + " times, last because " + reason;
        abort("the job has returned to step " + state.step() + times + ". Lower checkpointEvery");
      }
    }
    assignments.disown();
    assignments.nextStep();
    // A repeated step keeps its start time, or it might never time out.
    beginStep(far ? nowNanos : tally.beganNanos());
    serveRequest();
  }
}
