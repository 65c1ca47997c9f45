package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.cluster.Handoff;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.ClosingStoreTracker;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.DecommissionProtocol;
import io.quorate.replication.cluster.StoreHost;
import io.quorate.replication.local.store.Cell;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.replica.Arrival;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.Identity;
import io.quorate.replication.replica.InitialSync;
import io.quorate.replication.replica.Repair;
import io.quorate.replication.replica.ReplicaFileOpener;
import io.quorate.replication.replica.ReplicaPageReader;
import io.quorate.replication.replica.SkippedValueReporter;
import io.quorate.replication.replica.SyncQuorumRule;
import io.quorate.replication.scan.KeyScanPage;
import io.quorate.replication.scan.KeyValueRestore;
import io.quorate.replication.scan.KeyValueScan;
import java.io.InputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One member: a table of cells, the news of its own writes to the others, and repair for whatever
 * news did not arrive. All state belongs to the event loop.
 */
final class EventualNode implements MemberListExchange.Steps, StoreHost.Node {
  private static final Logger log = LoggerFactory.getLogger(EventualNode.class);

  /** Of operations that are begun without one. */
  static final Duration TIMEOUT = Duration.ofSeconds(10);

  private static final int MAX_OPERATIONS = 1 << 16;

  private static final StepRetryRule INSISTING = StepRetryRule.pausing(200_000_000L, 5_000_000_000L);
  private static final long PATIENCE_NANOS = 30_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Identity identity;
  private final CellTable table;
  private final StoreCallRunner calls;
  private final SkippedValueReporter leftOut;
  private final WritePropagator news;
  private final Repair repair;
  private final InitialSync initialSync;
  private final FirstSyncGate firstSync = new FirstSyncGate();
  private final MemberListExchange agreed;
  private final MembersFile file;
  private final DecommissionProtocol handOver;
  private final Registration environmentEnd;

  /** Completes when the store has released its files; fails after a fatal disk error. */
  private final CompletableFuture<Void> outcome = new CompletableFuture<>();
  private Arrival arrival;

  /** To whom news go. */
  private List<NodeId> others;

  /** The change of members under way, if any, and those asked for meanwhile. */
  private CompletableFuture<Void> changed = CompletableFuture.completedFuture(null);

  /** True if the others have gone on without this member. */
  private boolean isAway;

  /** True while this node is no member, and so refuses writes. */
  private boolean hasLeft;

  /** The last wait for the data of the others; null until one is needed. */
  private CompletableFuture<Void> syncing;

  private CompletableFuture<Void> ended;

  private EventualNode(
      Environment environment,
      EventLoop loop,
      Identity identity,
      CellTable table,
      EventualOptions options,
      String kind,
      MembersFile file,
      VersionedMemberList first) {
    this.file = file;
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.identity = identity;
    this.table = table;
    this.others = others(table.topology().nodes());
    this.arrival = table::arrive;
    StoreName name = new StoreName(options.name(), file.generation());
    this.calls = new StoreCallRunner(environment, loop, "the store", MAX_OPERATIONS);
    this.leftOut = new SkippedValueReporter(environment.metrics(), name.service(kind));
    this.news =
        new WritePropagator(
            environment,
            loop,
            table,
            identity.clock(),
            (key, cell) -> arrival.take(key, cell),
            leftOut,
            name,
            kind);
    this.repair =
        new Repair(
            environment,
            loop,
            table,
            (key, cell) -> arrival.take(key, cell),
            new Repair.Options(
                name.service(kind + "-repair"),
                Optional.empty(),
                StoreCallRunner.nanosOf(options.repairInterval()),
                StoreCallRunner.millisOf(options.maxDrift()),
                Long.MAX_VALUE,
                new NoQuorums()),
            identity);
    // A node that waits to be added serves alone, but the members must receive its deletions.
    repair.suspendPurgeWhile(() -> isAway && !isListed());
    this.initialSync = new InitialSync(environment, loop, repair);
    this.agreed = new MemberListExchange(environment, loop, identity.clock(), name, kind, first, this);
    this.handOver = new DecommissionProtocol(environment, name.service(kind + "-handover"), loop, this::finish);
    handOver.track(first.members());
    if (file.followsCluster() || !first.members().contains(environment.self())) {
      loop.execute(() -> BackgroundFailureLogger.watch(scope, "use the stored members", use(agreed.newest())));
    }
    hasLeft = !first.members().contains(environment.self());

    table.store().onFailure(outcome::completeExceptionally);
    this.environmentEnd = ClosingStage.COMPONENTS.add(environment, this::shutdown);
    calls.explainLateness(this::reasonForLateness);
    table.store().onFailure(failure -> calls.failAll("the disk has failed", failure));
    if (table.isUsed() || identity.diskState() == Repair.DiskState.CAUGHT_UP) {
      firstSync.open();
    } else {
      BackgroundFailureLogger.watch(scope, "sync", scope.repeat(this::synced, INSISTING));
    }
  }

  private String reasonForLateness() {
    if (!table.store().isWritable()) {
      return ": the disk of this node is full or has failed";
    }
    return firstSync.isOpen() ? "" : ": this node is new, and has not synced with the others yet";
  }

  /** A member answers alone, from the beginning. */
  private record NoQuorums() implements SyncQuorumRule {
    @Override
    public int catchUp(int members) {
      return 0;
    }

    @Override
    public int move(int members) {
      return 0;
    }
  }

  /** Opens a node with {@code members}, unless they were changed since the last such call. */
  static CompletableFuture<EventualNode> open(
      Environment environment, Collection<NodeId> members, EventualOptions options, String kind) {
    required("environment", environment);
    required("options", options);
    List<NodeId> given = everywhere(environment, members).members();
    return open(
        environment, given, () -> CompletableFuture.completedFuture(given), () -> 1, options, kind,
        false);
  }

  /**
   * Opens a node with the members on its disk.
   *
   * @param given see {@link MembersFile}
   * @param first gives the members if the disk has none
   * @param generation gives the generation of such a disk, once {@code first} has answered
   * @param onDisk whether the index of the keys is on disk
   */
  static CompletableFuture<EventualNode> open(
      Environment environment,
      List<NodeId> given,
      Supplier<CompletableFuture<List<NodeId>>> first,
      LongSupplier generation,
      EventualOptions options,
      String kind,
      boolean onDisk) {
    return ClosingStoreTracker.untilClosed(
        environment,
        () -> {
          EventLoop loop = environment.eventLoop(kind);
          MembersFile file = new MembersFile(environment, loop, options.local().directory(), given);
          return file.read()
              .thenCompose(
                  kept ->
                      kept.map(CompletableFuture::completedFuture)
                          .orElseGet(
                              () ->
                                  first
                                      .get()
                                      .thenApply(its -> file.begin(its, generation.getAsLong()))))
              .thenCompose(listing -> over(environment, loop, options, kind, file, listing, onDisk));
        });
  }

  private static CompletableFuture<EventualNode> over(
      Environment environment,
      EventLoop loop,
      EventualOptions options,
      String kind,
      MembersFile file,
      VersionedMemberList first,
      boolean onDisk) {
    return ReplicaFileOpener.open(
        environment,
        loop,
        options.local().withOnDisk(onDisk),
        options.maxDrift(),
        Everywhere.among(first.members()),
        (identity, table) ->
            table.whenSummarized().thenApply(
                all ->
                    new EventualNode(environment, loop, identity, table, options, kind, file, first)));
  }

  static void requireOne(Consistency consistency) {
    if (consistency != Consistency.ONE) {
      throw new IllegalArgumentException(
          "consistency must be ONE, since every member answers on its own, was " + consistency);
    }
  }

  private static Everywhere everywhere(Environment environment, Collection<NodeId> members) {
    Everywhere everywhere = Everywhere.among(required("members", members));
    if (!everywhere.members().contains(environment.self())) {
      throw new IllegalArgumentException(
          "members must contain this node "
              + environment.self()
              + ", were "
              + everywhere.members());
    }
    return everywhere;
  }

  private List<NodeId> others(List<NodeId> members) {
    return members.contains(environment.self())
        ? members.stream().filter(node -> !node.equals(environment.self())).toList()
        : List.of();
  }

  /**
   * Goes over to other members, one change after the other: news go to them at once, and comparing
   * goes on among them once the trees are planted. Operations do not wait.
   */
  CompletableFuture<Void> changeMembers(Collection<NodeId> members) {
    Everywhere next = everywhere(environment, members);
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result -> {
          calls.takesEffect(result);
          file.reset();
          FutureCombinators.pipe(goOverTo(next), result);
        });
  }

  /** As {@link #changeMembers}, on all nodes. */
  CompletableFuture<Void> changeMembersEverywhere(Collection<NodeId> members) {
    if (required("members", members).isEmpty()) {
      throw new IllegalArgumentException("members must not be empty");
    }
    members.forEach(member -> required("member", member));
    List<NodeId> wanted = List.copyOf(members);
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result ->
            FutureCombinators.pipe(
                agreed
                    .change(wanted, wanted, () -> calls.takesEffect(result))
                    .thenCompose(listing -> awaitHandOver(listing, node -> !wanted.contains(node)))
                    .thenRun(() -> {}),
                result));
  }

  /**
   * Follows the list of a cluster: also waits for new members, and leaves out nodes without the
   * store.
   */
  CompletableFuture<Handoff> follow(Collection<NodeId> members, List<NodeId> former) {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result -> {
          handOver.beginFrom(former);
          FutureCombinators.pipe(
              agreed
                  .change(members, List.of(), () -> calls.takesEffect(result))
                  .thenCompose(listing -> awaitHandOver(listing, node -> true))
                  .thenApply(EventualNode::requireOwnChange),
              result);
        });
  }

  private static Handoff requireOwnChange(Optional<Handoff> handoff) {
    return handoff.orElseThrow(() -> new RefusedException("the members have changed again"));
  }

  /** Completes empty if a later change takes the wait over. */
  private CompletableFuture<Optional<Handoff>> awaitHandOver(
      VersionedMemberList listing, Predicate<NodeId> isAwaited) {
    return scope.repeat(
        () ->
            agreed.newest().equals(listing)
                ? handOver.await(listing.members(), isAwaited).thenApply(Optional::of)
                : CompletableFuture.completedFuture(Optional.<Handoff>empty()),
        INSISTING.within(PATIENCE_NANOS));
  }

  @Override
  public CompletableFuture<?> sync(NodeId member) {
    return repair.compareWith(member);
  }

  @Override
  public CompletableFuture<Void> use(VersionedMemberList listing) {
    handOver.track(listing.members());
    CompletableFuture<Void> kept = file.write(listing);
    if (listing.members().contains(environment.self())) {
      return goOverTo(Everywhere.among(listing.members())).thenCompose(done -> kept);
    }
    isAway = true;
    if (!file.followsCluster() && !hasLeft && !table.isUsed()) {
      // A node that waits to be added serves alone.
      return goOverTo(Everywhere.among(List.of(environment.self())));
    }
    CompletableFuture<Void> left = goOverTo(Everywhere.among(listing.members()));
    // No node asks for the hand-over if this one was unreachable during the change.
    Supplier<CompletableFuture<Void>> step =
        () ->
            agreed.newest() == listing && hasLeft
                ? leave()
                : CompletableFuture.completedFuture(null);
    BackgroundFailureLogger.watch(scope, "hand writes over", scope.repeat(step, INSISTING));
    return left;
  }

  /** This node's part in a {@link DecommissionProtocol}. */
  private CompletableFuture<?> finish(List<NodeId> members) {
    if (outcome.isCompletedExceptionally()) {
      throw new DecommissionProtocol.Impossible("its disk has failed");
    }
    return members.contains(environment.self()) ? synced() : leave();
  }

  private CompletableFuture<Void> leave() {
    List<NodeId> members = agreed.newest().members();
    if (members.contains(environment.self())) {
      throw new RefusedException("it has not heard of the change");
    }
    return goOverTo(Everywhere.among(members)).thenCompose(done -> repair.handOff());
  }

  /** Completes once other members have all writes of this one. */
  CompletableFuture<Void> shareWrites() {
    return calls.begin(StoreCallRunner.NO_LIMIT, result -> FutureCombinators.pipe(repair.share(), result));
  }

  private boolean isListed() {
    return agreed.newest().members().contains(environment.self());
  }

  Optional<String> purgeObstacle() {
    return repair.purgeObstacle();
  }

  /** Throws unless the other members will receive a write. */
  void requireMember() {
    if (hasLeft) {
      throw new RefusedException(
          "node " + environment.self() + " is not among the members " + agreed.newest().members());
    }
  }

  private CompletableFuture<Void> goOverTo(Everywhere next) {
    others = others(next.members());
    hasLeft = !next.members().contains(environment.self());
    changed = changed.handle((done, failure) -> null).thenCompose(before -> goOver(next));
    return changed;
  }

  private CompletableFuture<Void> goOver(Everywhere next) {
    if (next.equals(table.topology())) {
      return CompletableFuture.completedFuture(null);
    }
    boolean isBack = isAway && !others(next.members()).isEmpty();
    CompletableFuture<Void> before =
        isBack ? identity.becomeOldCopy() : CompletableFuture.completedFuture(null);
    return before
        .thenCompose(kept -> table.prepare(next, scope))
        .thenRun(
            () -> {
              table.adopt();
              if (isBack) {
                // The others may have deleted keys meanwhile, and forgotten that.
                isAway = false;
                repair.becomeOldCopy();
                initialSync.restart();
                syncing = null;
              }
              if (ended == null) {
                repair.topologyChanged();
                initialSync.topologyChanged();
              }
            });
  }

  /** Has what peers hold joined with what is here, instead of letting the newer win. */
  void joinWith(Arrival arrival) {
    this.arrival = arrival;
  }

  @Override
  public void releaseIdleMemory() {
    table.store().releaseIdleMemory();
  }

  @Override
  public long generation() {
    return file.generation();
  }

  Environment environment() {
    return environment;
  }

  CellTable table() {
    return table;
  }

  StoreCallRunner calls() {
    return calls;
  }

  TagClock clock() {
    return identity.clock();
  }

  /** A version for {@code key} that is newer than the one held. */
  Tag newTag(Key key) {
    return identity.clock().now(table.tagOf(key));
  }

  /** A version for the deletion of {@code key}. */
  Tag deletionTag(Key key) {
    return identity.clock().deletion(table.tagOf(key));
  }

  /** Runs {@code action} once writes of all members are newer than the deletion {@code tag}. */
  void whenPast(Tag tag, Runnable action) {
    long leftMillis = others.isEmpty() ? 0 : clock().untilPastMillis(tag);
    if (leftMillis == 0) {
      action.run();
    } else {
      scope.schedule(TimeUnit.MILLISECONDS.toNanos(leftMillis), action);
    }
  }

  Identity identity() {
    return identity;
  }

  SkippedValueReporter leftOut() {
    return leftOut;
  }

  int maxPayloadBytes() {
    return news.maxPayloadBytes();
  }

  /** Tells the others of a cell. What does not arrive is found by repair. */
  void tell(Key key, Cell cell) {
    news.tell(others, key, cell);
  }

  /** All that this member holds; {@code reader} changes each page from what is stored. */
  KeyValueScan scan(Consumer<KeyScanPage> reader) {
    ReplicaPageReader pages = new ReplicaPageReader(table, scope);
    return new KeyValueScan(
        calls,
        clock(),
        (from, withValues) ->
            pages
                .page(from, withValues)
                .thenApply(
                    page -> {
                      reader.accept(page);
                      return page;
                    }));
  }

  /** Completes with the number of keys, once all members that can take them have them. */
  CompletableFuture<Long> restore(InputStream in, KeyValueRestore.Target target) {
    return new KeyValueRestore(calls, clock(), target)
        .from(in)
        .thenCompose(
            count ->
                calls.<Long>begin(
                    StoreCallRunner.NO_LIMIT,
                    result -> {
                      calls.takesEffect(result);
                      FutureCombinators.pipe(
                          FutureCombinators.each(others, this::spreadTo).thenApply(done -> count), result);
                    }));
  }

  private CompletableFuture<?> spreadTo(NodeId member) {
    return repair
        .compareWith(member)
        .exceptionally(
            failure -> {
              log.warn(
                  "member gets the restored keys later member={} reason={}",
                  member,
                  FailureInspector.reason(failure));
              return 0;
            });
  }

  /** Completes once this member holds what the others held. */
  CompletableFuture<Void> ready() {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result ->
            FutureCombinators.pipe(
                file.followsCluster() ? scope.repeat(this::synced, INSISTING) : synced(), result));
  }

  /** Reads the cell of {@code key} for a user's {@code call}; see {@link FirstSyncGate}. */
  CompletableFuture<Optional<Cell>> read(Key key, CompletableFuture<?> call) {
    CompletableFuture<Optional<Cell>> first = table.read(key);
    return firstSync.isOpen()
        ? first
        : first.thenCompose(
            cell ->
                cell.isPresent() ? first : firstSync.pass(call).thenCompose(open -> table.read(key)));
  }

  /** The other members of a new store have no data, and may open it only seconds later. */
  void skipFirstSyncIf(boolean isNewStore) {
    if (isNewStore) {
      scope.offer(firstSync::open);
    }
  }

  /** Completes once a scan may begin; see {@link FirstSyncGate}. */
  CompletableFuture<Void> whenFilled() {
    return firstSync.isOpen()
        ? CompletableFuture.allOf()
        : calls.begin(TIMEOUT, result -> FutureCombinators.pipe(firstSync.pass(result), result));
  }

  private CompletableFuture<Void> synced() {
    CompletableFuture<Void> synced = new CompletableFuture<>();
    changed.whenComplete((done, failure) -> initialSync.await(synced));
    return synced.thenRun(this::requireMember).thenRun(firstSync::open);
  }

  /** Returns whether {@link #ready} would complete now, or has since the last change. */
  boolean hasData() {
    if (syncing == null || syncing.isCompletedExceptionally()) {
      syncing = synced();
    }
    return !hasLeft && syncing.isDone() && !syncing.isCompletedExceptionally();
  }

  CompletableFuture<Integer> repair() {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result ->
            repair
                .all()
                .whenComplete(
                    (count, failure) -> {
                      if (failure == null) {
                        result.complete(count);
                      } else {
                        result.completeExceptionally(
                            new RefusedException(
                                "a member cannot be reached: "
                                    + FailureInspector.cause(failure).getMessage(),
                                failure));
                      }
                    }));
  }

  /** Fetches the writes of each other member in turn; completes with the members that failed. */
  CompletableFuture<List<NodeId>> fetchFromAll() {
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result -> {
          List<NodeId> failed = new ArrayList<>();
          CompletableFuture<?> done = CompletableFuture.completedFuture(null);
          for (NodeId member : others) {
            done = done.thenCompose(before -> fetchFrom(member, failed));
          }
          FutureCombinators.pipe(done.thenApply(all -> failed), result);
        });
  }

  private CompletableFuture<?> fetchFrom(NodeId member, List<NodeId> failed) {
    return repair
        .fetchFrom(member)
        .handle((missing, failure) -> failure == null && missing == 0)
        .thenAccept(
            complete -> {
              if (!complete) {
                failed.add(member);
              }
            });
  }

  /** Repeats {@link #repair} for a while: the restore of another store may have filled a queue. */
  CompletableFuture<Integer> repairPatiently() {
    return scope.repeat(this::repair, INSISTING.within(PATIENCE_NANOS));
  }

  CompletableFuture<Staleness> staleness() {
    return calls.begin(
        TIMEOUT,
        result -> {
          SortedMap<NodeId, Long> bounds = new TreeMap<>();
          others.forEach(
              other -> bounds.put(other, repair.staleNanos(other).orElse(Long.MAX_VALUE)));
          result.complete(new Staleness(bounds, clock().aheadCount()));
        });
  }

  /** Lets what is under way end, for a second at most, then lets go of the disk. */
  @Override
  public CompletableFuture<Void> shutdown() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    ClosingStoreTracker.of(environment).begun(done);
    FutureCombinators.pipe(done, outcome);
    Runnable begin =
        () -> {
          if (ended == null) {
            ended = calls.close().thenCompose(drained -> end());
          }
          ended.whenComplete((v, failure) -> done.complete(null));
        };
    if (!scope.offer(begin)) {
      // The environment has closed, and ended this store with it.
      done.complete(null);
    }
    return done;
  }

  @Override
  public CompletableFuture<Void> outcome() {
    return outcome;
  }

  private CompletableFuture<Void> end() {
    environmentEnd.close();
    news.close();
    agreed.close();
    handOver.close();
    file.close();
    scope.close();
    identity.close();
    initialSync.close();
    repair.close();
    return table.store().shutdown();
  }
}
