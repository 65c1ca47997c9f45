package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * Schedules a job of replicas, whose master has no vectors. A round has the tasks, the roster and
 * the commit of a round among workers on arrays. A failed round is repeated without its culprit.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>the replica of the master's own node takes every step, so it can always serve a checkpoint
 *       or a copy of the state;
 *   <li>only replicas with the present {@link ReplicaStamp} get tasks and rosters;
 *   <li>a round is committed only when all of its remaining members have the total;
 *   <li>no round is committed while a worker copies the state, since it would never catch up.
 *       {@link CopyWaitPolicy} limits that wait, which does not count against the step's time-out.
 * </ul>
 *
 * <p>Before its first commit, the master adopts the state of a replica that is ahead of its own.
 */
final class ReplicaScheduler extends TrainingStepScheduler {
  private enum Phase {
    /** No work of this round has been assigned. */
    NEW,
    /** Workers compute, and hold their results. */
    HOLDING,
    /** All results are held, and the members exchange their sums. */
    GATHERING,
    /** The master's own replica copies a newer state, or waits until its source is free. */
    ADOPTING
  }

  private final NodeId own;
  private final int parameters;
  private final ShardAssignmentTable assignments;
  private final ReplicaTracker replicas = new ReplicaTracker();
  private final CopyWaitPolicy copyWait;
  private Phase phase = Phase.NEW;

  /** The stamp of the present state. */
  private ReplicaStamp stamp;

  /** The number of the present round. It begins at a random value, and so identifies a state. */
  private long round;

  private long copies;

  /** The remaining members of the last exchange, and those among them that lack the total. */
  private final Set<NodeId> members = new TreeSet<>();

  private final Set<NodeId> awaited = new TreeSet<>();

  /** The time at which the master's own replica last answered a roster. */
  private long ownTotalNanos;

  /** The failures of each shard in this step; empty if there was none. */
  private int[] failures = {};

  private boolean isSaved;
  private boolean hasCommitted;
  private boolean finishing;

  /** The cause of the last repetition of this step; empty if there was none. */
  private String repetition = "";

  ReplicaScheduler(
      MasterSettings settings,
      TrainingState state,
      List<MasterCore.Effect> effects,
      long nowNanos) {
    super(settings, state, effects, nowNanos);
    MasterSettings.Replicas start = settings.replicas().orElseThrow();
    this.own = start.own();
    this.parameters = start.parameters();
    this.stamp = start.stamp();
    this.round = start.firstRound();
    this.isSaved = start.isSaved();
    this.assignments = new ShardAssignmentTable(options);
    this.copyWait = new CopyWaitPolicy(options.limits(), nowNanos);
    if (state.step() >= lastStep) {
      finish();
    }
  }

  @Override
  int parameters() {
    return parameters;
  }

  void offer(NodeId worker, ReplicaMessage.StateOffer offer, long nowNanos) {
    drop(worker, "worker " + worker + " has joined again", nowNanos);
    peers.offer(worker, new PeerMessage.Offer(term, offer.address(), true));
    replicas.holds(worker, offer.state());
  }

  private boolean isCurrent(NodeId worker) {
    return worker.equals(own) || replicas.has(worker, stamp);
  }

  private boolean isAvailable(NodeId worker, long nowNanos) {
    return peers.active().contains(worker)
        && peers.contains(worker)
        && !replicas.isPaused(worker, nowNanos);
  }

  /** The replicas that can take the present step. */
  private List<NodeId> present(long nowNanos) {
    return peers.active().stream()
        .filter(worker -> isAvailable(worker, nowNanos) && isCurrent(worker))
        .toList();
  }

  @Override
  Optional<Task> assign(NodeId worker, int lane, int available, long nowNanos) {
    if (isOver()
        || isBusy()
        || !isAvailable(worker, nowNanos)
        || !isAvailable(own, nowNanos)
        || beginAdoption(nowNanos)) {
      return Optional.empty();
    }
    if (!isCurrent(worker)) {
      copy(worker, own, stamp);
      return Optional.empty();
    }
    if (phase == Phase.NEW) {
      List<NodeId> owners =
          present(nowNanos).stream()
              .filter(each -> suspensions.admits(each, workers))
              .limit(options.shards())
              .toList();
      assignments.divide(owners, members, 0, nowNanos);
      phase = Phase.HOLDING;
    }
    return assignments
        .assign(worker, lane, term, state.step(), options.shards(), nowNanos)
        .map(given -> {
          given.slow().ifPresent(tally::copyStarted);
          return new Task(given.work(), state.step(), false, false, round, false);
        });
  }

  /** Returns whether the state may be changing, so that it can neither be used nor saved. */
  private boolean isBusy() {
    return phase == Phase.GATHERING || phase == Phase.ADOPTING;
  }

  private Optional<Map.Entry<NodeId, ReplicaStamp>> ahead() {
    return replicas
        .ahead(stampAfter(state.step()), lastStep, peers.active())
        .filter(its -> peers.contains(its.getKey()));
  }

  private boolean beginAdoption(long nowNanos) {
    if (hasCommitted || ahead().isEmpty()) {
      return false;
    }
    beginRound();
    phase = Phase.ADOPTING;
    chooseSource(nowNanos);
    return true;
  }

  /** A worker that asks for no work is within a call of its replica, which may never return. */
  private void chooseSource(long nowNanos) {
    Optional<Map.Entry<NodeId, ReplicaStamp>> source = ahead();
    if (source.isEmpty() || !isAvailable(own, nowNanos)) {
      endAdoption(nowNanos);
    } else if (peers.active().contains(source.get().getKey())) {
      copy(own, source.get().getKey(), source.get().getValue());
    } else if (copyWait.isExhausted()) {
      replicas.discardState(source.get().getKey());
    }
  }

  private ReplicaStamp stampAfter(long steps) {
    return new ReplicaStamp(stamp.attempt(), steps, round, state.tuning());
  }

  private void copy(NodeId worker, NodeId source, ReplicaStamp wanted) {
    if (!replicas.copying().contains(worker)) {
      MasterCore.CopyState copy =
          new MasterCore.CopyState(
              ++copies,
              peers.member(worker),
              new ReplicaMessage.Restore(term, wanted, peers.member(source)));
      replicas.begin(copy);
      effects.add(copy);
    }
  }

  void copied(MasterCore.StateCopied result) {
    MasterCore.CopyState copy = result.copy();
    long nowNanos = result.nowNanos();
    if (isOver() || !replicas.end(copy)) {
      return;
    }
    if (copy.worker().equals(own)) {
      adopted(copy.order(), result.failure().isEmpty(), nowNanos);
    } else if (result.failure().isPresent()) {
      exclude(
          copy.worker(), "its copy of the state failed: " + result.failure().get(), 0, nowNanos);
    } else {
      copyWait.succeeded();
      replicas.holds(copy.worker(), copy.order().state());
    }
    gatherIfReady(nowNanos);
  }

  private void adopted(ReplicaMessage.Restore order, boolean succeeded, long nowNanos) {
    if (succeeded) {
      advance(order.state(), nowNanos);
    } else {
      replicas.discardState(order.source().id());
    }
    endAdoption(nowNanos);
  }

  private void endAdoption(long nowNanos) {
    begin(nowNanos);
    beginRound();
    serveWaitingCalls();
  }

  @Override
  void begin(long nowNanos) {
    super.begin(nowNanos);
    copyWait.restart();
  }

  private void abandonCopies(long nowNanos) {
    long waitedNanos = copyWait.waitedNanos();
    String reason =
        "its copy of the state has delayed a step by "
            + Duration.ofMillis(waitedNanos / 1_000_000)
            + "; check its link and its device, or raise workerTimeout";
    for (NodeId worker : List.copyOf(replicas.copying())) {
      replicas.abandonCopy(worker);
      exclude(worker, reason, waitedNanos, nowNanos);
    }
  }

  private void exclude(NodeId worker, String reason, long waitedNanos, long nowNanos) {
    Duration pause = Duration.ofNanos(replicas.pause(worker, waitedNanos, nowNanos));
    effects.add(new MasterCore.Excluded(worker, pause, reason));
  }

  @Override
  boolean hold(NodeId worker, PeerMessage.Ready ready, long nowNanos) {
    Work work = ready.work();
    if (phase != Phase.HOLDING
        || ready.round() != round
        || !isAvailable(worker, nowNanos)
        || !isCurrent(worker)
        || !assignments.isKnown(work)) {
      return false;
    }
    Loss loss = new Loss(ready.lossSum(), ready.weight());
    ShardResult result = ShardResult.header(work.shard(), worker, loss, ready.crc());
    boolean counts = count(assignments.deliver(work, result, nowNanos), work, result);
    gatherIfReady(nowNanos);
    return counts;
  }

  private boolean hasAllResults() {
    return phase == Phase.HOLDING && assignments.done() == options.shards();
  }

  private void gatherIfReady(long nowNanos) {
    if (!hasAllResults() || !replicas.copying().isEmpty() || !isAvailable(own, nowNanos)) {
      return;
    }
    List<NodeId> all = present(nowNanos);
    phase = Phase.GATHERING;
    members.clear();
    members.addAll(all);
    awaited.clear();
    awaited.addAll(all);
    effects.add(
        new MasterCore.GatherReplicas(
            new ReplicaMessage.HolderRoster(
                new PeerMessage.Round(term, state.step(), round),
                all.stream().map(peers::member).toList(),
                assignments.holders().stream().map(all::indexOf).toList(),
                stampAfter(state.step() + 1))));
  }

  void answered(MasterCore.RosterAnswered answer) {
    NodeId member = answer.member();
    long nowNanos = answer.nowNanos();
    if (isOver()
        || phase != Phase.GATHERING
        || answer.number() != round
        || !awaited.remove(member)) {
      return;
    }
    if (answer.blame().isEmpty()) {
      ownTotalNanos = member.equals(own) ? nowNanos : ownTotalNanos;
      commitIfReady(nowNanos);
      return;
    }
    ReplicaMessage.Blame blame = answer.blame().get();
    // Of the two ends of a broken link, the one that the step needs less is excluded.
    boolean isOtherEnd =
        isNeeded(member) && !blame.culprit().equals(own) && members.contains(blame.culprit());
    NodeId culprit = isOtherEnd ? blame.culprit() : member;
    String reason = "the exchange failed on " + member + ": " + blame.reason();
    if (!culprit.equals(own)) {
      exclude(culprit, reason, 0, nowNanos);
    }
    if (isNeeded(member)) {
      repeat(reason);
    } else {
      drop(member, reason, nowNanos);
    }
  }

  /** The own replica has the total, so the step needs no member that hangs in the exchange. */
  private void dropLateMembers(long nowNanos) {
    long lagNanos = nowNanos - ownTotalNanos;
    if (ReplicaLagMonitor.isTooLate(options.limits(), lagNanos, workNanos(nowNanos) - lagNanos)) {
      String reason = "it is late in the exchange; check its link and its device";
      awaited.forEach(member -> exclude(member, reason, lagNanos, nowNanos));
      members.removeAll(awaited);
      awaited.clear();
      commitIfReady(nowNanos);
    }
  }

  private boolean isNeeded(NodeId member) {
    return member.equals(own) || assignments.isHolder(member);
  }

  private void commitIfReady(long nowNanos) {
    if (!awaited.isEmpty()) {
      return;
    }
    assignments.inOrder(true).forEach(held -> tally.counted(held.loss(), 0));
    if (members.size() > 1) {
      tally.gathered((long) settings.order().entryBytes() * parameters);
    }
    effects.add(
        new MasterCore.CommitRound(
            new PeerMessage.Round(term, state.step(), round),
            List.copyOf(members),
            tally.loss().weight()));
    stepped(tally.stats(state.step(), 0, 0, workers, nowNanos));
    hasCommitted = true;
    copyWait.stepped(nowNanos - tally.beganNanos());
    advance(stampAfter(state.step() + 1), nowNanos);
    members.forEach(member -> replicas.holds(member, stamp));
    beginRound();
    show(state.step());
    int every = options.limits().checkpointEvery();
    if (every > 0 && state.step() % every == 0) {
      save();
    }
    serveWaitingCalls();
  }

  private void advance(ReplicaStamp next, long nowNanos) {
    stamp = next;
    state = state.at(next.step());
    isSaved = false;
    repetition = "";
    failures = new int[0];
    tally = new StepTally(nowNanos);
    copyWait.restart();
    assignments.nextStep();
    suspensions.reduced();
  }

  private void beginRound() {
    assignments.reopenAll();
    phase = Phase.NEW;
    round++;
  }

  /** Takes the step again. The exchange overwrites the held results, so none is kept. */
  private void repeat(String reason) {
    repetition = "; it is repeated because " + reason;
    beginRound();
    serveWaitingCalls();
  }

  private void serveWaitingCalls() {
    serveRequest();
    if (finishing || state.step() >= lastStep) {
      finish();
    }
  }

  private void save() {
    isSaved = true;
    save(state.step());
  }

  @Override
  void serveRequest() {
    if (isCheckpointDue() && !isBusy()) {
      save();
    }
  }

  @Override
  void finish() {
    finishing = true;
    if (!isOver() && !isBusy()) {
      if (!isSaved) {
        save();
      }
      complete(state.step());
    }
  }

  /** The replica of {@code worker} has missed a commit, or differs from the master's. */
  void outdated(NodeId worker, long nowNanos) {
    replicas.discardState(worker);
    drop(worker, "worker " + worker + " has lost the state", nowNanos);
  }

  @Override
  void lose(NodeId worker, long nowNanos) {
    replicas.discardState(worker);
    disconnect(worker, nowNanos);
  }

  @Override
  void disconnect(NodeId worker, long nowNanos) {
    if (!worker.equals(own)) {
      replicas.abandonCopy(worker);
    }
    drop(worker, "worker " + worker + " was lost", nowNanos);
  }

  /** Takes {@code worker} out of the present round. */
  private void drop(NodeId worker, String reason, long nowNanos) {
    assignments.abandon(worker);
    if (isOver()) {
      return;
    }
    if (phase == Phase.HOLDING && assignments.isHolder(worker)) {
      assignments.reopen(worker);
    } else if (phase == Phase.GATHERING && isNeeded(worker)) {
      repeat(reason);
    } else if (phase == Phase.GATHERING && members.remove(worker)) {
      awaited.remove(worker);
      commitIfReady(nowNanos);
    }
  }

  @Override
  void fail(NodeId worker, Work work, String reason, long nowNanos) {
    assignments.fail(worker, work);
    failures = failures.length == 0 ? new int[options.shards()] : failures;
    survives(
        new MasterCore.FailedWork(worker, state.step(), work.shard(), reason),
        ++failures[work.shard()],
        nowNanos);
  }

  @Override
  boolean hasFailures(int shard) {
    return failures.length > 0;
  }

  @Override
  void broken(MasterCore.ReduceFailed failed) {
    if (failed.number() == round) {
      abort("step " + state.step() + ": " + failed.reason());
    }
  }

  @Override
  void tick(long nowNanos, int workers) {
    boolean awaitsJoiners = hasAllResults() && !replicas.copying().isEmpty();
    copyWait.observe(awaitsJoiners || phase == Phase.ADOPTING, replicas.copying().size(), nowNanos);
    if (phase == Phase.ADOPTING && !replicas.copying().contains(own)) {
      chooseSource(nowNanos);
    } else if (awaitsJoiners
        && copyWait.isOverdue(workNanos(nowNanos), present(nowNanos).size() < 2)) {
      abandonCopies(nowNanos);
    } else if (phase == Phase.GATHERING && !awaited.contains(own)) {
      dropLateMembers(nowNanos);
    }
    if (isOver()) {
      return;
    }
    if (workers == 0) {
      begin(nowNanos);
    } else if (workNanos(nowNanos) > options.limits().stepTimeout().toNanos()) {
      String limit = " took more than " + options.limits().stepTimeout();
      abort("step " + state.step() + limit + ", still " + delay() + timeOutAdvice());
    } else {
      gatherIfReady(nowNanos);
      noticeStall(tally.beganNanos(), nowNanos, () -> "step " + state.step() + " is " + delay());
    }
  }

  /** The time of the present step, without its waits for copies. */
  private long workNanos(long nowNanos) {
    return nowNanos - tally.beganNanos() - copyWait.waitedNanos();
  }

  private String delay() {
    if (phase == Phase.GATHERING) {
      return "waiting for the total on " + awaited + repetition;
    }
    if (phase == Phase.ADOPTING) {
      return "waiting for the newer state of "
          + ahead().map(its -> its.getKey().value()).orElse("a lost worker");
    }
    return replicas.copying().isEmpty()
        ? "missing: " + assignments.culprits() + repetition
        : "waiting for a copy of the state on " + replicas.copying();
  }

  @Override
  void forgetLane(NodeId worker, int lane) {
    assignments.forgetLane(worker, lane);
  }

  @Override
  boolean isWanted(NodeId worker, Work work) {
    return work.step() == state.step() && assignments.isWanted(worker, work);
  }

  // No vector passes through this master, so it knows no result that could be delivered.

  @Override
  boolean isKnown(Work work) {
    return false;
  }

  @Override
  boolean isDone(Work work) {
    return false;
  }

  @Override
  Optional<float[]> vector(long version, int vector) {
    return Optional.empty();
  }

  @Override
  void deliver(Work work, ShardResult result, long nowNanos) {
    throw new AssertionError("a result reached the master of replicas");
  }

  @Override
  void reduced(MasterCore.Reduced reduced, int workers) {
    throw new AssertionError("the master of replicas reduces nothing");
  }

  @Override
  void spoiled(MasterCore.Spoiled spoiled) {
    throw new AssertionError("the master of replicas reduces nothing");
  }
}
