package io.quorate.replication.eventual;

import static io.quorate.replication.calls.Values.required;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.callback.Scope;
import io.quorate.replication.Tag;
import io.quorate.replication.calls.Calls;
import io.quorate.replication.calls.Endings;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.Cell;
import io.quorate.replication.local.Key;
import io.quorate.replication.local.LocalStore;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.replica.Arrival;
import io.quorate.replication.replica.CellTable;
import io.quorate.replication.replica.Identity;
import io.quorate.replication.replica.InitialSync;
import io.quorate.replication.replica.LeftOut;
import io.quorate.replication.replica.Quorums;
import io.quorate.replication.replica.Repair;
import io.quorate.replication.replica.TablePages;
import io.quorate.replication.scan.Page;
import io.quorate.replication.scan.Restore;
import io.quorate.replication.scan.Scan;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * One member: a table of cells, the news of its own writes to the others, and repair for whatever
 * news did not arrive. All state belongs to the event loop.
 */
final class EventualNode {
  /** Of operations that are begun without one. */
  static final Duration TIMEOUT = Duration.ofSeconds(10);

  private static final int MAX_OPERATIONS = 1 << 16;

  private final Environment environment;
  private final Scope scope;
  private final Identity identity;
  private final CellTable table;
  private final Calls calls;
  private final LeftOut leftOut;
  private final News news;
  private final Repair repair;
  private final InitialSync initialSync;
  private final AgreedMembers agreed;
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

  private CompletableFuture<Void> ended;

  private EventualNode(
      Environment environment,
      EventLoop loop,
      Identity identity,
      CellTable table,
      EventualOptions options,
      String kind) {
    this.environment = environment;
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.identity = identity;
    this.table = table;
    this.others = others(table.topology().nodes());
    this.arrival = table::arrive;
    StoreName name = new StoreName(options.name());
    this.calls = new Calls(environment, loop, "the store", MAX_OPERATIONS);
    this.leftOut = new LeftOut(environment.metrics(), name.service(kind));
    this.news =
        new News(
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
                Calls.nanosOf(options.repairInterval()),
                Calls.millisOf(options.maxDrift()),
                Long.MAX_VALUE,
                new NoQuorums()),
            identity);
    this.initialSync = new InitialSync(environment, loop, repair);
    this.agreed =
        new AgreedMembers(
            environment,
            loop,
            identity.clock(),
            identity.clock()::ownWallMillis,
            name,
            kind,
            table.topology().nodes(),
            members -> goOverTo(Everywhere.among(members)),
            this::left);
    table.store().onFailure(outcome::completeExceptionally);
    this.environmentEnd = environment.onClose(this::shutdown);
    calls.explainLateness(
        () -> table.store().isWritable() ? "" : ": the disk of this node is full or has failed");
    table.store().onFailure(failure -> calls.failAll("the disk has failed", failure));
  }

  /** A member answers alone, from the beginning. */
  private record NoQuorums() implements Quorums {
    @Override
    public int catchUp(int members) {
      return 0;
    }

    @Override
    public int move(int members) {
      return 0;
    }
  }

  static CompletableFuture<EventualNode> open(
      Environment environment, Collection<NodeId> members, EventualOptions options, String kind) {
    required("environment", environment);
    required("options", options);
    Everywhere everywhere = everywhere(environment, members);
    return Endings.untilClosed(environment, () -> open(environment, everywhere, options, kind));
  }

  private static CompletableFuture<EventualNode> open(
      Environment environment, Everywhere everywhere, EventualOptions options, String kind) {
    EventLoop loop = environment.eventLoop(kind);
    return Endings.of(environment)
        .ended(loop)
        .thenCompose(ended -> LocalStore.open(environment, loop, options.local()))
        .thenCompose(
            store ->
                Calls.endingOnFailure(
                    Identity.begin(
                            environment,
                            loop,
                            options.local(),
                            Calls.millisOf(options.maxDrift()))
                        .thenCompose(
                            identity ->
                                CellTable.over(store, loop, identity.clock(), everywhere, false)
                                    .thenApply(
                                        table ->
                                            over(
                                                environment,
                                                loop,
                                                identity,
                                                table,
                                                options,
                                                kind))),
                    store::shutdown));
  }

  private static EventualNode over(
      Environment environment,
      EventLoop loop,
      Identity identity,
      CellTable table,
      EventualOptions options,
      String kind) {
    try {
      return new EventualNode(environment, loop, identity, table, options, kind);
    } catch (RuntimeException e) {
      identity.close();
      throw e;
    }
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
    return members.stream().filter(node -> !node.equals(environment.self())).toList();
  }

  /**
   * Goes over to other members, one change after the other: news go to them at once, and comparing
   * goes on among them once the trees are planted. Operations do not wait.
   */
  CompletableFuture<Void> changeMembers(Collection<NodeId> members) {
    Everywhere next = everywhere(environment, members);
    return calls.begin(
        Calls.NO_LIMIT,
        result -> {
          calls.takesEffect(result);
          Calls.pipe(goOverTo(next), result);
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
        Calls.NO_LIMIT,
        result -> Calls.pipe(agreed.change(wanted, () -> calls.takesEffect(result)), result));
  }

  /** The others go on without this member, and this member alone. */
  private CompletableFuture<Void> left() {
    isAway = true;
    return goOverTo(Everywhere.among(List.of(environment.self())));
  }

  private CompletableFuture<Void> goOverTo(Everywhere next) {
    others = others(next.members());
    changed = changed.handle((done, failure) -> null).thenCompose(before -> goOver(next));
    return changed;
  }

  private CompletableFuture<Void> goOver(Everywhere next) {
    if (next.equals(table.topology())) {
      return CompletableFuture.completedFuture(null);
    }
    boolean isBack = isAway && next.members().size() > 1;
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

  Environment environment() {
    return environment;
  }

  CellTable table() {
    return table;
  }

  Calls calls() {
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

  LeftOut leftOut() {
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
  Scan scan(Consumer<Page> reader) {
    TablePages pages = new TablePages(table, scope);
    return new Scan(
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

  /** Fails if a member runs a release that cannot read deletions of mergeable values. */
  CompletableFuture<Void> requireDeletions() {
    return agreed.requireDeletions(
        others, peer -> repair.staleNanos(peer).isPresent());
  }

  Restore restore(Restore.Target target) {
    return new Restore(calls, clock(), target);
  }

  /** Completes once this member holds what the others held. */
  CompletableFuture<Void> ready() {
    return calls.begin(Calls.NO_LIMIT, initialSync::await);
  }

  CompletableFuture<Integer> repair() {
    return calls.begin(
        Calls.NO_LIMIT,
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
                                    + Failures.cause(failure).getMessage(),
                                failure));
                      }
                    }));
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
  CompletableFuture<Void> shutdown() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    Endings.of(environment).begun(done);
    Calls.pipe(done, outcome);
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

  /** As {@link #shutdown}, with a future for users. */
  CompletableFuture<Void> shutdownForUser() {
    return Reply.ofEnd(environment, shutdown());
  }

  CompletableFuture<Void> outcome() {
    return Reply.ofEnd(environment, outcome);
  }

  private CompletableFuture<Void> end() {
    environmentEnd.close();
    news.close();
    agreed.close();
    identity.close();
    initialSync.close();
    repair.close();
    return table.store().shutdown();
  }
}
