package io.quorate.core.admin;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.checks.ReadCheck;
import io.quorate.core.admin.checks.WriteHandoff;
import io.quorate.core.argument.Text;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.identity.ActiveTransport;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.core.storage.io.DiskWaitMonitor;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** The registered components of a node, and their combined report. Thread-safe. */
final class ComponentRegistry {
  /** A component that hangs must not hide the others. */
  private static final long REPORT_NANOS = 1_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Identity identity;
  private final PeerAuthorizer rights;
  private final WriteHandoffScheduler handoffs;
  private final SortedMap<String, Entry> entries = new ConcurrentSkipListMap<>();
  private final List<Listener> listeners = new CopyOnWriteArrayList<>();

  /** True once this node has been ready with its present cluster. */
  private volatile boolean admitted;

  private record Listener(BiConsumer<String, Operable.Movable> opened, Consumer<String> closed) {}

  /** Not a record, since a closed registration must remove only its own entry. */
  private static final class Entry {
    final String kind;
    final Report title;
    final Operable component;

    Entry(String kind, String name, Operable component) {
      this.kind = kind;
      this.title =
          Report.of("kind", kind)
              .with("name", name)
              .with("recoverable", component.recoverable().map(any -> true));
      this.component = component;
    }
  }

  ComponentRegistry(
      Environment environment, Scope scope, Identity identity, PeerAuthorizer rights) {
    this.identity = identity;
    this.rights = rights;
    this.environment = environment;
    this.scope = scope;
    this.handoffs = new WriteHandoffScheduler(scope);
  }

  Registration register(String kind, String name, Operable component) {
    String key = kind + "/" + name;
    Entry entry = new Entry(kind, name, component);
    entries.put(key, entry);
    if (kind.equals(ComponentKinds.CLUSTER.kind())) {
      admitted = false;
    }
    listeners.forEach(listener -> announce(listener.opened, key, entry));
    return () -> {
      if (entries.remove(key, entry)
          && component instanceof Operable.Movable movable
          && movable.isMovable()) {
        listeners.forEach(listener -> listener.closed.accept(key));
      }
    };
  }

  Registration listen(BiConsumer<String, Operable.Movable> opened, Consumer<String> closed) {
    Listener listener = new Listener(opened, closed);
    listeners.add(listener);
    entries.forEach((key, entry) -> announce(opened, key, entry));
    return () -> listeners.remove(listener);
  }

  private static void announce(
      BiConsumer<String, Operable.Movable> listener, String key, Entry entry) {
    if (entry.component instanceof Operable.Movable movable && movable.isMovable()) {
      listener.accept(key, movable);
    }
  }

  Operable find(String kind, String name) {
    Entry entry = entries.get(kind + "/" + name);
    if (entry == null) {
      throw new RefusedException(
          "node " + environment.self() + " has not opened " + Text.quote(kind + " " + name));
    }
    return entry.component;
  }

  /** Calls a method of a component, which may be code of a user. */
  <T> CompletableFuture<T> call(Supplier<CompletableFuture<T>> method) {
    return scope.blocking(environment.callbackExecutor(), method::get).thenCompose(next -> next);
  }

  CompletableFuture<Report> report() {
    return report("");
  }

  /**
   * The report with only the components of {@code kind}, or with all if that is empty. {@code
   * KIND/NAME} selects one component.
   */
  CompletableFuture<Report> report(String kind) {
    return scope.call(() -> collect(kind));
  }

  /** Lets the cluster try a read, whose outcome its next report shows. */
  CompletableFuture<?> tryRead(boolean forPeer) {
    Entry cluster = entries.get(ComponentKinds.CLUSTER.toString());
    return cluster != null && cluster.component instanceof ReadCheck check
        ? check.tryRead(forPeer)
        : CompletableFuture.allOf();
  }

  /** Passes on the writes that only this node may have, and reports the outcome. */
  CompletableFuture<Report> reportAfterHandoff() {
    SortedMap<String, WriteHandoff> able = new TreeMap<>();
    entries.forEach((title, entry) -> {
      if (entry.component instanceof WriteHandoff component) {
        able.put(title, component);
      }
    });
    // A store that opens during the handoff must not count as covered.
    return report()
        .thenCombine(
            scope.call(() -> handoffs.run(able)),
            (report, failures) ->
                report.with(Report.from(StatusReportCodec.encodeHandoff(failures))));
  }

  private CompletableFuture<Report> collect(String kind) {
    List<CompletableFuture<Report>> parts = new ArrayList<>();
    Entry named = entries.get(kind);
    for (Entry entry : named == null ? entries.values() : List.of(named)) {
      if (kind.isEmpty() || entry.kind.equals(kind) || entry == named) {
        parts.add(inTime(call(entry.component::report)).thenApply(entry.title::with));
      }
    }
    CompletableFuture<Report> disk =
        inTime(scope.blocking(environment.blockingExecutor("admin"), this::disk));
    return FutureCombinators.values(parts).thenCombine(disk, (all, space) -> node(space, all));
  }

  private Report node(Report disk, List<Report> parts) {

    List<Report> foreign = new ArrayList<>();
    identity
        .foreign()
        .forEach((peer, id) -> foreign.add(Report.of("node", peer).with("cluster", id.toString())));
    Report node =
        Report.of("node", environment.self())
            .with("state", "up")
            .with("address", ActiveTransport.of(environment).current().advertised())
            .with("zone", environment.zone())
            .with("clusterName", identity.settings().name())
            .with("cluster", identity.id().filter(ClusterId::isAgreed).map(ClusterId::text))
            .with("foreign", foreign)
            .with("missedHandOvers", List.of())
            .with("grants", rights.needGrants())
            .with("local", ActiveTransport.of(environment).current().isLocal())
            .with("release", LibraryBuild.CURRENT.version())
            .with("commit", LibraryBuild.CURRENT.commit())
            .with("wallMillis", environment.clock().wallMillis())
            .with("certificateExpiryMillis", expiryMillis())
            .with(
                "disk",
                disk.with(
                    "overdueMillis",
                    Optional.of(DiskWaitMonitor.of(environment).overdueMillis())
                        .filter(millis -> millis > 0)))
            .with("unready", List.of())
            .with("components", parts);
    NodeStatus status = StatusReportCodec.node(node.toMap());
    return node.with(
            "missedHandOvers",
            status
                .membership()
                .map(ComponentDetail.Cluster::catalog)
                .orElse(Catalog.EMPTY)
                .members()
                .keySet())
        .with(
            "unready",
            HealthEvaluator.unready(status, checks()).stream().map(ComponentId::toString).toList());
  }

  /** The readiness checks that apply now. */
  Set<HealthEvaluator.Check> checks() {
    return admitted
        ? EnumSet.of(HealthEvaluator.Check.QUORUM)
        : EnumSet.allOf(HealthEvaluator.Check.class);
  }

  /** Records that this node has asked for traffic, and so no longer waits for data. */
  void admit() {
    admitted = true;
  }

  private Optional<Long> expiryMillis() {
    return ActiveTransport.of(environment).current().certificateExpiry().map(Instant::toEpochMilli);
  }

  private Report disk() {
    try {
      return Report.of("usableBytes", environment.storage().usableBytes());
    } catch (IllegalStateException withoutDirectory) {
      return Report.EMPTY;
    }
  }

  /** Completes with the report, or with the reason why it is missing. */
  private CompletableFuture<Report> inTime(CompletableFuture<Report> report) {
    CompletableFuture<Report> result = new CompletableFuture<>();
    EventLoop.Timer limit =
        scope.schedule(
            REPORT_NANOS, () -> result.complete(Report.of("unreported", "no report in a second")));
    scope.then(
        report.thenApply(Objects::requireNonNull),
        (value, failure) -> {
          limit.cancel();
          result.complete(
              failure == null ? value : Report.of("unreported", FailureInspector.reason(failure)));
        });
    return result;
  }
}
