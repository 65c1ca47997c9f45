package io.quorate.models;

import io.quorate.core.Metrics;
import io.quorate.models.core.CanaryJudge;
import io.quorate.models.core.CrashJudge;
import io.quorate.models.core.ModelEntry;
import io.quorate.models.core.RegistryReplicaState;
import io.quorate.models.core.RegistryReplicaState.Stage;
import io.quorate.models.core.TrialId;
import io.quorate.models.core.VersionRollout;
import io.quorate.resilience.serving.Signature;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One model on this node. Compares the loaded versions with the model's entry, and loads and closes
 * versions until they agree. Owned by the scope.
 */
final class ServedModel {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);
  private static final String FAILING = "model_failing";

  private final RegistryReplica replica;
  private final RegistryContext context;
  private final String name;

  /** False if this node only keeps the files, which other nodes of its zone may fetch. */
  private final boolean isServed;

  private final ModelTrafficMonitor traffic;
  private final SortedMap<String, ModelVersionSlot> slots = new TreeMap<>();
  private final Map<TrialId, ReplicaTrial> trials = new LinkedHashMap<>();

  /** The first call of each candidate, which repeats a recent one. */
  private final Map<TrialId, CompletableFuture<?>> replays = new HashMap<>();

  private ModelEntry entry;
  private Optional<String> serving = Optional.empty();

  /** True once the node has served, and has tried to load each version that had users then. */
  private boolean hasStarted;

  ServedModel(RegistryReplica replica, String name, boolean isServed) {
    this.replica = replica;
    this.context = replica.context;
    this.name = name;
    this.isServed = isServed;
    this.entry = ModelEntry.empty(name);
    this.traffic = new ModelTrafficMonitor(name, context.scope().nowNanos());
    Metrics metrics = context.environment().metrics();
    metrics.describe(
        FAILING, "1 while callers of a model on this node see more than a few failures.");
    metrics.gauge(FAILING, () -> traffic.failing().isPresent() ? 1 : 0, "model", name);
  }

  ModelEntry entry() {
    return entry;
  }

  ModelTrafficMonitor traffic() {
    return traffic;
  }

  Collection<ModelVersionSlot> slots() {
    return slots.values();
  }

  /** Takes the steps that are due. Call this after each change, and every second. */
  void follow(ModelListing listing) {
    adopt(listing.entry());
    choose();
    Set<String> wanted = wanted();
    for (String version : wanted) {
      ModelVersionSlot slot =
          slots.computeIfAbsent(version, first -> new ModelVersionSlot(replica, name, version));
      if (slot.want(listing) && mayLoad(version)) {
        load(slot);
      }
    }
    slots.values().removeIf(slot -> !wanted.contains(slot.version) && slot.retire());
    entry
        .candidateTrial()
        .filter(id -> isLoaded(id.version()) && incompatibility().isEmpty())
        .ifPresent(id -> replays.computeIfAbsent(id, this::replay));
  }

  private void adopt(ModelEntry next) {
    if (next.releases() != entry.releases()) {
      next.candidate().map(slots::get).ifPresent(ModelVersionSlot::resetFailures);
    }
    if (!next.main().equals(entry.main()) && !next.main().equals(entry.candidate())) {
      next.main().map(slots::get).ifPresent(ModelVersionSlot::resetFailures);
    }
    // A version that loses its users without becoming the previous one was rolled back.
    Stream.of(entry.main(), entry.candidate())
        .flatMap(Optional::stream)
        .filter(version -> !next.inUse().contains(version))
        .forEach(version -> offer(version, false));
    entry = next;
    Map<TrialId, ReleaseOptions> running = isServed ? entry.trials() : Map.of();
    trials.values().stream()
        .filter(trial -> !running.containsKey(trial.id))
        .forEach(trial -> replica.outcomes.finish(trial.outcomes));
    trials.keySet().retainAll(running.keySet());
    replays.keySet().retainAll(running.keySet());
    running.forEach((id, options) ->
        trials
            .computeIfAbsent(id, first -> open(id, options))
            .share(entry.isMain(id.version()) ? 100 : percent()));
    entry.inUse().forEach(version -> offer(version, true));
  }

  private void offer(String version, boolean isOffered) {
    loaded(version).ifPresent(own -> own.isOffered = isOffered);
  }

  private ReplicaTrial open(TrialId id, ReleaseOptions options) {
    TrialActivityRecorder activity =
        new TrialActivityRecorder(
            context.scope(),
            isRunning -> replica.marks.set(name, id.release(), isRunning),
            replica.heartbeats::sendSoon);
    ReplicaTrial trial = new ReplicaTrial(name, id, options, activity, context.scope().nowNanos());
    replica.outcomes.follow(trial.outcomes);
    return trial;
  }

  /** Keeps the versions on trial that have just run marked as running, until the process ends. */
  void holdActiveTrials() {
    for (ReplicaTrial trial : trials.values()) {
      if (trial.activity.isActive()) {
        trial.activity.enter();
      }
    }
  }

  private double percent() {
    return entry.release().map(VersionRollout::percent).orElse(0.0);
  }

  /**
   * A node that has not served yet waits for the main version: its own may have been rolled back.
   */
  private void choose() {
    Optional<String> chosen =
        Stream.of(
                entry.main(),
                serving.filter(any -> hasStarted),
                entry.fallback(),
                entry.previous(),
                replacement())
            .flatMap(Optional::stream)
            .filter(version ->
                entry.main().isPresent() && isLoaded(version) && (hasStarted || hasTriedMain()))
            .findFirst();
    if (!chosen.equals(serving)) {
      serving = chosen;
      traffic.reset();
      log.info("model serves name={} version={}", name, chosen.orElse("none"));
    }
    hasStarted |=
        serving.isPresent()
            && replica.trustsCatalog()
            && Stream.concat(missing().stream(), entry.fallback().stream()).allMatch(this::isTried);
  }

  /** The candidate of a release without steps, which need not fit beside the main version. */
  private Optional<String> replacement() {
    return entry
        .release()
        .filter(release -> release.options().steps().isEmpty())
        .map(VersionRollout::version);
  }

  /** The versions whose files this node needs. A candidate's files travel ahead of its waves. */
  private Set<String> wanted() {
    Set<String> wanted = new LinkedHashSet<>();
    if (isServed || replica.isMember()) {
      boolean needsPrevious =
          entry.probation().isPresent() || (isServed && serving.isEmpty() && hasTriedMain());
      Stream.of(
              entry.main(),
              serving,
              entry.candidate(),
              entry.fallback(),
              entry.previous().filter(any -> needsPrevious))
          .flatMap(Optional::stream)
          .forEach(wanted::add);
      slots.keySet().stream().filter(this::isRetained).forEach(wanted::add);
    }
    return wanted;
  }

  private boolean isRetained(String version) {
    return entry.versions().containsKey(version)
        && loaded(version).filter(own -> own.isRetained(context.scope().nowNanos())).isPresent();
  }

  private boolean mayLoad(String version) {
    boolean isAdmitted =
        entry
            .release()
            .filter(release -> release.version().equals(version) && release.percent() == 0)
            .map(release ->
                replica.heartbeats.isHeard()
                    && release
                        .wave()
                        .admits(context.environment().self(), context.process(), version))
            .orElse(true);
    // The file of the last known models may name a version that has just ended this process.
    boolean isSafe = replica.trustsCatalog() || trialOf(version).isEmpty();
    return isServed && isAdmitted && isSafe && (entry.isMain(version) || hasTriedMain());
  }

  private Optional<ReplicaTrial> trialOf(String version) {
    return trials.values().stream().filter(trial -> trial.id.version().equals(version)).findAny();
  }

  private void load(ModelVersionSlot slot) {
    Optional<ReplicaTrial> trial = trialOf(slot.version);
    int crashes = trial.map(own -> replica.marks.crashes(name, own.id.release()).size()).orElse(0);
    if (trial.filter(own -> crashes >= CrashJudge.fewestEvents(own.id)).isPresent()) {
      slot.refuse("the process ended " + crashes + " times while it ran this version");
      return;
    }
    boolean isNeeded =
        entry.isMain(slot.version) || entry.candidate().equals(Optional.of(slot.version));
    Stream<ModelVersionSlot> succeeded =
        serving.filter(version -> succeeds(slot.version, version)).map(slots::get).stream();
    slot.load(isNeeded ? Stream.concat(replica.spares(), succeeded).toList() : List.of(), trial);
  }

  /**
   * Returns whether {@code next} may take the memory of the serving version, with a gap in service.
   */
  private boolean succeeds(String next, String present) {
    return entry.isMain(next)
        ? !entry.candidate().equals(Optional.of(present))
        : replacement().isPresent() && !traffic.isBusy(context.scope().nowNanos());
  }

  /** The loaded versions that have no users. */
  Stream<ModelVersionSlot> spares() {
    List<String> used =
        Stream.of(entry.main(), entry.candidate(), serving).flatMap(Optional::stream).toList();
    return slots.values().stream()
        .filter(slot ->
            isLoaded(slot.version) && !used.contains(slot.version) && !isRetained(slot.version))
        .sorted(Comparator.comparing(slot -> entry.fallback().equals(Optional.of(slot.version))));
  }

  private CompletableFuture<?> replay(TrialId id) {
    CompletableFuture<?> done =
        traffic
            .sample()
            .filter(any -> isLoaded(id.stable()))
            .map(sample -> replay(sample, trials.get(id)))
            .orElse(CompletableFuture.allOf());
    context.scope().then(done, (ended, never) -> replica.onChange());
    return done;
  }

  private CompletableFuture<Void> replay(ModelTrafficMonitor.Sample sample, ReplicaTrial trial) {
    ModelRoute route = route();
    return CompletableFuture.allOf()
        .thenComposeAsync(now -> sample.compare(trial, route), context.timer().executor());
  }

  /**
   * The difference between the signatures of the candidate and the main version, unless it is
   * allowed.
   */
  private Optional<String> incompatibility() {
    Optional<Signature> before = entry.main().map(slots::get).flatMap(ModelVersionSlot::signature);
    return entry
        .release()
        .filter(release -> release.loading() && !release.options().allowsSignatureChange())
        .map(release -> slots.get(release.version()))
        .flatMap(ModelVersionSlot::signature)
        .flatMap(next -> before.flatMap(stable -> CanaryJudge.difference(stable, next)));
  }

  private Optional<LoadedVersion> loaded(String version) {
    return Optional.ofNullable(slots.get(version)).flatMap(ModelVersionSlot::loaded);
  }

  private boolean isLoaded(String version) {
    return loaded(version).isPresent();
  }

  private boolean isTried(String version) {
    return slots.containsKey(version) && slots.get(version).isTried();
  }

  /** Returns whether this node should give the model to users. */
  boolean isExpected() {
    return isServed && entry.main().isPresent();
  }

  boolean isServing() {
    return hasStarted && serving.isPresent();
  }

  /**
   * Returns whether the main version has failed so often that other models should not wait for it.
   */
  boolean isHopeless() {
    return entry.main().map(slots::get).filter(ModelVersionSlot::isHopeless).isPresent();
  }

  /** Returns whether this node serves the main version, or has failed to load it. */
  boolean hasTriedMain() {
    return !isServed || entry.main().filter(main -> !isTried(main)).isEmpty();
  }

  /** The versions that have users, and that this node cannot give them. */
  List<String> missing() {
    return Stream.of(entry.main(), entry.candidate().filter(any -> percent() > 0))
        .flatMap(Optional::stream)
        .filter(version -> isServed && !isLoaded(version))
        .toList();
  }

  /** The failures that callers see. */
  Optional<String> failing() {
    return serving.flatMap(version ->
        traffic.failing().map(text -> "version " + version + " of " + name + " " + text));
  }

  private Optional<String> problem() {
    return Stream.concat(
            missing().stream(),
            entry
                .candidate()
                .filter(version -> isServed && !isLoaded(version) && isTried(version))
                .stream())
        .findFirst()
        .map(version ->
            "version "
                + version
                + " of "
                + name
                + " is not loaded: "
                + slots.get(version).problem())
        .or(this::failing);
  }

  /** Call this after all models have followed, since one may have closed a version of another. */
  ModelRoute route() {
    choose();
    Map<String, LoadedVersion> loaded = new TreeMap<>();
    slots.forEach((version, slot) -> slot.loaded().ifPresent(own -> loaded.put(version, own)));
    ModelStatus status =
        new ModelStatus(
            name,
            List.copyOf(entry.versions().keySet()),
            entry.main(),
            entry.candidate(),
            percent(),
            serving,
            List.copyOf(loaded.keySet()),
            problem());
    boolean servesMain = serving.isPresent() && serving.equals(entry.main());
    return new ModelRoute(
        status,
        loaded,
        entry.main().filter(any -> servesMain).flatMap(this::trialOf),
        entry
            .candidate()
            .flatMap(this::trialOf)
            .filter(trial ->
                servesMain
                    && isLoaded(trial.id.version())
                    && (percent() > 0 || stageOf(trial) == Stage.LOADED)),
        traffic);
  }

  private Stage stageOf(ReplicaTrial trial) {
    String version = trial.id.version();
    if (!isLoaded(version)) {
      return slots.get(version).isHopeless() ? Stage.FAILED : Stage.PENDING;
    } else if (entry.isMain(version)) {
      return Stage.LOADED;
    } else if (incompatibility().isPresent()) {
      return Stage.INCOMPATIBLE;
    }
    return replays.containsKey(trial.id) && replays.get(trial.id).isDone()
        ? Stage.LOADED
        : Stage.PENDING;
  }

  RegistryReplicaState.OfModel state() {
    return new RegistryReplicaState.OfModel(
        isServed,
        serving.orElse(""),
        calls(),
        problem().filter(any -> hasStarted || hasTriedMain()).orElse(""),
        trials.values().stream().map(this::stateOf).toList());
  }

  /** Outside a release, the state does not change with the traffic, and so is not sent again. */
  private RegistryReplicaState.Calls calls() {
    if (entry.release().isEmpty() || traffic.sample().isEmpty()) {
      return RegistryReplicaState.Calls.NONE;
    }
    return traffic.isBusy(context.scope().nowNanos())
        ? RegistryReplicaState.Calls.RECENT
        : RegistryReplicaState.Calls.EARLIER;
  }

  private RegistryReplicaState.OfTrial stateOf(ReplicaTrial trial) {
    Stage stage = stageOf(trial);
    String reason =
        stage == Stage.FAILED
            ? slots.get(trial.id.version()).problem()
            : incompatibility().orElseGet(trial::failure);
    return new RegistryReplicaState.OfTrial(
        trial.id,
        stage,
        reason,
        trial.activity.isActive(),
        trial.tally(),
        replica.marks.crashes(name, trial.id.release()));
  }

  void close() {
    slots.values().forEach(ModelVersionSlot::close);
    context.environment().metrics().remove(FAILING, "model", name);
  }
}
