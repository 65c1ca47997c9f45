package io.quorate.models;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.Environment;
import io.quorate.core.Metrics;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.Text;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.cluster.ListedNode;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Address;
import io.quorate.models.OutcomeMonitor.Key;
import io.quorate.models.core.CrashLog;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.Probation;
import io.quorate.models.core.ReleaseCore;
import io.quorate.models.core.ReplicaLeaseTable;
import io.quorate.models.core.RolloutWave;
import io.quorate.models.core.TrialDecision;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.VersionRollout;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Leads the fleet and all trials while this member is elected. It stores each decision on condition
 * that the trial has not changed. Owned by the scope.
 */
final class ReleaseDriver {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  /** Nodes of {@code 0f55ed9e} cannot lead a fleet, so they keep an election of their own. */
  private static final String ELECTION = "quorate-models-driver";

  /** Short, since a bad version keeps its share while no node is elected. */
  private static final Duration LEASE = Duration.ofSeconds(4);

  private static final long ROUND_NANOS = 250_000_000L;

  /** Splits and probations may last for weeks, and are judged once in this number of rounds. */
  private static final int CALM_ROUNDS = 4;

  private static final String REPLICAS = "model_replicas";
  private static final String ROLLBACKS = "model_rollbacks_total";

  private final Environment environment;
  private final Scope scope;
  private final ModelCatalog catalog;
  private final ModelCatalogCopy copy;
  private final ModelCatalogFollower follower;
  private final OutcomeMonitor outcomes;
  private final ClusterNode.Election election;
  private final List<Registration> registrations = new ArrayList<>();
  private final Map<Key, ReleaseCore> cores = new HashMap<>();
  private CrashLog crashes = new CrashLog();
  private final Map<String, String> progress = new TreeMap<>();

  /** The models whose last decision is being stored. */
  private final Set<String> storing = new TreeSet<>();

  private List<ListedNode> members = List.of();

  /** Present while this member is elected and has read the catalog. */
  private Optional<FleetRequestHandler> fleet = Optional.empty();

  private OptionalLong term = OptionalLong.empty();
  private long rounds;
  private volatile int replicas;

  ReleaseDriver(
      Cluster cluster,
      Scope scope,
      ModelCatalog catalog,
      ModelCatalogFollower follower,
      OutcomeMonitor outcomes) {
    this.outcomes = outcomes;
    this.environment = cluster.environment();
    this.scope = scope;
    this.catalog = catalog;
    this.follower = follower;
    this.copy = follower.copy();
    this.election = cluster.coordination().election(ELECTION, LEASE);
    registrations.add(election.listen(token -> scope.execute(() -> begin(token))));
    registrations.add(cluster.watchNodes(list -> scope.execute(() -> use(list))));
    Metrics metrics = environment.metrics();
    metrics.describe(
        REPLICAS, "Processes that hold a lease with this member; 0 unless it is elected.");
    metrics.describe(ROLLBACKS, "Versions that this member has rolled back by itself.");
    metrics.gauge(REPLICAS, () -> replicas);
    registrations.add(outcomes.measure(metrics));
    scope.execute(() -> copy.listen(() -> fleet.ifPresent(FleetRequestHandler::onCatalogChanged)));
    scope.every(ROUND_NANOS, () -> fleet.ifPresent(this::round));
  }

  private void use(List<ListedNode> list) {
    members = list;
    fleet.ifPresent(own -> own.useMembers(list));
  }

  private void begin(OptionalLong token) {
    term = token;
    fleet.ifPresent(FleetRequestHandler::close);
    fleet = Optional.empty();
    cores.clear();
    outcomes.retain(Set.of());
    crashes = new CrashLog();
    progress.clear();
    replicas = 0;
    if (token.isPresent()) {
      // Replicas take the driver's catalog as it is, so it must not be older than the last
      // driver's.
      scope.then(
          follower.refresh(),
          (fresh, closed) -> {
            if (closed == null && term.equals(token) && fleet.isEmpty()) {
              fleet = Optional.of(new FleetRequestHandler(copy, scope.nowNanos()));
              use(members);
            }
          });
    }
  }

  /** Answers a request for the driver, or names the member that is elected. */
  CompletableFuture<RegistryMessage> answer(NodeId from, RegistryMessage request) {
    if (fleet.isPresent()) {
      return fleet.get().answer(from, request);
    }
    NodeId driver =
        elected()
            .filter(node -> !node.equals(environment.self()))
            .orElseThrow(() -> new RefusedException("the members have not elected a driver"));
    Optional<Address> address =
        members.stream()
            .filter(member -> member.id().equals(driver))
            .findAny()
            .flatMap(ListedNode::address);
    return CompletableFuture.completedFuture(new RegistryMessage.Redirect(driver, address));
  }

  private void round(FleetRequestHandler own) {
    List<ModelEntry> entries = copy.entries();
    own.tick(scope.nowNanos(), entries.stream().anyMatch(ReleaseDriver::isReleasing));
    replicas = own.leases().running().size();
    boolean judgesAll = rounds++ % CALM_ROUNDS == 0;
    crashes.update(own.leases(), entries);
    Set<Key> running = new HashSet<>();
    for (ModelEntry entry : entries) {
      for (TrialId trial : entry.trials().keySet()) {
        Key key = new Key(entry.name(), trial);
        running.add(key);
        if (!storing.contains(key.name()) && (judgesAll || isReleasing(entry))) {
          ReleaseCore core = cores.computeIfAbsent(key, first -> open(key, own.leases()));
          outcomes.read(key, core::judge);
          act(entry, trial, core.decide(entry, own.leases(), crashes));
        }
      }
    }
    cores.keySet().retainAll(running);
    outcomes.retain(running);
    progress.keySet().retainAll(running.stream().map(Key::name).collect(Collectors.toSet()));
  }

  private ReleaseCore open(Key key, ReplicaLeaseTable leases) {
    // An alert on an increase needs the series before its first increment.
    environment.metrics().counter(ROLLBACKS, "model", key.name());
    return new ReleaseCore(key.name(), key.trial(), environment.self(), leases);
  }

  private static boolean isReleasing(ModelEntry entry) {
    return entry.release().filter(release -> !release.isSettled()).isPresent();
  }

  private void act(ModelEntry entry, TrialId trial, TrialDecision decision) {
    String name = entry.name();
    if (decision instanceof TrialDecision.Wait waiting) {
      progress.put(name, waiting.progress());
      return;
    }
    progress.remove(name);
    storing.add(name);
    CompletableFuture<ModelEntry> stored =
        catalog.update(
            name,
            now ->
                now.release().equals(entry.release()) && now.trials().containsKey(trial)
                    ? apply(now, trial, decision)
                    : now);
    scope.then(
        stored.thenCompose(next -> follower.refresh().thenApply(seen -> next)),
        (next, failure) -> {
          storing.remove(name);
          if (failure != null) {
            log.info(
                "step of a release not stored name={} reason={}",
                name,
                FailureInspector.reason(failure));
          } else if (decision instanceof TrialDecision.RollBack back
              && !next.trials().containsKey(trial)) {
            environment.metrics().counter(ROLLBACKS, "model", name).increment();
            log.warn(
                "release rolls back name={} version={} reason={}",
                name,
                trial.version(),
                Text.excerpt(back.reason(), 400));
          } else {
            log.info(
                "release advances name={} version={} step={}",
                name,
                trial.version(),
                stepOf(decision, next));
          }
        });
  }

  private static String stepOf(TrialDecision decision, ModelEntry next) {
    return switch (decision) {
      case TrialDecision.Widen _ -> "more replicas load it";
      case TrialDecision.Advance() ->
          VersionRollout.text(next.release().map(VersionRollout::percent).orElse(100.0))
              + " % of the users";
      case TrialDecision.Tried() -> "it has answered calls";
      case TrialDecision.Pass() -> "probation passed";
      case TrialDecision.RollBack _, TrialDecision.Wait _ -> "the trial has changed";
    };
  }

  private ModelEntry apply(ModelEntry entry, TrialId trial, TrialDecision decision) {
    long wallMillis = environment.clock().wallMillis();
    return switch (decision) {
      case TrialDecision.RollBack(String reason) -> entry.failed(trial, reason, wallMillis);
      case TrialDecision.Widen(RolloutWave wave) -> {
        VersionRollout release = entry.release().orElseThrow();
        yield entry.withRelease(release.with(release.options(), wave));
      }
      case TrialDecision.Advance() -> entry.advanced(wallMillis);
      case TrialDecision.Tried() -> entry.withProbation(entry.probation().map(Probation::asTried));
      case TrialDecision.Pass() -> entry.withProbation(Optional.empty());
      case TrialDecision.Wait _ -> throw new AssertionError("a wait changes no entry");
    };
  }

  Optional<NodeId> elected() {
    return election.leader();
  }

  /** The fleet, if this member leads it. */
  Optional<FleetRequestHandler> fleet() {
    return fleet;
  }

  /** The progress of a model's present phase; known only to the elected member. */
  Optional<String> progress(String name) {
    return Optional.ofNullable(progress.get(name));
  }

  /** The outcomes of a trial; known only to the elected member. */
  List<ModelResults.Outcomes> outcomes(String name, TrialId trial) {
    return outcomes.summaries(new Key(name, trial));
  }

  /** Any thread: resigns. */
  void close() {
    registrations.forEach(Registration::close);
    election.close();
    environment.metrics().remove(REPLICAS);
    scope.finish(() -> begin(OptionalLong.empty()));
  }
}
