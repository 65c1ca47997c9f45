package io.quorate.replication.quorum.node;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.SendQueue;
import io.quorate.core.storage.StorageException;
import io.quorate.core.transport.Handler;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.ClosingStoreTracker;
import io.quorate.replication.calls.PeerZoneExchange;
import io.quorate.replication.calls.StoreAdmissionLimiter;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.PlacementRegister;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.ReplicaStatus;
import io.quorate.replication.quorum.core.CoordinatorCore;
import io.quorate.replication.quorum.core.Operation;
import io.quorate.replication.quorum.core.PlacementTopology;
import io.quorate.replication.quorum.core.QuorumFrames;
import io.quorate.replication.quorum.core.QuorumMessage;
import io.quorate.replication.quorum.core.QuorumPlanner;
import io.quorate.replication.quorum.core.QuorumSizes;
import io.quorate.replication.quorum.core.StatedZones;
import io.quorate.replication.quorum.node.QuorumSubmissionQueue.Submission;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.Identity;
import io.quorate.replication.replica.Repair;
import io.quorate.replication.replica.ReplicaPageReader;
import io.quorate.replication.replica.SkippedValueReporter;
import io.quorate.replication.scan.KeyPageSource;
import io.quorate.replication.scan.KeyValueScan;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Drives one node's coordinator and replica: accepts operations from any thread, delivers messages,
 * and schedules ticks. All state belongs to the event loop.
 */
final class QuorumNode implements CoordinatorCore.Effects, Handler, StoreHost.Node {
  private static final Logger log = LoggerFactory.getLogger(QuorumNode.class);
  private static final long TICK_NANOS = 5_000_000;

  /** An operation is refused if its wait would exceed its time-out divided by this number. */
  private static final int PARTS_OF_TIMEOUT = 6;

  /**
   * The time that running operations have once the store closes; the environment waits for two
   * seconds.
   */
  private static final long DRAIN_NANOS = 1_000_000_000;

  private final Environment environment;
  private final Scope scope;
  private final NodeId self;
  private final QuorumOptions options;
  private final long generation;
  private final TagClock clock;
  private final CellTable table;
  private final Replica replica;
  private final Repair repair;
  private final HintSender hints;
  private final CoordinatorCore coordinator;
  private final QuorumFrameBatcher frames;
  private final Identity identity;
  private final Map<Long, Submission> waiting = new HashMap<>();
  private final Set<Key> repairing = new HashSet<>();

  /** Answers of this node's replica to its own coordinator, in order. */
  private final Deque<QuorumMessage.Reply> ownAnswers = new ArrayDeque<>();

  private final QuorumSubmissionQueue submissions;
  private final ReplicaRequestScheduler queues;

  /** The labels of this store's metrics. */
  private final String[] labels;

  private final StoreCallRunner calls;
  private final QuorumPageReader pages;
  private final PeerZoneExchange zones;
  private final PersistentZoneMap zoneMap;
  private final UnreachableReplicaProbe replicaProbe;
  private final ClockComparison comparison;
  private final Registration environmentEnd;

  /** Completes when the store has released its files; fails after a fatal disk error. */
  private final CompletableFuture<Void> outcome = new CompletableFuture<>();

  /** Empty if the placement is fixed. */
  private final Optional<PlacementSubsystem> placing;

  private final Optional<QuorumReconfigurer> nodeChanges;

  /** Even and positive. */
  private long nextOperation = 2;

  /** The remote replica whose answer the coordinator is handling; null at other times. */
  private NodeId answering;

  private volatile long bulkDelayNanos;
  private boolean ticking;
  private boolean handlingOwn;

  /** True while operations begin that have been submitted together. */
  private boolean beginning;

  /** The number of operations that wait for the index entries of their keys. */
  private int looking;

  /** Completes once the files are released; null while the store is in use. */
  private CompletableFuture<Void> shutdown;

  private boolean ended;

  QuorumNode(
      Environment environment,
      EventLoop loop,
      QuorumOptions options,
      long generation,
      Identity identity,
      CellTable table,
      HintLog hintLog,
      Map<NodeId, String> keptZones,
      Optional<PlacementRegister> register) {
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.self = environment.self();
    this.options = options;
    this.identity = identity;
    this.clock = identity.clock();
    this.table = table;
    QuorumPlanner plans = new QuorumPlanner(this::topology, this::statedZones, options, self);
    this.coordinator = new CoordinatorCore(clock, plans, this);
    this.generation = generation;
    StoreName name = new StoreName(options.name(), generation);
    this.labels = name.labels();
    this.submissions =
        new QuorumSubmissionQueue(environment, loop, options.limits().maxOperations(), this::drain);
    this.calls =
        new StoreCallRunner(environment, loop, "the store", options.limits().maxOperations());
    this.frames =
        new QuorumFrameBatcher(
            environment,
            loop,
            name,
            identity.epoch(),
            new SkippedValueReporter(
                environment.metrics(), name.service(QuorumFrameBatcher.SERVICE)),
            this);
    this.queues =
        new ReplicaRequestScheduler(environment, scope, frames::request, coordinator::awaits);
    this.hints = new HintSender(hintLog, this, scope, environment);
    this.repair =
        new Repair(
            environment,
            loop,
            table,
            table::arrive,
            new Repair.Options(
                name.service("quorum-repair"),
                Optional.of(name.service("quorum-roots")),
                StoreCallRunner.nanosOf(options.repairInterval()),
                StoreCallRunner.millisOf(options.maxDrift()),
                options.moves().bytesPerSecond(),
                QuorumSizes.of(options)),
            identity);
    repair.neighbours(plans::isNeighbour);
    this.replica = new Replica(table, clock, new Standing(), this::repairDamaged);
    this.zones = new PeerZoneExchange(environment, name.service("quorum-zones"), loop);
    this.zoneMap =
        new PersistentZoneMap(
            environment,
            scope,
            zones,
            options.local().directory(),
            keptZones,
            () -> topology().nodes());
    this.nodeChanges =
        register.map(its -> new QuorumReconfigurer(environment, loop, name, this, table, hintLog));
    this.placing =
        register.map(its ->
            new PlacementSubsystem(
                environment,
                loop,
                table,
                repair,
                identity,
                its,
                options,
                name,
                zones,
                this::replan));
    new ZonePlacementMonitor(
            scope, self, zones, () -> topology().state(), placing.map(PlacementSubsystem::changes))
        .begin();
    this.pages = new QuorumPageReader(environment, loop, name, this, table, options);
    this.replicaProbe = new UnreachableReplicaProbe(environment.clock(), pages::ping);
    this.comparison =
        new ClockComparison(clock, scope, this::topology, frames::request, this::newOperation);
    Metrics metrics = environment.metrics();
    metrics.describe("quorum_operations_in_flight", "Reads and writes started on this node.");
    metrics.gauge("quorum_operations_in_flight", submissions::count, name.labels());
    metrics.describe("quorum_hints", "Writes kept for replicas that have not answered.");
    metrics.gauge("quorum_hints", hints.log()::count, name.labels());
    table.store().onFailure(outcome::completeExceptionally);
    this.environmentEnd = ClosingStage.COMPONENTS.add(environment, this::shutdown);
  }

  @Override
  public void releaseIdleMemory() {
    table.store().releaseIdleMemory();
  }

  @Override
  public long generation() {
    return generation;
  }

  PlacementTopology topology() {
    return (PlacementTopology) table.topology();
  }

  /**
   * The component that follows changes of the placement.
   *
   * @throws IllegalStateException if it is fixed
   */
  PlacementSubsystem placing() {
    return placing.orElseThrow(
        () -> new IllegalStateException("the store was opened with a fixed placement"));
  }

  QuorumReconfigurer nodeChanges() {
    return nodeChanges.orElseThrow();
  }

  PeerZoneExchange zones() {
    return zones;
  }

  private StatedZones statedZones() {
    return zoneMap.stated();
  }

  /** The requests for which other nodes may rely on this replica, according to its repair. */
  private final class Standing implements Replica.Standing {
    @Override
    public boolean answersFor(Key key) {
      return repair.answersFor(key);
    }

    @Override
    public boolean takes(Key key, boolean hint) {
      return repair.takes(key, hint);
    }
  }

  /** Called after the table has switched to another placement. */
  private void replan() {
    topology().state().nodes().forEach(environment.transport()::reserveConnection);
    hints.placementChanged();
    queues.retain(topology().state().nodes());
    zoneMap.placementChanged();
    nodeChanges.ifPresent(QuorumReconfigurer::placementChanged);
    coordinator.replan(topology().epoch(), scope.nowNanos());
    settle();
  }

  @Override
  public void isStale(NodeId replica, long newerEpoch) {
    if (newerEpoch > topology().epoch()) {
      placing.ifPresent(its -> its.look(replica));
    }
  }

  @Override
  public void isUnreachable(NodeId replica) {
    replicaProbe.ask(replica);
  }

  @Override
  public String whyUnreachable(NodeId replica) {
    return replicaProbe.reasonOf(replica);
  }

  Repair repair() {
    return repair;
  }

  /** The clock that decides when keys expire. */
  TagClock clock() {
    return clock;
  }

  /** User operations other than those on a single key. */
  StoreCallRunner calls() {
    return calls;
  }

  /** The pages of one scan. */
  KeyPageSource pages(boolean complete, Consumer<NodeId> unread) {
    return pages.pages(complete, unread);
  }

  /** A scan of this node's replica alone. */
  KeyValueScan localScan() {
    return new KeyValueScan(calls, clock(), new ReplicaPageReader(table, scope)::page);
  }

  int maxPayloadBytes() {
    return frames.maxPayloadBytes();
  }

  EventLoop loop() {
    return scope;
  }

  /** Returns whether this node's replica does its part; one that is to hold no keys has none. */
  boolean servesItsKeys() {
    return !topology().state().current().nodes().contains(self) || repair.isServing();
  }

  /** Returns whether this node has its keys, or the store is new and others have not opened it. */
  boolean hasData() {
    return servesItsKeys() && !repair.isReceiving() || repair.awaitsOpening();
  }

  /**
   * Begins an operation, from any thread; the future completes on the loop. An operation {@code
   * inBulk} is paced by its caller, and never refused for a full link.
   */
  CompletableFuture<CoordinatorCore.Outcome> submit(
      Operation.Kind kind,
      Key key,
      Consistency level,
      byte[] value,
      long ttlMillis,
      long timeoutNanos,
      boolean inBulk) {
    return submissions.submit(kind, key, level, value, ttlMillis, timeoutNanos, inBulk);
  }

  private void drain() {
    if (submissions.isClosed()) {
      submissions.refuseSubmitted();
    }
    beginning = true;
    List<Submission> arrived = submissions.takeAll();
    looking += arrived.size();
    prefetch(arrived, Submission::key);
    for (Submission its : arrived) {
      table.store().whenFound(its.key(), () -> found(its));
    }
    beginning = false;
    settle();
  }

  private <T> void prefetch(List<T> items, Function<T, Key> keyOrNull) {
    List<Key> keys = new ArrayList<>(items.size());
    for (T item : items) {
      Key key = keyOrNull.apply(item);
      if (key != null) {
        keys.add(key);
      }
    }
    if (keys.size() > 1) {
      table.store().prefetch(keys);
    }
  }

  /** The index entry of the key is in memory. */
  private void found(Submission submission) {
    looking--;
    if (ended) {
      submissions.refuse(submission, "the store is closed");
      return;
    }
    if (submission.kind() != Operation.Kind.GET
        && nodeChanges.isPresent()
        && nodeChanges().hasLeft()) {
      submissions.refuse(submission, "this node was removed from the store");
      return;
    }
    try {
      begin(submission, table.tagOf(submission.key()));
    } catch (StorageException e) {
      submissions.refuse(submission, "the disk of this node has failed: " + e.getMessage());
    }
    if (!beginning) {
      settle();
    }
  }

  private long newOperation() {
    long id = nextOperation;
    nextOperation += 2;
    return id;
  }

  private void begin(Submission submission, Tag held) {
    long nowNanos = scope.nowNanos();
    long expiryMillis =
        submission.ttlMillis() == 0 ? 0 : clock.wallMillis() + submission.ttlMillis();
    long id = newOperation();
    waiting.put(id, submission);
    coordinator.saw(submission.key(), held);
    coordinator.start(
        new Operation(
            id,
            submission.kind(),
            submission.key(),
            submission.level(),
            submission.value(),
            expiryMillis,
            nowNanos,
            nowNanos + submission.timeoutNanos()),
        topology().epoch());
  }

  /**
   * Passes the answers of this node's own replica to the coordinator, then schedules the next tick.
   */
  private void settle() {
    if (handlingOwn) {
      return;
    }
    handlingOwn = true;
    try {
      long nowNanos = scope.nowNanos();
      for (QuorumMessage.Reply own = ownAnswers.poll(); own != null; own = ownAnswers.poll()) {
        coordinator.answered(self, own, nowNanos);
      }
    } finally {
      handlingOwn = false;
    }
    if (!ticking && !coordinator.isIdle() && !ended) {
      ticking = true;
      scope.schedule(TICK_NANOS, this::tick);
    }
  }

  private void tick() {
    ticking = false;
    coordinator.tick(scope.nowNanos());
    settle();
  }

  @Override
  public void send(NodeId to, QuorumMessage.Request request) {
    if (to.equals(self)) {
      replica.handle(request, this::answerOwn);
    } else if (request instanceof QuorumMessage.Write write
        && !HintSender.isHint(write.operation())) {
      queues.write(to, write);
    } else if (request instanceof QuorumMessage.Read read && read.withValue()) {
      queues.read(to, read);
    } else {
      frames.request(to, request);
    }
  }

  /** Callers that have waited for their turn are slowed down already, and are never refused. */
  @Override
  public boolean isOverloaded(NodeId replica, long operation) {
    Submission submission = waiting.get(operation);
    if (submission.entry() != StoreAdmissionLimiter.Entry.BEYOND_LIMIT || submission.inBulk()) {
      return false;
    }
    long delayNanos = delayNanos(replica, submission);
    if (delayNanos == 0) {
      return false;
    }
    // A write that is sent too late uses the link, and still has an unknown outcome.
    long leftNanos = submission.timeoutNanos() - (scope.nowNanos() - submission.enteredNanos());
    return delayNanos > submission.timeoutNanos() / PARTS_OF_TIMEOUT
        || submission.kind() != Operation.Kind.GET
            && delayNanos + queues.expectedNanos(replica) > leftNanos;
  }

  @Override
  public boolean isLinkFull() {
    return SendQueue.areAnswersDelayed(environment);
  }

  private long delayNanos(NodeId replica, Submission submission) {
    return queues.delayNanos(replica, submission.kind() == Operation.Kind.GET);
  }

  /** The queue in front of the replica that has completed the last bulk operation. Any thread. */
  long bulkDelayNanos() {
    return bulkDelayNanos;
  }

  /** Sends {@code requests} without waiting for the end of the loop's turn. */
  void sendNow(NodeId to, List<QuorumMessage.Request> requests) {
    requests.forEach(request -> send(to, request));
    frames.flushRequests(to);
  }

  boolean isCrowded(NodeId to) {
    return frames.isCrowded(to);
  }

  private void answerOwn(QuorumMessage.Reply reply) {
    if (HintSender.isHint(reply.operation())) {
      hints.answered(self, reply);
      return;
    }
    ownAnswers.add(reply);
    if (!handlingOwn && ownAnswers.size() == 1) {
      // The disk may answer at any time, so let the running task finish first.
      scope.execute(this::settle);
    }
  }

  @Override
  public void complete(long operation, CoordinatorCore.Outcome outcome) {
    Submission submission = waiting.remove(operation);
    if (submission.inBulk()) {
      bulkDelayNanos = answering == null ? 0 : delayNanos(answering, submission);
    }
    submissions.leave(submission, outcome instanceof CoordinatorCore.Outcome.Done);
    if (submission.level() == Consistency.ONE && submission.kind() != Operation.Kind.GET) {
      identity.whenBelowCeiling(() -> submission.result().complete(outcome));
    } else {
      submission.result().complete(outcome);
    }
    if (shutdown != null && !ended) {
      scope.execute(this::endIfIdle);
    }
  }

  @Override
  public void hint(NodeId target, Key key, Cell cell) {
    hints.keep(target, key, cell);
  }

  @Override
  public void onConnected(NodeId peer) {
    hints.connected(peer);
    queues.connected(peer);
  }

  @Override
  public void onMessage(NodeId from, byte[] payload) {
    QuorumFrames.Frame frame;
    try {
      frame = QuorumFrames.read(payload);
    } catch (MalformedException e) {
      log.warn("malformed frame from={}", from, e);
      return;
    }
    if (!frame.problem().isEmpty()) {
      log.warn("malformed message from={} problem={}", from, frame.problem());
    }
    long nowNanos = scope.nowNanos();
    prefetch(
        frame.messages(), each -> each instanceof QuorumMessage.Request asked ? asked.key() : null);
    for (QuorumMessage message : frame.messages()) {
      if (message instanceof QuorumMessage.Request request) {
        isStale(from, request.epoch());
        hints.askedBy(from);
        int hintBytes = hintBytes(request);
        replica.handle(
            request,
            reply -> {
              if (hintBytes > 0 && !(reply instanceof QuorumMessage.Refused)) {
                repair.hintArrived(hintBytes);
              }
              frames.reply(from, frame.incarnation(), reply);
            });
      } else if (frame.incarnation() == identity.epoch()) {
        QuorumMessage.Reply reply = (QuorumMessage.Reply) message;
        if (HintSender.isHint(reply.operation())) {
          hints.answered(from, reply);
        } else if (comparison.awaits(reply)) {
          comparison.answered(from, reply);
        } else if (!queues.received(from, reply)) {
          answering = from;
          coordinator.answered(from, reply, nowNanos);
          answering = null;
        }
      }
    }
    settle();
  }

  /** The size of the cell of a hint; 0 for any other request. */
  private static int hintBytes(QuorumMessage.Request request) {
    return request instanceof QuorumMessage.Write write && HintSender.isHint(write.operation())
        ? write.key().bytes().length + write.cell().value().length
        : 0;
  }

  /** Repairs a damaged local value from the replicas that have an intact copy. */
  private void repairDamaged(Key key) {
    if (submissions.isClosed() || !repairing.add(key)) {
      return;
    }
    submit(Operation.Kind.GET, key, Consistency.QUORUM, null, 0, 2_000_000_000L, false)
        .whenComplete((outcome, failure) -> {
          repairing.remove(key);
          if (outcome instanceof CoordinatorCore.Outcome.Done done && !submissions.isClosed()) {
            replica.repair(key, done.cell());
          }
        });
  }

  ReplicaStatus status() {
    return new ReplicaStatus(
        topology().epoch(),
        repair.isCaughtUp(),
        table.store().isWritable(),
        table.size(),
        hints.log().count(),
        hints.log().dropped(),
        clock.aheadCount());
  }

  /**
   * Refuses new operations, waits up to a second for running operations, then releases the files.
   * Thread-safe.
   */
  @Override
  public CompletableFuture<Void> shutdown() {
    submissions.close();
    CompletableFuture<Void> done = new CompletableFuture<>();
    ClosingStoreTracker.of(environment).begun(done);
    FutureCombinators.pipe(done, outcome);
    Runnable begin =
        () -> {
          beginShutdown();
          shutdown.whenComplete((v, e) -> done.complete(null));
        };
    if (!scope.offer(begin)) {
      // The environment has closed, and ended this store with it.
      submissions.refuseSubmitted();
      done.complete(null);
    }
    return done;
  }

  @Override
  public CompletableFuture<Void> outcome() {
    return outcome;
  }

  private void beginShutdown() {
    if (shutdown == null) {
      shutdown = new CompletableFuture<>();
      drain();
      placing.ifPresent(PlacementSubsystem::close);
      scope.schedule(DRAIN_NANOS, this::end);
      endIfIdle();
    }
  }

  private void endIfIdle() {
    if (coordinator.pending() == 0 && looking == 0) {
      end();
    }
  }

  private void end() {
    if (ended) {
      return;
    }
    ended = true;
    scope.close();
    coordinator.close();
    queues.retain(List.of());
    calls.close();
    calls.failAll("the store was closed", null);
    environmentEnd.close();
    identity.close();
    repair.close();
    pages.close();
    zones.close();
    nodeChanges.ifPresent(QuorumReconfigurer::close);
    frames.close();
    Metrics metrics = environment.metrics();
    metrics.remove("quorum_operations_in_flight", labels);
    metrics.remove("quorum_hints", labels);
    CompletableFuture.allOf(table.store().shutdown(), hints.shutdown())
        .whenComplete((v, e) -> shutdown.complete(null));
  }
}
