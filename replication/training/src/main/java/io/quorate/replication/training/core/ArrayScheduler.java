package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * The steps of a job whose master has the state in arrays: full sync, backup workers and local
 * steps.
 *
 * <p>The gradients of a step are added in the order of a {@link ShardSumTree}, in one of two
 * places. On the master, each result goes to the reducer as soon as the results of all earlier
 * shards have arrived. Among the workers, those that hold results exchange their sums, and the
 * master commits once it has the total. {@link ExchangeBackoff} chooses between the two.
 */
final class ArrayScheduler extends LockStepScheduler {
  /** The first steps may begin before enough workers have joined for an all-reduce. */
  private static final int STEPS_BEFORE_WARNING = 3;

  /** Results of this size in all may always wait, however few lanes there are. */
  private static final long MIN_WAITING_BYTES = 64 << 20;

  /** With chained sums, a worker holds the gradient of each of its shards until the step ends. */
  private static final int MAX_CHAINED_SHARDS = 8;

  private static final String SLOW =
      "the exchange is slower than a step through the master; check the links between workers, and"
          + " for workers that pause";

  private final boolean stateful;

  /** Present if the codec is stateful. */
  private final Optional<ResidualAnchorTracker> anchors;

  private final ExchangeBackoff backoff = new ExchangeBackoff();

  /** True if a worker has fetched the optimizer's state in this round. */
  private boolean fetchedSlots;

  /** The results that the reducer has not returned yet. */
  private int accumulating;

  private int dropped;

  /** The consecutive steps in which lanes were idle because the master had no room. */
  private long limitedSteps;

  /** The workers that were lost with held results of this round. */
  private int lostHolders;

  /** The time of this step's abandoned rounds, which are few and do not count for its time-out. */
  private long abandonedNanos;

  ArrayScheduler(
      MasterSettings settings,
      TrainingState state,
      List<MasterCore.Effect> effects,
      long nowNanos) {
    super(settings, state, effects, nowNanos);
    this.stateful = options.codec().isStateful();
    this.anchors = stateful ? Optional.of(new ResidualAnchorTracker(state)) : Optional.empty();
    serveWaitingCalls();
  }

  @Override
  boolean admit(NodeId worker, long nowNanos) {
    if (phase == Phase.HOLDING && !peers.replicates(worker)) {
      repeat("worker " + worker + " runs an earlier release", nowNanos);
    }
    return !isResidualExact() || peers.contains(worker);
  }

  @Override
  boolean open(long nowNanos) {
    boolean holds = backoff.begin(nowNanos) && divide(nowNanos);
    limitedSteps = !holds && isMasterFull() ? limitedSteps + 1 : 0;
    if (limitedSteps == STEPS_BEFORE_WARNING) {
      effects.add(new MasterCore.BufferLimited(settings.bufferBytes(), bytesForAllLanes()));
    }
    return holds;
  }

  @Override
  Task task(Work work, long held) {
    boolean checkpoint = stateful && isAnchor(state.step() + 1);
    boolean chained = held > 0 && settings.order().chained();
    return new Task(work, state.step(), checkpoint, isResidualExact(), held, chained);
  }

  /** Divides the shards for a round among the workers; returns false if there can be none. */
  private boolean divide(long nowNanos) {
    List<NodeId> owners =
        owners(peers.active().stream().sorted(Comparator.comparing(its -> !members.contains(its))));
    boolean possible =
        settings.amongWorkers()
            && peers.active().stream().allMatch(peers::replicates)
            && !(settings.order().chained()
                && options.shards() > MAX_CHAINED_SHARDS * owners.size());
    if (possible) {
      assignments.divide(owners, members, backoff.exchangeNanos(), nowNanos);
    }
    return possible;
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

  @Override
  long roomForResults() {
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
  Optional<float[]> vector(long version, int vector) {
    if (version != state.step() || phase == Phase.CHANGING) {
      return Optional.empty();
    } else if (vector == 0) {
      return Optional.of(state.parameters());
    }
    return stateful
        ? anchors
            .filter(any -> vector <= options.shards())
            .flatMap(known -> known.residual(vector - 1, version))
        : Arrays.stream(state.slots()).skip(vector - 1L).findFirst();
  }

  /** Excuses the time of a fetch, or a worker without the state would be overtaken in each step. */
  void fetched(NodeId worker, TrainingMessage.Fetch fetch) {
    if (phase == Phase.HOLDING) {
      fetchedSlots |= fetch.vector() > 0;
      // A member of the last exchange fetches all but one slice of the parameters from the others.
      long slices = fetch.vector() == 0 && members.contains(worker) ? members.size() : 1;
      long entries = Math.min(parameters(), slices * fetch.count());
      assignments.postponeCopies(worker, backoff.exchangeNanos() * entries / parameters());
    }
  }

  @Override
  void deliver(Work work, ShardResult result, long nowNanos) {
    if (counts(work, result, nowNanos)) {
      boolean last = assignments.done() == shardsThatEndAStep();
      for (ShardResult next : assignments.inOrder(last)) {
        tally.counted(next.loss(), 0);
        accumulating++;
        effects.add(new MasterCore.Accumulate(round, next, isResidualExact()));
      }
      if (last) {
        backoff.deliveredToMaster(nowNanos);
        reduce();
      }
    }
  }

  @Override
  boolean mayHold(NodeId worker, long nowNanos) {
    return peers.replicates(worker);
  }

  @Override
  Collection<NodeId> chooseMembers(long nowNanos) {
    return assignments.holders();
  }

  @Override
  void gather(List<PeerMessage.Member> roster, long nowNanos) {
    long passNanos = backoff.exchange(nowNanos, roster.size(), fetchedSlots);
    int length = settings.order().segmentLength(parameters(), assignments.holders(), passNanos);
    effects.add(new MasterCore.Gather(new PeerMessage.Roster(roundId(), roster, length)));
  }

  /** A worker begins to send the result of {@code work}, even if it was asked to hold it. */
  void beginDelivery(NodeId worker, Work work, long nowNanos) {
    if (phase == Phase.HOLDING && isWanted(worker, work)) {
      String reason = "worker " + worker + " has no memory for its results; raise its heap";
      backOff(reason, true);
      repeat(reason, nowNanos);
    }
  }

  private void backOff(String reason, boolean lasting) {
    int steps = backoff.failed(lasting);
    if (steps > 0) {
      effects.add(new MasterCore.Centralized(reason, steps));
    }
  }

  @Override
  void repeat(String reason, long nowNanos) {
    abandonedNanos = nowNanos - tally.beganNanos();
    super.repeat(reason, nowNanos);
  }

  private void failRound(String reason, long nowNanos) {
    backOff(reason, false);
    repeat(reason, nowNanos);
  }

  @Override
  void loseMember(NodeId member, String reason, long nowNanos) {
    failRound(reason, nowNanos);
  }

  void gathered(MasterCore.Gathered sum) {
    if (isExchanging() && sum.number() == round) {
      if (!backoff.exchanged(sum.nowNanos())) {
        backOff(SLOW, false);
      }
      countHeldResults(true);
      reduce();
    }
  }

  void gatherFailed(MasterCore.GatherFailed failed) {
    if (isExchanging() && failed.number() == round) {
      failRound(failed.reason(), failed.nowNanos());
    }
  }

  private void reduce() {
    phase = Phase.CHANGING;
    dropped = options.shards() - assignments.done();
    double weight = tally.loss().weight();
    effects.add(new MasterCore.Reduce(round, state, weight, shown, stateful && isComplete()));
  }

  private int shardsThatEndAStep() {
    return options.sync() instanceof SyncPolicy.BackupWorkers backup
        ? backup.shards()
        : options.shards();
  }

  @Override
  void reduced(MasterCore.Reduced reduced, int workers) {
    if (phase != Phase.CHANGING || isOver() || reduced.number() != round) {
      return;
    }
    TrainingState next = reduced.state();
    boolean anchor = isAnchor(next.step());
    if (anchor) {
      // The master has all residuals now, so shards may move, even to workers that joined later.
      assignments.disown();
      int every = CheckpointSchedule.steps(options);
      anchors.ifPresent(known -> known.reach(next, allowsExtraAnchors(), every));
    }
    abandonedNanos = 0;
    commit(next, anchor || !stateful, dropped, reduced.nowNanos());
  }

  @Override
  void save() {
    super.save();
    anchors.ifPresent(known -> known.replace(state));
  }

  @Override
  boolean canSave() {
    return phase != Phase.CHANGING && isComplete();
  }

  @Override
  void serveRequest() {
    if (isComplete()) {
      super.serveRequest();
    } else if (isCheckpointDue() && phase != Phase.CHANGING && allowsExtraAnchors()) {
      anchors.orElseThrow().request(state.step());
    }
  }

  /** Returns whether the master has the whole state, including all residuals. */
  private boolean isComplete() {
    return anchors.map(known -> known.anchor().step() == state.step()).orElse(true);
  }

  @Override
  void finish() {
    super.finish();
    if (!isOver() && !isComplete()) {
      // Residuals come with the results of an anchor, and this step may be assigned already.
      lastStep = Math.min(lastStep, state.step() + 2);
    } else if (!isOver() && stateful) {
      // The optimizer changes a copy of an anchor.
      saveAndComplete();
    }
  }

  @Override
  boolean isScheduled(long step) {
    return step % CheckpointSchedule.steps(options) == 0 || step >= lastStep;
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

  @Override
  void beginRound() {
    if (phase == Phase.GATHERING) {
      effects.add(new MasterCore.StopGather());
    }
    lostHolders = 0;
    fetchedSlots = false;
    super.beginRound();
  }

  /** Repeats the step, since a bad result cannot be subtracted from the sum. */
  @Override
  void spoiled(MasterCore.Spoiled spoiled) {
    if (isOver() || spoiled.number() != round) {
      return;
    }
    ShardResult bad = spoiled.result();
    if (survives(bad.worker(), bad.shard(), spoiled.problem(), spoiled.nowNanos())) {
      rollBack("a result of worker " + bad.worker() + " was unusable", spoiled.nowNanos());
    }
  }

  @Override
  void fail(NodeId worker, Work work, String reason, long nowNanos) {
    super.fail(worker, work, reason, nowNanos);
    if (stateful && !isOver()) {
      rollBack("work of worker " + worker + " failed", nowNanos);
    }
  }

  /** Ends the work of a leaving worker, and returns the residuals that only it has. */
  List<Work> leave(NodeId worker) {
    assignments.interrupt(worker);
    List<Work> wanted = new ArrayList<>();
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
    String reason = "worker " + worker + " was lost";
    boolean ownsResiduals = stateful && !assignments.shardsOf(worker).isEmpty();
    if (drop(worker, reason, nowNanos) && ++lostHolders > Math.max(2, workers)) {
      failRound("workers keep getting lost with their results, last " + worker, nowNanos);
    } else if (ownsResiduals && !isOver()) {
      rollBack(reason, nowNanos);
    }
  }

  @Override
  void tick(long nowNanos, int workers) {
    if (workers == 0 && phase != Phase.CHANGING) {
      if (finishing) {
        // No worker is left to advance the state to the next anchor.
        rollBack("all workers have left", nowNanos);
        finish();
      } else {
        begin(nowNanos);
      }
    } else if (checkDuration(nowNanos) && phase == Phase.GATHERING && backoff.isLate(nowNanos)) {
      backOff(SLOW, true);
      repeat(SLOW, nowNanos);
    }
  }

  @Override
  long workNanos(long nowNanos) {
    return nowNanos - tally.beganNanos() - abandonedNanos;
  }

  @Override
  String delay() {
    return switch (phase) {
      case CHANGING -> "reducing on the master";
      case GATHERING -> "reducing among the workers" + repetition();
      default -> missingResults();
    };
  }

  /** Takes the step again, and if residuals are lost, those since the anchor. */
  private void rollBack(String reason, long nowNanos) {
    boolean far = !isComplete();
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
    tally = new StepTally(far ? nowNanos : tally.beganNanos());
    abandonedNanos = 0;
    // Unlike a failed exchange, a rollback counts against the time-out.
    super.repeat(reason, nowNanos);
    serveRequest();
  }
}
