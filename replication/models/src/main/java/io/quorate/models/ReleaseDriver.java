package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Scope;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Steps all releases forward while this node is elected. It reads the replicas' reports, and stores
 * each step on condition that the release has not changed. Owned by the scope.
 */
final class ReleaseDriver {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /** Short, since a bad version keeps its share while no node is elected. */
  private static final Duration LEASE = Duration.ofSeconds(4);

  private static final long MIN_PAUSE_NANOS = 250_000_000L;

  /** Limits the reports to a hundred a second. */
  private static final long NANOS_PER_NODE = 10_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Catalog catalog;
  private final CatalogCopy copy;
  private final ClusterNode.Election election;
  private final List<Registration> registrations = new ArrayList<>();

  /** By {@code NAME/ID} of the release. */
  private final Map<String, ReleaseCore> cores = new TreeMap<>();

  private final Map<String, String> progress = new TreeMap<>();
  private List<NodeId> nodes = List.of();
  private boolean leads;

  ReleaseDriver(Cluster cluster, Scope scope, Catalog catalog, CatalogCopy copy) {
    this.environment = cluster.environment();
    this.scope = scope;
    this.catalog = catalog;
    this.copy = copy;
    this.election = cluster.coordination().election(ModelRegistry.NAME, LEASE);
    registrations.add(election.listen(token -> scope.execute(() -> leads = token.isPresent())));
    registrations.add(
        cluster.watchNodes(
            list -> scope.execute(() -> nodes = list.stream().map(ListedNode::id).toList())));
    scope.later(MIN_PAUSE_NANOS, this::round);
  }

  private void round() {
    List<ModelEntry> running =
        copy.entries().values().stream()
            .filter(entry -> leads && entry.release().isPresent())
            .toList();
    cores.keySet().retainAll(running.stream().map(ReleaseDriver::keyOf).toList());
    progress.keySet().retainAll(running.stream().map(ModelEntry::name).toList());
    if (running.isEmpty()) {
      scope.later(MIN_PAUSE_NANOS, this::round);
      return;
    }
    scope.then(
        survey().thenComposeAsync(reports -> decide(running, reports), scope),
        (done, failure) -> {
          if (failure != null && !scope.isClosed()) {
            log.info(
                "step of a release not stored, will retry reason={}", Failures.reason(failure));
          }
          // A split may stay for weeks.
          boolean isCalm =
              running.stream().allMatch(entry -> entry.release().orElseThrow().isSettled());
          long pauseNanos = Math.max(MIN_PAUSE_NANOS, nodes.size() * NANOS_PER_NODE);
          scope.later(isCalm ? 4 * pauseNanos : pauseNanos, this::round);
        });
  }

  private static String keyOf(ModelEntry entry) {
    return entry.name() + "/" + entry.releases();
  }

  /** The registry's report of each listed node. That of a silent node is empty. */
  private CompletableFuture<Map<NodeId, Report>> survey() {
    Map<NodeId, Report> reports = new ConcurrentSkipListMap<>();
    Report request = Report.of("kind", ModelRegistry.KIND);
    return CompletableFuture.allOf(
            nodes.stream()
                .map(
                    node ->
                        Admin.of(environment)
                            .ask(node, "report", request, TIMEOUT)
                            .exceptionally(silent -> Report.EMPTY)
                            .thenAccept(report -> reports.put(node, registryOf(report))))
                .toArray(CompletableFuture<?>[]::new))
        .thenApply(all -> reports);
  }

  private static Report registryOf(Report node) {
    return node.reports("components").stream()
        .filter(part -> part.text("kind").equals(ModelRegistry.KIND))
        .findFirst()
        .orElse(Report.EMPTY);
  }

  private CompletableFuture<Void> decide(List<ModelEntry> running, Map<NodeId, Report> reports) {
    return CompletableFuture.allOf(
        running.stream().map(entry -> decide(entry, reports)).toArray(CompletableFuture<?>[]::new));
  }

  private CompletableFuture<?> decide(ModelEntry entry, Map<NodeId, Report> reports) {
    String name = entry.name();
    Release release = entry.release().orElseThrow();
    SortedMap<NodeId, Report> replicas = new TreeMap<>();
    reports.forEach(
        (node, registry) -> {
          // A node that does not know the model yet may have to serve it.
          Report model =
              registry.reports("models").stream()
                  .filter(part -> part.text("name").equals(name))
                  .findFirst()
                  .orElse(Report.of("served", registry.flag("ready")));
          if (model.flag("served")) {
            replicas.put(node, model);
          }
        });
    ReleaseCore.Decision decision =
        cores
            .computeIfAbsent(keyOf(entry), first -> new ReleaseCore())
            .decide(release, replicas, scope.nowNanos());
    long wallMillis = environment.clock().wallMillis();
    UnaryOperator<ModelEntry> change;
    if (decision instanceof ReleaseCore.Wait waiting) {
      progress.put(name, waiting.progress());
      return CompletableFuture.allOf();
    } else if (decision instanceof ReleaseCore.RollBack back) {
      log.warn(
          "release rolls back name={} version={} reason={}",
          name,
          release.version(),
          back.reason());
      change = now -> now.rolledBack(release.version(), back.reason(), wallMillis);
    } else {
      log.info(
          "release advances name={} version={} fromPercent={}",
          name,
          release.version(),
          release.percent());
      change = now -> now.advanced(wallMillis);
    }
    progress.remove(name);
    return catalog.update(
        name, now -> now.release().equals(entry.release()) ? change.apply(now) : now);
  }

  Optional<NodeId> elected() {
    return election.leader();
  }

  /** The progress of a model's present step; known only to the elected node. */
  Optional<String> progress(String name) {
    return Optional.ofNullable(progress.get(name));
  }

  void close() {
    registrations.forEach(Registration::close);
    election.close();
  }
}
