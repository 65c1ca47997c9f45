package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.apply.Applier;
import io.quorate.consensus.raft.apply.Commands;
import io.quorate.consensus.raft.apply.Group;
import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.LogIds;
import io.quorate.consensus.raft.core.LogView;
import io.quorate.consensus.raft.core.Member;
import io.quorate.consensus.raft.core.MemberView;
import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.MessageCodec;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.SnapshotMark;
import io.quorate.consensus.raft.storage.Journal;
import io.quorate.consensus.raft.storage.JournalKeeper;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.storage.CorruptionException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the effects of one group's core: on the journal, the network, the snapshot files and the
 * applier. Owned by the host's loop.
 *
 * <p>Rules of stopping: a failed write or sync, damaged or contradicting data and a broken
 * invariant stop the group on this node for good. Nothing is retried that could be acknowledged
 * without being durable; only a restart reads again what really survived. A state machine that
 * cannot go on stops nothing but itself: the log and the vote of its node count as before.
 */
public final class RaftDriver<C, R> implements Journal.Durable {
  private static final Logger log = LoggerFactory.getLogger(RaftDriver.class);

  public final CompletableFuture<Void> started = new CompletableFuture<>();
  private final NodeHost host;
  private final Group<C, R> group;
  private final EventLoop loop;
  private final RaftOptions options;
  private final Applier<C, R> applier;
  private final JournalKeeper journal;
  private final Snapshots<C, R> snapshots;
  private final Callers<C, R> callers;
  private final StatusBoard<C, R> board;
  private final Sender sender;
  private final Pending pending;
  private final Contacts contacts;
  private final Removal removal;
  private final Eligibility eligibility;
  private final Relay<C, R> relay;
  private final GroupMemory.Part memory;
  private final FullDisks fullDisks;
  private final Proposals<C, R> proposals;
  private final LeaderCalls calls;
  private final Quiescence rest;
  private final WorkSchedule schedule;
  private final TimeEntries timeEntries = new TimeEntries();
  private RaftCore core;
  private boolean stopped;
  private final LongPredicate tick = this::tick;

  /** True while the {@link Ticker} calls this group. */
  private boolean ticking;

  /** True if commands or reads of this node may be waiting. */
  private boolean called;

  private volatile OperationException failure;

  RaftDriver(NodeHost host, Group<C, R> group) {
    this.host = host;
    this.group = group;
    this.loop = host.loop();
    this.options = host.options();
    Environment environment = host.environment();
    this.applier =
        new Applier<>(
            group.executor(host.applyLoop(), environment.callbackExecutor()),
            group.readAnywhere(),
            environment.clock()::monotonicNanos,
            new Commands<>(group, options.sessionTimeout().toMillis(), environment.metrics()),
            this::applierStopped);
    this.journal = new JournalKeeper(() -> group.isOwn() && host.isDiskLow());
    this.snapshots = new Snapshots<>(this, host, group.name(), applier, journal);
    this.callers = new Callers<>(this, host, group);
    this.pending = new Pending(environment, loop);
    this.contacts =
        new Contacts(environment.self(), group.name(), 4 * options.electionTimeout().toNanos());
    this.removal = new Removal(this);
    this.calls = new LeaderCalls(this, contacts, options.electionTimeout().toNanos());
    this.sender = new Sender(host, group.id(), contacts);
    this.rest = new Quiescence(this, host);
    this.schedule = new WorkSchedule(options);
    this.relay = new Relay<>(this, host, group);
    this.memory = host.memory().open();
    this.fullDisks = new FullDisks(this);
    Admission<C, R> admission =
        new Admission<>(
            group,
            environment.self(),
            journal,
            host.memory(),
            () -> fullDisks.shortage(core.log().configuration()));
    this.proposals = new Proposals<>(this, journal, admission, options.sessionTimeout().toMillis());
    this.eligibility = new Eligibility(this, journal, options);
    Electorate first = SnapshotMark.initial(group.members()).configuration();
    this.board =
        new StatusBoard<>(
            environment,
            group.name(),
            applier,
            new RaftStatus(Role.FOLLOWER, 0, Optional.empty(), 0, 0, 0, 0, first.configuration()));
  }

  /** Recovers, then takes part; called once the log of the node is open. */
  void start() {
    board.meters().open();
    journal.open(host.journal(group.name(), this));
    new Startup<>(host, group, snapshots, journal)
        .run()
        .whenComplete(
            (recovered, error) -> {
              if (error != null) {
                fail("cannot recover the stored state", error);
              } else if (!stopped) {
                begin(recovered);
              }
            });
  }

  /** The name of the group. */
  public String group() {
    return group.name();
  }

  public EventLoop loop() {
    return loop;
  }

  /** The commands and reads of this node. */
  public Callers<C, R> callers() {
    return callers;
  }

  /** Null until this node has recovered its state. */
  RaftCore core() {
    return core;
  }

  /** Receives the commands of other nodes. */
  Relay<C, R> relay() {
    return relay;
  }

  Proposals<C, R> proposals() {
    return proposals;
  }

  public LeaderCalls calls() {
    return calls;
  }

  FullDisks fullDisks() {
    return fullDisks;
  }

  GroupMemory.Part memory() {
    return memory;
  }

  Snapshots<C, R> snapshots() {
    return snapshots;
  }

  Applier<C, R> applier() {
    return applier;
  }

  public StatusBoard<C, R> board() {
    return board;
  }

  public Pending pending() {
    return pending;
  }

  Environment environment() {
    return host.environment();
  }

  StateMachine<C, R> machine() {
    return group.machine();
  }

  /** The reason why the group or its state machine has stopped here; null if both run. */
  public OperationException failure() {
    OperationException end = failure;
    return end != null ? end : applier.failure();
  }

  /** As {@link io.quorate.consensus.replica.Replica#confirmedNanos}. */
  OptionalLong confirmedNanos() {
    return !isRunning() ? OptionalLong.empty() : core.confirmedNanos(nowNanos());
  }

  /** The reason why no leader answers, for a caller that has waited for one. */
  String whyNoLeader() {
    if (core == null) {
      return "this node is still reading its files";
    }
    if (core.leader().isPresent() && !leads() && !isStranger()) {
      return "the leader "
          + core.leader().get()
          + " does not answer in time; on a slow network, see RaftOptions.withElectionTimeout"
          + trouble();
    }
    if (host.wasRepaired(group.name()) && core.log().configuration().voters().isEmpty()) {
      return "the files of "
          + environment().self()
          + " were damaged, and it waits for a leader with the data; if most members are damaged,"
          + " see RaftNode.unsafeForceMembers for an intact one, or restore a backup elsewhere";
    }
    String why =
        removal.isCertain()
            ? removal.reason()
            : contacts.whyNoLeader(core.log().configuration(), nowNanos()) + removal.findings();
    if (core.isDoubted()) {
      why +=
          "; the directory of "
              + host.environment().self()
              + " is a copy, which has no vote until it has caught up or all voters are reachable";
    }
    return why + trouble();
  }

  /** A problem of this node, to append to an error; empty if there is none. */
  String trouble() {
    return eligibility.obstacle().isEmpty() ? "" : "; here " + eligibility.obstacle();
  }

  public long nowNanos() {
    return host.environment().clock().monotonicNanos();
  }

  Optional<NodeId> leader() {
    return core == null ? Optional.empty() : core.leader();
  }

  boolean isStopped() {
    return stopped;
  }

  /** Returns whether this node has recovered its state and has not stopped. */
  boolean isRunning() {
    return core != null && !stopped;
  }

  boolean leads() {
    return isRunning() && core.role() == Role.LEADER;
  }

  /** The members of the group, as this node knows them; available once it has recovered. */
  MemberView view() {
    return core.view();
  }

  void received(NodeId from, ByteReader in) {
    if (!isRunning()) {
      return;
    }
    long birth = in.int64();
    if (birth < 1) {
      throw in.malformed("a directory id of " + birth);
    }
    Message message = MessageCodec.INSTANCE.read(in);
    in.expectEnd();
    long nowNanos = nowNanos();
    contacts.heard(from, birth, nowNanos);
    checkEligibility();
    if (message instanceof Message.Rest) {
      // A resting group has no ticks, so a snapshot that is due must be taken now.
      limitMemory();
    }
    step(new Input.Receive(new Member(from, birth), message, nowNanos));
    if (message instanceof Message.Append append && from.equals(core.leader().orElse(null))) {
      callers.freshness().heard(append.commitIndex(), nowNanos);
    } else if (message instanceof Message.AppendReply && core.mayRest()) {
      restAtOnce();
    }
  }

  /** Lets an idle group rest now, since the next tick would first send another heartbeat. */
  private void restAtOnce() {
    if (!stopped && hasNoWork() && eligibility.obstacle().isEmpty()) {
      // This comes first, since truncating the log would wake a resting group.
      limitMemory();
      step(new Input.Rest(host.pulse().life(), nowNanos()));
    }
  }

  public void snapshot(Consumer<Optional<Throwable>> done) {
    snapshots.take(done);
  }

  /** Changes the members without a majority; completes {@code reply} when that is committed. */
  public void force(Electorate target, Reply<Void> reply) {
    log.error(
        "raft members forced, entries that only other members had are lost group={} members={}",
        group.name(),
        target);
    step(new Input.ForceConfiguration(target, nowNanos()));
    awaitCommit(core.log().configurationIndex(), reply);
  }

  private void awaitCommit(long index, Reply<Void> reply) {
    if (core.commitIndex() >= index) {
      reply.settle(null, null);
    } else if (!reply.isDone()) {
      loop.schedule(host.ticker().intervalNanos(), () -> awaitCommit(index, reply));
    }
  }

  void step(Input input) {
    if (stopped) {
      return;
    }
    List<Effect> effects;
    try {
      effects = core.step(input);
    } catch (RuntimeException e) {
      fail("invariant broken", e);
      return;
    }
    // Before any message leaves: nobody may learn of more than readers here wait for, nor of the
    // end of a lease later than they do.
    board.lease(core.lease());
    for (int i = 0; i < effects.size() && !stopped; i++) {
      perform(effects.get(i));
    }
    if (!stopped) {
      board.update(core);
      if (input instanceof Input.Propose
          || input instanceof Input.Receive i && i.message() instanceof Message.Append) {
        schedule.postpone(input.nowNanos(), core.calmNanos(), !ticking);
      }
      noteRest();
    }
  }

  @Override
  public void durable(long unit) {
    if (!isRunning()) {
      return;
    }
    long persist = journal.durable(unit);
    step(new Input.Stored(persist, nowNanos()));
    sender.release(persist);
  }

  @Override
  public void failed(RuntimeException cause) {
    // The next leader need not wait until the others notice this node's silence.
    leave();
    fail("the log has stopped, restart this node once its disk works again", cause);
  }

  /** Stops taking part, for good. */
  void fail(String what, Throwable cause) {
    if (stopped) {
      return;
    }
    log.error("raft stopped group={} reason={}", group.name(), what, cause);
    String remedy =
        Failures.cause(cause) instanceof CorruptionException
            ? "; restart the node with RaftOptions.withRepair to fetch the state again"
            : "";
    stop(new RaftStoppedException(group.name() + ": " + what + ": " + cause + remedy, cause));
    started.completeExceptionally(cause);
  }

  /** If this node leads, asks another one to campaign and steps down. */
  void leave() {
    if (core != null) {
      step(new Input.Leave(nowNanos()));
    }
  }

  /** Stops taking part. */
  void close() {
    if (!stopped) {
      stop(new RaftStoppedException(group.name() + ": closed", null));
      board.meters().close();
      started.completeExceptionally(failure);
    }
  }

  /** The identity of the log to which this node would append. */
  long logId() {
    return LogIds.of(core.term());
  }

  LogView log() {
    return core.log();
  }

  private void stop(RaftStoppedException why) {
    stopped = true;
    failure = why;
    proposals.close(why);
    callers.close(why);
    pending.close(why);
    applier.close(why);
    group.end(host.applyLoop());
    sender.close();
    memory.close();
    rest.close();
    calls.close();
    board.stopped();
  }

  private void begin(RaftCore recovered) {
    core = recovered;
    schedule.dueAt(nowNanos());
    sender.begin(core.member().birth());
    reserveConnections();
    contacts.heard(core.member().id(), core.member().birth(), nowNanos());
    log.info(
        "raft started group={} term={} lastIndex={}",
        group.name(),
        core.term(),
        core.log().lastIndex());
    if (isStranger()) {
      log.warn("raft member is inactive reason={}", whyNoLeader());
    }
    board.update(core);
    applier.resume();
    if (applier.failure() == null) {
      started.complete(null);
    } else {
      started.completeExceptionally(applier.failure());
    }
    awake();
  }

  private void reserveConnections() {
    core.log().configuration().members().forEach(environment().transport()::reserveConnection);
  }

  /** Repeats and expires the commands and reads of this node at each tick, until none waits. */
  void awaitCallers() {
    called = true;
    awake();
  }

  /** Has {@link #tick} called until the group is idle. */
  void awake() {
    if (!stopped && !ticking) {
      ticking = true;
      host.ticker().add(tick);
    }
  }

  /** Returns whether this node is not a member, so that it may wait for ever. */
  boolean isStranger() {
    return core != null && (contacts.isStranger(core.log().configuration()) || removal.isCertain());
  }

  /** Returns whether this node gets no entries, since it was removed or has not been added. */
  boolean isOutside() {
    return core != null
        && core.leader().isEmpty()
        && (isStranger() || core.log().configuration().voters().isEmpty());
  }

  /** A node that this group relied on while it rested has fallen silent, or was restarted. */
  void leaderSilent() {
    if (isRunning()) {
      callers.freshness().restEnds(core, nowNanos());
    }
    step(new Input.Wake(true, nowNanos()));
  }

  /** Does the work that is due; returns false if there will be none until {@link #awake}. */
  boolean tick(long nowNanos) {
    if (called && !stopped) {
      callers.expire();
      callers.retry();
      called = !callers.isIdle();
    }
    if (stopped || !called && (core == null || core.resting())) {
      ticking = false;
      return false;
    }
    if (core != null && schedule.isDue(nowNanos)) {
      work();
    }
    return true;
  }

  private void work() {
    journal.retry();
    checkEligibility();
    removal.look(core.leader(), core.log().configuration());
    step(new Input.Tick(nowNanos()));
    if (leads()) {
      confirmedNanos().ifPresent(callers.freshness()::contactAt);
      eligibility.handOverIfDue(core.log().configuration());
    }
    if (core.role() == Role.LEADER) {
      if (nextEntryMillis() <= core.logTimeMillis()) {
        step(new Input.Propose(List.of(Proposal.noop()), nowNanos()));
      } else if (core.mayRest() && hasNoWork()) {
        step(new Input.Rest(host.pulse().life(), nowNanos()));
      }
    }
    limitMemory();
    schedule.worked(nowNanos(), core.calmNanos());
  }

  private void limitMemory() {
    snapshots.takeIfDue(snapshots.dueBytes(group.snapshotLogBytes(options.snapshotLogBytes())));
    countMemory();
    if (!host.memory().shortage().isEmpty()) {
      snapshots.compactAgain();
    }
    host.relieveMemory();
  }

  void countMemory() {
    if (!stopped) {
      memory.set(core.log().memoryBytes(), applier.stateBytes());
    }
  }

  /** The reason why this node would decline the leadership now, if it would. */
  Optional<String> whyNotLead() {
    if (!isRunning()) {
      return Optional.of("the group is not running");
    }
    // A resting group has not noticed any change.
    eligibility.check(core.commitIndex());
    return Optional.of(eligibility.obstacle()).filter(obstacle -> !obstacle.isEmpty());
  }

  private void checkEligibility() {
    eligibility.check(core.commitIndex());
    if (journal.isFull() && core.role() != Role.LEADER) {
      core.leader().ifPresent(fullDisks::report);
    }
  }

  private void applierStopped(RaftStoppedException why) {
    log.error(
        "raft has stopped applying entries group={} reason={}",
        group.name(),
        why.getMessage(),
        why);
    board.meters().applierStopped();
    loop.execute(
        () -> {
          if (isRunning()) {
            step(new Input.Wake(false, nowNanos()));
            awake();
            board.wakeFollowers();
          }
        });
  }

  private long nextEntryMillis() {
    return timeEntries.nextMillis(
        applier.nextDeadlineMillis(), core.log().lastTimeMillis(), journal.isFull());
  }

  /** Returns whether this leader would send only heartbeats. */
  private boolean hasNoWork() {
    return group.mayRest()
        && callers.isIdle()
        && proposals.isIdle()
        && calls.isIdle()
        && nextEntryMillis() - core.logTimeMillis() > options.electionTimeout().toMillis()
        && applier.appliedIndex() == core.commitIndex();
  }

  private void noteRest() {
    if (rest.hasChanged(core)) {
      rest.follow(core, nextEntryMillis());
      countMemory();
      if (!core.resting()) {
        awake();
      }
    }
  }

  /** Ends the rest of the group, for example since a member has returned that may lack entries. */
  void endRest() {
    if (core.resting()) {
      step(new Input.Wake(false, nowNanos()));
    }
  }

  /**
   * A member asks for the voters while it has no leader. With a new directory it does not campaign,
   * so a group that rests without it would not notice it otherwise.
   */
  void askedForMembers(NodeId from) {
    if (leads()
        && core.log().configuration().votes(from)
        && !core.restingMembers().contains(from)) {
      endRest();
    }
  }

  private void perform(Effect effect) {
    if (effect instanceof Effect.Send e) {
      sender.send(e, journal.durablePersist());
    } else if (effect instanceof Effect.Persist e) {
      persist(e);
    } else if (effect instanceof Effect.Apply e) {
      applier.apply(e.firstIndex(), e.entries(), proposals.committed(e.firstIndex(), e.entries()));
      board.meters().committed(e.entries().size());
      snapshots.grew(e.bytes());
      schedule.committed(e.bytes());
    } else if (effect instanceof Effect.Accepted e) {
      proposals.accepted(e.firstIndex(), e.term());
    } else if (effect instanceof Effect.Refused e) {
      proposals.refused("refused: " + e.reason() + trouble());
    } else if (effect instanceof Effect.ReadReady e) {
      callers.reads().ready(e.id(), e.index());
    } else if (effect instanceof Effect.ReadFailed e) {
      callers.reads().failed(e.id());
    } else if (effect instanceof Effect.Became e) {
      became(e);
    } else if (effect instanceof Effect.Reconfigured e) {
      reserveConnections();
      log.info(
          "raft members changed group={} index={} members={}",
          group.name(),
          e.index(),
          e.configuration());
    } else if (effect instanceof Effect.ChangeEnded e) {
      calls.changeEnded(e.refusal());
    } else if (effect instanceof Effect.TransferEnded e) {
      calls.transferEnded(e.handedOver());
    } else if (effect instanceof Effect.SendChunk e) {
      snapshots.sendChunk(e);
    } else if (effect instanceof Effect.StoreChunk e) {
      snapshots.storeChunk(e);
    } else if (effect instanceof Effect.Restore e) {
      snapshots.restore(e);
    } else {
      throw new AssertionError("unhandled effect " + effect);
    }
  }

  private void persist(Effect.Persist unit) {
    try {
      journal.append(unit);
    } catch (RuntimeException e) {
      fail("cannot append to the log", e);
    }
  }

  private void became(Effect.Became now) {
    log.info(
        "raft became group={} role={} term={} leader={}",
        group.name(),
        now.role(),
        now.term(),
        now.leader().map(NodeId::value).orElse("none"));
    if (now.role() == Role.LEADER) {
      timeEntries.elected(core.logTimeMillis());
      board.meters().elected();
    } else {
      proposals.leadershipLost();
    }
    schedule.dueAt(nowNanos());
    callers.follow(now.leader());
  }

  void transmit(NodeId to, Message message) {
    sender.transmit(to, message);
  }
}
