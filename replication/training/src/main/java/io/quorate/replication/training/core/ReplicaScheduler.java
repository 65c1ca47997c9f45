package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.core.TrainingMessage.Task;
import io.quorate.replication.training.core.TrainingMessage.Work;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/**
 * The steps of a job of replicas, whose master has no vectors. A failed round is repeated without
 * its culprit. Rounds begin at a random number, and so identify a state.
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
final class ReplicaScheduler extends LockStepScheduler {
  private final NodeId own;
  private final int parameters;
  private final ReplicaTracker replicas = new ReplicaTracker();
  private final CopyWaitPolicy copyWait;

  /** The stamp of the present state. */
  private ReplicaStamp stamp;

  private long copies;

  /** The members that lack the total. */
  private final Set<NodeId> awaited = new TreeSet<>();

  /** The time at which the master's own replica last answered a roster. */
  private long ownTotalNanos;

  private boolean hasCommitted;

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
    this.savedStep = start.isSaved() ? state.step() : -1;
    this.copyWait = new CopyWaitPolicy(options.limits(), nowNanos);
    serveWaitingCalls();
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
    return peers.active().stream().filter(worker -> mayHold(worker, nowNanos)).toList();
  }

  @Override
  boolean admit(NodeId worker, long nowNanos) {
    if (!isAvailable(worker, nowNanos) || !isAvailable(own, nowNanos) || beginAdoption(nowNanos)) {
      return false;
    }
    if (!isCurrent(worker)) {
      copy(worker, own, stamp);
      return false;
    }
    return true;
  }

  @Override
  boolean open(long nowNanos) {
    assignments.divide(owners(present(nowNanos).stream()), members, 0, nowNanos);
    return true;
  }

  @Override
  Task task(Work work, long held) {
    return new Task(work, state.step(), false, false, held, false);
  }

  @Override
  boolean canSave() {
    return !isBusy();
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
    phase = Phase.CHANGING;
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
      setStamp(order.state());
      advance(state.at(stamp.step()), true, nowNanos);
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
  boolean mayHold(NodeId worker, long nowNanos) {
    return isAvailable(worker, nowNanos) && isCurrent(worker);
  }

  @Override
  Collection<NodeId> chooseMembers(long nowNanos) {
    boolean isReady = replicas.copying().isEmpty() && isAvailable(own, nowNanos);
    return isReady ? present(nowNanos) : List.of();
  }

  @Override
  void gather(List<PeerMessage.Member> roster, long nowNanos) {
    awaited.clear();
    awaited.addAll(members);
    List<Integer> holders =
        assignments.holders().stream().map(List.copyOf(members)::indexOf).toList();
    effects.add(
        new MasterCore.GatherReplicas(
            new ReplicaMessage.HolderRoster(
                roundId(), roster, holders, stampAfter(state.step() + 1))));
  }

  void answered(MasterCore.RosterAnswered answer) {
    NodeId member = answer.member();
    long nowNanos = answer.nowNanos();
    if (!isExchanging() || answer.number() != round || !awaited.remove(member)) {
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
      repeat(reason, nowNanos);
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
    countHeldResults(members.size() > 1);
    effects.add(new MasterCore.CommitRound(roundId(), List.copyOf(members), tally.loss().weight()));
    hasCommitted = true;
    copyWait.stepped(nowNanos - tally.beganNanos());
    setStamp(stampAfter(state.step() + 1));
    members.forEach(member -> replicas.holds(member, stamp));
    commit(state.at(stamp.step()), true, 0, nowNanos);
  }

  @Override
  boolean isScheduled(long step) {
    int every = options.limits().checkpointEvery();
    return every > 0 && step % every == 0;
  }

  private void setStamp(ReplicaStamp next) {
    stamp = next;
    copyWait.restart();
    suspensions.reduced();
  }

  @Override
  void repeat(String reason, long nowNanos) {
    super.repeat(reason, nowNanos);
    serveWaitingCalls();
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

  @Override
  void loseMember(NodeId member, String reason, long nowNanos) {
    if (isNeeded(member)) {
      repeat(reason, nowNanos);
    } else {
      members.remove(member);
      awaited.remove(member);
      commitIfReady(nowNanos);
    }
  }

  @Override
  void tick(long nowNanos, int workers) {
    boolean awaitsJoiners = hasAllResults() && !replicas.copying().isEmpty();
    copyWait.observe(awaitsJoiners || phase == Phase.CHANGING, replicas.copying().size(), nowNanos);
    if (phase == Phase.CHANGING && !replicas.copying().contains(own)) {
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
    } else if (checkDuration(nowNanos)) {
      gatherIfReady(nowNanos);
    }
  }

  @Override
  long workNanos(long nowNanos) {
    return nowNanos - tally.beganNanos() - copyWait.waitedNanos();
  }

  @Override
  String delay() {
    if (phase == Phase.GATHERING) {
      return "waiting for the total on " + awaited + repetition();
    }
    if (phase == Phase.CHANGING) {
      return "waiting for the newer state of "
          + ahead().map(its -> its.getKey().value()).orElse("a lost worker");
    }
    return replicas.copying().isEmpty()
        ? missingResults()
        : "waiting for a copy of the state on " + replicas.copying();
  }

  // Workers hold their results in every round, so no vector passes through this master.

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
