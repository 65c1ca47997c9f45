package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Role;
import io.quorate.consensus.raft.apply.EntryApplier;
import io.quorate.consensus.raft.apply.LocalGroupConfig;
import io.quorate.consensus.raft.core.Effect;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Input;
import io.quorate.consensus.raft.core.MemberIncarnation;
import io.quorate.consensus.raft.core.Message;
import io.quorate.consensus.raft.core.MessageCodec;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.core.RaftCore;
import io.quorate.consensus.raft.core.RaftEntry;
import io.quorate.consensus.raft.node.outcome.DivergenceRepair;
import io.quorate.consensus.raft.node.outcome.OutcomeComparison;
import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.consensus.raft.storage.Journal;
import io.quorate.consensus.raft.storage.JournalDriver;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.storage.CorruptionException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Performs the effects of one group's core: on the journal, the network, the snapshot files and the
 * applier. Owned by the host's loop.
 *
 * <p>A failed write or sync, damaged or inconsistent data, or a broken invariant stops the group on
 * this node until a restart. No operation is retried if its data could then be acknowledged without
 * being durable; only a restart reads which data is really on disk. A failed state machine stops
 * only itself: the log and the vote of its node still count.
 */
public final class RaftDriver<C, R> implements Journal.Durable, GroupState.Driver {
  /** The entry in which the first leader records the directories of the initial members. */
  private static final long BOOTSTRAP_INDEX = 2;

  /** The time in which further entries may take a new commit index to the followers. */
  private static final long ANNOUNCE_NANOS = 1_000_000;

  private static final Logger log = LoggerFactory.getLogger(RaftDriver.class);

  public final CompletableFuture<Void> started = new CompletableFuture<>();

  /** Completes when the group is closed; fails when an error stops it or its state machine. */
  public final CompletableFuture<Void> ended = new CompletableFuture<>();

  private final RaftNodeResources node;
  private final LocalGroupConfig<C, R> group;
  private final GroupState<C, R> state;
  private final EntryApplier<C, R> applier;
  private final JournalDriver journal;
  private final PeerContactTracker contacts;
  private final Sender sender;
  private final ChainRouter chains;
  private final SnapshotCoordinator<C, R> snapshots;
  private final LogReader reader;
  private final PublishedGroupStatus<C, R> publishedStatus;
  private final RemovalDetector removal;
  private final FullDiskTracker fullDisks;
  private final PendingAdminCalls calls;
  private final LeaderEligibility eligibility;
  private final PartialPartitionMonitor partitionMonitor;
  private final UnavailabilityDiagnosis diagnosis;
  private final OutcomeComparison comparison;
  private final ProposalPipeline<C, R> proposals;
  private final RequestForwarder<C, R> forwarder;
  private final LocalRequestRouter<C, R> requestRouter;
  private final GroupQuiescence quiescence;
  private final WorkSchedule schedule;
  private final TimeEntryScheduler timeEntries = new TimeEntryScheduler();
  private final LongPredicate tick = this::tick;

  /** The core of {@link #state}; null until this node has recovered. */
  private RaftCore core;

  /** True while the {@link GroupTicker} calls this group. */
  private boolean ticking;

  /** True while {@link #announce} is scheduled. */
  private boolean announcing;

  RaftDriver(RaftNodeResources node, LocalGroupConfig<C, R> group) {
    Environment environment = node.environment();
    this.node = node;
    this.group = group;
    this.state = new GroupState<>(node, group, this);
    this.applier = state.applier();
    this.journal = state.journal();
    this.contacts =
        new PeerContactTracker(
            state.self(), group.name(), 4 * node.options().electionTimeout().toNanos());
    this.sender = new Sender(node, group.id(), contacts);
    this.chains = new ChainRouter(state);
    this.snapshots = new SnapshotCoordinator<>(state, sender);
    this.reader = new LogReader(state, snapshots);
    this.publishedStatus = new PublishedGroupStatus<>(environment, group, applier);
    this.removal = new RemovalDetector(state.scope(), environment, group.name());
    this.fullDisks = new FullDiskTracker(environment, group.id());
    this.calls = new PendingAdminCalls(state, contacts);
    this.eligibility = new LeaderEligibility(state, snapshots, calls);
    this.partitionMonitor = new PartialPartitionMonitor(state, eligibility, calls);
    this.diagnosis = new UnavailabilityDiagnosis(state, contacts, removal, eligibility);
    this.comparison = new OutcomeComparison(state, new DivergenceRepair(state, snapshots));
    this.proposals =
        new ProposalPipeline<>(
            state,
            new CommandAdmission<>(state, () -> fullDisks.shortage(core.log().configuration())));
    this.forwarder = new RequestForwarder<>(state, proposals, calls, diagnosis);
    this.requestRouter = new LocalRequestRouter<>(state, publishedStatus, forwarder, diagnosis);
    this.quiescence = new GroupQuiescence(state, requestRouter.freshness());
    this.schedule = new WorkSchedule(node.options());
  }

  /** Recovers, then takes part; called once the log of the node is open. */
  void start() {
    publishedStatus.meters().open();
    journal.open(node.journal(group, state.scope(), this));
    new GroupStateLoader<>(state, snapshots)
        .run()
        .whenComplete((recovered, error) -> {
          if (error != null) {
            fail("cannot recover the stored state", FailureInspector.cause(error));
          } else if (!state.isStopped()) {
            begin(recovered);
          }
        });
  }

  /** The name of the group. */
  public String group() {
    return group.name();
  }

  /** The scope of the group on its loop; closes when the group stops. */
  public Scope scope() {
    return state.scope();
  }

  /** The commands and reads of this node. */
  public LocalRequestRouter<C, R> requestRouter() {
    return requestRouter;
  }

  public PendingAdminCalls calls() {
    return calls;
  }

  /** The access of operators to this group. */
  public GroupInspection inspection() {
    return new GroupInspection(state, eligibility, partitionMonitor, proposals, started);
  }

  public PublishedGroupStatus<C, R> publishedStatus() {
    return publishedStatus;
  }

  /** The reason why the group or its state machine has stopped here; null if both run. */
  public OperationException failure() {
    return state.failure();
  }

  GroupState<C, R> state() {
    return state;
  }

  /** Receives the commands of other nodes. */
  RequestForwarder<C, R> forwarder() {
    return forwarder;
  }

  FullDiskTracker fullDisks() {
    return fullDisks;
  }

  SnapshotCoordinator<C, R> snapshots() {
    return snapshots;
  }

  PartialPartitionMonitor partitionMonitor() {
    return partitionMonitor;
  }

  UnavailabilityDiagnosis diagnosis() {
    return diagnosis;
  }

  OutcomeComparison comparison() {
    return comparison;
  }

  @Override
  public void compareOutcomes() {
    comparison.hurry();
  }

  GroupQuiescence quiescence() {
    return quiescence;
  }

  void receivedInChain(NodeId from, ByteReader in) {
    chains.received(from, in).ifPresent(leader -> received(leader, in));
  }

  void received(NodeId from, ByteReader in) {
    if (!state.isRunning()) {
      return;
    }
    long birth = in.int64();
    if (birth < 1) {
      throw in.malformed("a directory id of " + birth);
    }
    Message message = MessageCodec.INSTANCE.read(in);
    in.expectEnd();
    long nowNanos = state.nowNanos();
    contacts.heard(from, birth, nowNanos);
    checkEligibility();
    if (message instanceof Message.Rest) {
      // A resting group has no ticks, so a snapshot that is due must be taken now.
      limitMemory();
    }
    step(new Input.Receive(new MemberIncarnation(from, birth), message, nowNanos));
    if (message instanceof Message.Append append && from.equals(core.leader().orElse(null))) {
      requestRouter.freshness().heard(append.commitIndex(), nowNanos);
    } else if (message instanceof Message.AppendReply reply) {
      reader.answered(from, reply);
      if (reply.success()) {
        chains.answered(from, nowNanos);
      }
      if (core.mayRest()) {
        restAtOnce();
      }
    }
  }

  /** Lets an idle group rest now, since the next tick would first send another heartbeat. */
  private void restAtOnce() {
    if (!state.isStopped() && hasNoWork() && eligibility.obstacle().isEmpty()) {
      // This comes first, since truncating the log would wake a resting group.
      limitMemory();
      step(new Input.Rest(node.heartbeats().life(), state.nowNanos()));
    }
  }

  public void snapshot(Consumer<Optional<Throwable>> done) {
    snapshots.take(done);
  }

  /** Begins a {@link MemberChange}. */
  public void changeMembers(
      UnaryOperator<Electorate> target, Duration timeout, ReplyFuture<Void> reply) {
    new MemberChange(forwarder, target, timeout, reply).begin();
  }

  @Override
  public void step(Input input) {
    if (state.isStopped()) {
      return;
    }
    long committedBefore = core.commitIndex();
    List<Effect> effects;
    try {
      effects = core.step(input);
    } catch (RuntimeException e) {
      // No effect of this step has been performed, so its commands were not sent.
      proposals.refused(group.name() + ": invariant broken: " + e);
      fail("invariant broken", e);
      return;
    }
    // This precedes all messages: no other node may learn of a commit index that local readers do
    // not wait for yet, or learn of the end of a lease before they do.
    publishedStatus.stepped(core);
    if (core.commitIndex() > committedBefore && !(input instanceof Input.SnapshotReceived)) {
      publishedStatus.meters().committed(core.commitIndex() - committedBefore);
    }
    for (int i = 0; i < effects.size() && !state.isStopped(); i++) {
      perform(effects.get(i));
    }
    if (!state.isStopped()) {
      chains.flush();
      publishedStatus.update(core);
      if (input instanceof Input.Propose
          || input instanceof Input.Receive i && i.message() instanceof Message.Append) {
        schedule.postpone(input.nowNanos(), core.calmNanos(), !ticking);
      }
      noteRest();
      if (core.commitIndex() > committedBefore && !announcing && hasCommittedAll()) {
        announceLater();
      }
    }
  }

  private boolean hasCommittedAll() {
    return state.leads() && core.commitIndex() == core.log().lastIndex();
  }

  private void announceLater() {
    long index = core.commitIndex();
    announcing = true;
    state.scope().later(ANNOUNCE_NANOS, () -> announce(index));
  }

  /** Without this, followers would apply the last entries only at the next heartbeat. */
  private void announce(long index) {
    announcing = false;
    if (hasCommittedAll() && core.commitIndex() == index) {
      step(new Input.Announce(state.nowNanos()));
    } else if (hasCommittedAll()) {
      announceLater();
    }
  }

  @Override
  public void durable(long unit) {
    if (!state.isRunning()) {
      return;
    }
    long persist = journal.durable(unit);
    step(new Input.Stored(persist, state.nowNanos()));
    sender.release(persist);
  }

  @Override
  public void ready() {
    try {
      journal.retry();
    } catch (RuntimeException e) {
      fail("cannot write the waiting entries to the log", e);
    }
  }

  @Override
  public void failed(RuntimeException cause) {
    // The next leader need not wait until the others notice this node's silence.
    leave();
    fail("the log has stopped, restart this node once its disk works again", cause);
  }

  @Override
  public void fail(String what, Throwable cause) {
    if (state.isStopped()) {
      return;
    }
    log.error("raft stopped group={} reason={}", group.name(), what, cause);
    String remedy =
        FailureInspector.cause(cause) instanceof CorruptionException
            ? "; restart the node with RaftOptions.withRepair to fetch the state again"
            : "";
    stop(new RaftStoppedException(group.name() + ": " + what + ": " + cause + remedy, cause));
    started.completeExceptionally(cause);
    ended.completeExceptionally(failure());
  }

  /** If this node leads, asks another one to campaign and steps down. */
  void leave() {
    if (core != null) {
      step(new Input.Leave(state.nowNanos()));
    }
  }

  /** Stops taking part. */
  void close() {
    if (!state.isStopped()) {
      stop(new RaftStoppedException(group.name() + ": closed", null));
      publishedStatus.meters().close();
      started.completeExceptionally(failure());
    }
    state.closed.complete(null);
    ended.complete(null);
  }

  private void stop(RaftStoppedException why) {
    state.stopped(why);
    proposals.close(why);
    requestRouter.close(why);
    applier.close(why);
    group.end(node.applyLoop(group.name()));
    sender.close();
    reader.leadershipLost();
    state.memory().close();
    quiescence.close();
    calls.close();
    publishedStatus.stopped();
  }

  private void begin(RaftCore recovered) {
    core = recovered;
    state.recovered(recovered);
    schedule.dueAt(state.nowNanos());
    sender.begin(core.member().birth());
    sender.reserveConnections(core.log().configuration());
    contacts.heard(core.member().id(), core.member().birth(), state.nowNanos());
    log.debug(
        "raft started group={} term={} lastIndex={}",
        group.name(),
        core.term(),
        core.log().lastIndex());
    if (diagnosis.isStranger()) {
      log.warn("raft member is inactive reason={}", diagnosis.whyNoLeader());
    }
    publishedStatus.update(core);
    applier.resume();
    comparison.schedule();
    if (applier.failure() == null) {
      started.complete(null);
    } else {
      started.completeExceptionally(applier.failure());
    }
    awake();
  }

  @Override
  public void awake() {
    if (!state.isStopped() && !ticking) {
      ticking = true;
      node.ticker().add(tick);
    }
  }

  /** Does the work that is due; returns false if there will be none until {@link #awake}. */
  private boolean tick(long nowNanos) {
    boolean called = !state.isStopped() && requestRouter.tick();
    if (state.isStopped() || !called && (core == null || core.resting())) {
      ticking = false;
      return false;
    }
    chains.review(nowNanos);
    if (core != null && schedule.isDue(nowNanos)) {
      work();
    }
    return true;
  }

  private void work() {
    journal.retry();
    checkEligibility();
    removal.look(core.leader(), core.log().configuration());
    if (state.leads()) {
      core.log().configuration().membersBesides(state.self()).forEach(this::excuseDelay);
    } else {
      core.leader().ifPresent(this::excuseDelay);
    }
    step(new Input.Tick(state.nowNanos()));
    if (state.leads()) {
      state.confirmedNanos().ifPresent(requestRouter.freshness()::contactAt);
      eligibility.handOverIfDue(core.log().configuration());
    }
    if (core.role() == Role.LEADER) {
      if (nextEntryMillis() <= core.logTimeMillis()) {
        step(new Input.Propose(List.of(Proposal.noop()), state.nowNanos()));
      } else if (core.mayRest() && hasNoWork()) {
        step(new Input.Rest(node.heartbeats().life(), state.nowNanos()));
      }
    }
    limitMemory();
    schedule.worked(state.nowNanos(), core.calmNanos());
  }

  private void excuseDelay(NodeId peer) {
    SlowLinkMonitor links = node.slowLinks();
    if (!contacts.heardAfter(peer, state.nowNanos() - links.silenceNanos())
        && (links.delaysFrom(peer) || (state.leads() && links.delaysTo(peer)))) {
      step(new Input.Delayed(peer, state.nowNanos()));
    }
  }

  private void limitMemory() {
    snapshots.takeIfDue(
        snapshots.dueBytes(group.snapshotLogBytes(node.options().snapshotLogBytes())));
    state.countMemory();
    if (!node.memory().shortage().isEmpty()) {
      snapshots.compactAgain();
    }
    node.compaction().relieve();
  }

  private void checkEligibility() {
    eligibility.check();
    if (journal.isFull() && core.role() != Role.LEADER) {
      core.leader().ifPresent(fullDisks::report);
    }
  }

  @Override
  public void applierStopped(RaftStoppedException why) {
    log.error(
        "raft has stopped applying entries group={} reason={}",
        group.name(),
        why.getMessage(),
        why);
    publishedStatus.meters().applierStopped();
    ended.completeExceptionally(why);
    scope()
        .execute(() -> {
          if (state.isRunning()) {
            step(new Input.Wake(false, state.nowNanos()));
            awake();
            publishedStatus.wakeFollowers();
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
        && requestRouter.isIdle()
        && proposals.isIdle()
        && calls.isIdle()
        && nextEntryMillis() - core.logTimeMillis() > node.options().electionTimeout().toMillis()
        && applier.appliedIndex() == core.commitIndex();
  }

  private void noteRest() {
    if (quiescence.hasChanged(core)) {
      quiescence.follow(core, nextEntryMillis());
      state.countMemory();
      if (!core.resting()) {
        awake();
      }
    }
  }

  private void perform(Effect effect) {
    switch (effect) {
      case Effect.Send e -> {
        if (e.barrier() > 0 || !chains.take(e.to(), e.message())) {
          sender.send(e, journal.durablePersist());
        }
      }
      case Effect.Persist e -> persist(e);
      case Effect.Apply e -> {
        applier.apply(
            e.firstIndex(), e.entries(), proposals.committed(e.firstIndex(), e.entries()));
        snapshots.grew(e.bytes());
        schedule.committed(e.bytes());
        comparison.committed();
      }
      case Effect.AwaitApplied e -> reader.awaitApplied(e.bytes());
      case Effect.Load e -> reader.load(e);
      case Effect.Accepted e -> proposals.accepted(e.firstIndex(), e.term());
      case Effect.Refused e -> proposals.refused("refused: " + e.reason() + diagnosis.trouble());
      case Effect.ReadReady(long id, long index) -> requestRouter.reads().ready(id, index);
      case Effect.ReadFailed(long id) -> requestRouter.reads().failed(id);
      case Effect.Became e -> became(e);
      case Effect.Reconfigured e -> {
        comparison.reconfigured();
        chains.reset();
        sender.reserveConnections(core.log().configuration());
        logChange(
            core.role() == Role.LEADER && e.index() > BOOTSTRAP_INDEX,
            "raft members changed group={} index={} members={}",
            group.name(),
            e.index(),
            e.configuration());
      }
      case Effect.ChangeEnded e -> calls.changeEnded(e.refusal());
      case Effect.TransferEnded e -> calls.transferEnded(e.handedOver());
      case Effect.SendChunk e -> snapshots.sender().sendChunk(e);
      case Effect.StoreChunk e -> snapshots.storeChunk(e);
      case Effect.Restore e -> snapshots.restore(e);
    }
  }

  private void persist(Effect.Persist unit) {
    try {
      journal.append(unit);
      node.compaction().appended(RaftEntry.bytes(unit.entries()));
    } catch (RuntimeException e) {
      fail("cannot append to the log", e);
    }
  }

  /** Only the leader logs a change at the level INFO, so that a cluster logs it once. */
  private static void logChange(boolean byLeader, String format, Object... arguments) {
    if (byLeader) {
      log.info(format, arguments);
    } else {
      log.debug(format, arguments);
    }
  }

  private void became(Effect.Became now) {
    logChange(
        now.role() == Role.LEADER,
        "raft became group={} role={} term={} leader={}",
        group.name(),
        now.role(),
        now.term(),
        now.leader().map(NodeId::value).orElse("none"));
    if (now.role() == Role.LEADER) {
      timeEntries.elected(core.logTimeMillis());
      publishedStatus.meters().elected();
    } else {
      proposals.leadershipLost();
      reader.leadershipLost();
    }
    schedule.dueAt(state.nowNanos());
    chains.reset();
    requestRouter.follow(now.leader());
  }
}
