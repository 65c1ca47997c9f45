package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.SyncPolicy;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Schedules training in lock step: full sync, backup workers and local steps. All shards take the
 * same step, and the next step begins when that step has ended.
 *
 * <p>The gradients of a step are added in the order of a {@link ShardSumTree}, in one of two
 * places. On the master, each result goes to the reducer as soon as the results of all earlier
 * shards have arrived. Among the workers, each adds its own results, and those that have any
 * exchange their sums once all are ready. No state changes before the master has the total. If the
 * exchange fails, the step is repeated in a new round; see {@link ExchangeBackoff}.
 */
final class LockStepScheduler extends TrainingStepScheduler {
  /** The first steps may begin before enough workers have joined for an all-reduce. */
  private static final int STEPS_BEFORE_WARNING = 3;

  /** Results of this size in all may always wait, however few lanes there are. */
  private static final long MIN_WAITING_BYTES = 64 << 20;

  /** With chained sums, a worker holds the gradient of each of its shards until the step ends. */
  private static final int MAX_CHAINED_SHARDS = 8;

  private static final String SLOW =
      "the exchange is slower than a step through the master; check the links between workers, and"
          + " for workers that pause";

  private enum Phase {
    /** No work of this step has been assigned. */
    NEW,
    /** Workers compute, and send their results. */
    SENDING,
    /** Workers compute, and hold their results. */
    HOLDING,
    /** All results are held, and the workers exchange their sums. */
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
  private long reduction = 1;

  private final ExchangeBackoff backoff = new ExchangeBackoff();

  /** The members of the last exchange. */
  private Set<NodeId> replicas = Set.of();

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
    if (phase == Phase.HOLDING && !peers.replicates(worker)) {
      repeat("worker " + worker + " runs an earlier release", nowNanos);
    }
    if (phase == Phase.NEW) {
      boolean holds = backoff.begin(nowNanos) && divide(nowNanos);
      phase = holds ? Phase.HOLDING : Phase.SENDING;
      limitedSteps = !holds && isMasterFull() ? limitedSteps + 1 : 0;
      if (limitedSteps == STEPS_BEFORE_WARNING) {
        effects.add(new MasterCore.BufferLimited(settings.bufferBytes(), bytesForAllLanes()));
      }
    }
    boolean exact = isResidualExact();
    if (exact && !peers.contains(worker)) {
      return Optional.empty();
    }
    int fairShare = (options.shards() + available - 1) / Math.max(1, available);
    assignments.limit(roomForResults());
    boolean checkpoint = stateful && isAnchor(state.step() + 1);
    return assignments
        .assign(worker, lane, term, state.step(), fairShare, nowNanos)
        .map(given -> {
          given.slow().ifPresent(tally::copyStarted);
          long round = phase == Phase.HOLDING ? reduction : 0;
          boolean chained = round > 0 && settings.order().chained();
          return new Task(given.work(), state.step(), checkpoint, exact, round, chained);
        });
  }

  /** Divides the shards for a round among the workers; returns false if there can be none. */
  private boolean divide(long nowNanos) {
    List<NodeId> owners =
        peers.active().stream()
            .filter(worker -> suspensions.admits(worker, workers))
            .sorted(Comparator.comparing(worker -> !replicas.contains(worker)))
            .limit(options.shards())
            .toList();
    boolean possible =
        settings.amongWorkers()
            && peers.active().stream().allMatch(peers::replicates)
            && !(settings.order().chained()
                && options.shards() > MAX_CHAINED_SHARDS * owners.size());
    if (possible) {
      assignments.divide(owners, replicas, backoff.exchangeNanos(), nowNanos);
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
    if (version != state.step() || phase == Phase.REDUCING) {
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
      long slices = fetch.vector() == 0 && replicas.contains(worker) ? replicas.size() : 1;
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
        effects.add(new MasterCore.Accumulate(reduction, next, isResidualExact()));
      }
      if (last) {
        backoff.deliveredToMaster(nowNanos);
        reduce();
      }
    }
  }

  @Override
  boolean hold(NodeId worker, PeerMessage.Ready ready, long nowNanos) {
    Work work = ready.work();
    Loss loss = new Loss(ready.lossSum(), ready.weight());
    boolean counts =
        phase == Phase.HOLDING
            && ready.round() == reduction
            && peers.replicates(worker)
            && isNow(work)
            && assignments.isKnown(work)
            && counts(work, ShardResult.header(work.shard(), worker, loss, ready.crc()), nowNanos);
    if (counts && assignments.done() == options.shards()) {
      phase = Phase.GATHERING;
      replicas = new TreeSet<>(assignments.holders());
      long passNanos = backoff.exchange(nowNanos, replicas.size(), fetchedSlots);
      effects.add(
          new MasterCore.Gather(
              new PeerMessage.Roster(
                  new PeerMessage.Round(term, state.step(), reduction),
                  replicas.stream().map(peers::member).toList(),
                  settings.order().segmentLength(parameters(), assignments.holders(), passNanos))));
    }
    return counts;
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

  /** Takes the step again. The exchange overwrites the held results, so none is kept. */
  private void repeat(String reason, long nowNanos) {
    repetition = "; it is repeated because " + reason;
    abandonedNanos = nowNanos - tally.beganNanos();
    assignments.reopenAll();
    beginRound();
  }

  private void failRound(String reason, long nowNanos) {
    backOff(reason, false);
    repeat(reason, nowNanos);
  }

  boolean isExchanging() {
    return phase == Phase.GATHERING && !isOver();
  }

  private boolean counts(Work work, ShardResult result, long nowNanos) {
    return count(assignments.deliver(work, result, nowNanos), work, result);
  }

  void gathered(MasterCore.Gathered sum) {
    if (isExchanging() && sum.number() == reduction) {
      if (!backoff.exchanged(sum.nowNanos())) {
        backOff(SLOW, false);
      }
      assignments.inOrder(true).forEach(held -> tally.counted(held.loss(), 0));
      tally.gathered((long) settings.order().entryBytes() * parameters());
      reduce();
    }
  }

  void gatherFailed(MasterCore.GatherFailed failed) {
    if (isExchanging() && failed.number() == reduction) {
      failRound(failed.reason(), failed.nowNanos());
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
      int every = CheckpointSchedule.steps(options);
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

  private void beginStep(long nowNanos) {
    beginRound();
    abandonedNanos = 0;
    tally = new StepTally(nowNanos);
  }

  private void beginRound() {
    if (phase == Phase.GATHERING) {
      effects.add(new MasterCore.StopGather());
    }
    phase = Phase.NEW;
    lostHolders = 0;
    fetchedSlots = false;
    reduction++;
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
    boolean owned = assignments.abandon(worker);
    if (isOver()) {
      return;
    }
    if (owned && stateful) {
      rollBack("worker " + worker + " was lost", nowNanos);
    } else if (phase == Phase.HOLDING && assignments.isHolder(worker)) {
      assignments.reopen(worker);
      if (++lostHolders > Math.max(2, workers)) {
        failRound("workers keep getting lost with their results, last " + worker, nowNanos);
      }
    } else if (phase == Phase.GATHERING && replicas.contains(worker)) {
      failRound("worker " + worker + " was lost", nowNanos);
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
    } else if (nowNanos - tally.beganNanos() - abandonedNanos
        > options.limits().stepTimeout().toNanos()) {
      String limit = " took more than " + options.limits().stepTimeout();
      abort("step " + state.step() + limit + ", still " + delay() + timeOutAdvice());
    } else if (phase == Phase.GATHERING && backoff.isLate(nowNanos)) {
      backOff(SLOW, true);
      repeat(SLOW, nowNanos);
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
