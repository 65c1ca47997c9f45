package io.quorate.models.core;

import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.models.ReleaseOptions;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The agreed state of one model, and its transitions. Immutable.
 *
 * @param versions the kept versions with the checkpoints of their files, the oldest first
 * @param previous the main version before the present one
 * @param releases the id of the latest release
 * @param history the latest events, the oldest first
 * @param probation present while the main version has to prove itself
 */
public record ModelEntry(
    String name,
    Map<String, CheckpointId> versions,
    Optional<String> main,
    Optional<String> previous,
    Optional<VersionRollout> release,
    long releases,
    List<Event> history,
    Optional<Probation> probation) {
  private static final int MAX_EVENTS = 20;
  private static final int MAX_REASON_LENGTH = 300;

  /** The order is stored. */
  public enum Kind {
    PUBLISHED,
    SPLIT,
    RELEASED,
    ROLLED_BACK
  }

  public record Event(long wallMillis, Kind kind, String version, String detail) {
    /**
     * Begins the detail of a release that timed out before any replica tried the version. This text
     * is part of the stored format, since format 1 has no room for another kind of event.
     */
    static final String NO_REPLICAS = "loaded on 0 of 0 replicas after ";

    /** Begins the detail of a gate's refusal. This text is part of the stored format too. */
    public static final String GATE_SCORES = "the gate scores it ";

    public boolean isGateRefusal() {
      return kind == Kind.ROLLED_BACK && detail.startsWith(GATE_SCORES);
    }

    boolean isUntried() {
      return kind == Kind.ROLLED_BACK && detail.startsWith(NO_REPLICAS);
    }
  }

  public ModelEntry {
    versions = Collections.unmodifiableMap(new LinkedHashMap<>(versions));
    history =
        List.copyOf(history.subList(Math.max(0, history.size() - MAX_EVENTS), history.size()));
    // A node of 0f55ed9e changes the versions without regard to the probation.
    if (probation.isPresent() && !probation.get().appliesTo(main, versions.keySet())) {
      probation = Optional.empty();
    }
  }

  public static ModelEntry empty(String name) {
    return new ModelEntry(
        name,
        Map.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        0,
        List.of(),
        Optional.empty());
  }

  public Optional<String> candidate() {
    return release.map(VersionRollout::version);
  }

  /** The version that returns if the main one fails its probation. */
  public Optional<String> fallback() {
    return probation.map(now -> now.trial().stable()).filter(stable -> !stable.isEmpty());
  }

  /**
   * The fallback of the next version. A main version that has never answered cannot be a fallback.
   */
  public Optional<String> nextFallback() {
    return fallback().filter(any -> !probation.orElseThrow().tried()).or(() -> main);
  }

  /** The wall-clock time at which the latest release reached its goal; 0 if none is known. */
  long releasedMillis() {
    return history.stream()
        .filter(event -> event.kind() == Kind.RELEASED || event.kind() == Kind.SPLIT)
        .mapToLong(Event::wallMillis)
        .max()
        .orElse(0);
  }

  /** The versions that a replica may have to load. */
  public List<String> inUse() {
    return Stream.of(main, candidate(), fallback(), previous)
        .flatMap(Optional::stream)
        .distinct()
        .toList();
  }

  public Optional<TrialId> candidateTrial() {
    return release.map(now -> new TrialId(now.id(), now.version(), main.orElse("")));
  }

  /** The trials of the main version and of the candidate, with their plans. */
  public Map<TrialId, ReleaseOptions> trials() {
    Map<TrialId, ReleaseOptions> trials = new LinkedHashMap<>();
    probation.ifPresent(now -> trials.put(now.trial(), now.options()));
    candidateTrial().ifPresent(id -> trials.put(id, release.orElseThrow().options()));
    return trials;
  }

  /** The entry of a deleted model stays, so that absent replicas learn of the deletion. */
  public boolean isDeleted() {
    return versions.isEmpty();
  }

  public boolean isMain(String version) {
    return main.equals(Optional.of(version));
  }

  /** Adds a version, and drops those that are neither in use nor among the newest {@code keep}. */
  public ModelEntry published(String version, CheckpointId files, int keep, long wallMillis) {
    Map<String, CheckpointId> next = new LinkedHashMap<>(versions);
    next.remove(version);
    next.put(version, files);
    List<String> old = new ArrayList<>(next.keySet()).subList(0, Math.max(0, next.size() - keep));
    old.removeAll(inUse());
    old.forEach(next::remove);
    ModelEntry added =
        new ModelEntry(name, next, main, previous, release, releases, history, probation);
    // Nodes that repeat a publication at each start must not push the releases out of the history.
    return versions.containsKey(version)
        ? added
        : added.noting(new Event(wallMillis, Kind.PUBLISHED, version, ""));
  }

  /** The rollback that has left the model without a main version, while that version is kept. */
  public Optional<Event> withdrawal() {
    Optional<Event> found = Optional.empty();
    Set<String> released = new HashSet<>();
    for (Event event : history) {
      if (event.kind() == Kind.RELEASED) {
        released.add(event.version());
      } else if (event.kind() == Kind.ROLLED_BACK && released.remove(event.version())) {
        found = Optional.of(event);
      }
    }
    return found.filter(event -> main.isEmpty() && versions.containsKey(event.version()));
  }

  /**
   * Returns whether the history has the outcome of a release of {@code version}. A timeout without
   * replicas is not an outcome, unless another version has taken its place.
   */
  public boolean hasOutcome(String version) {
    boolean isReplaced = main.isPresent() || !candidate().orElse(version).equals(version);
    return history.stream()
        .filter(event -> isReplaced || !event.isUntried())
        .anyMatch(event ->
            event.version().equals(version)
                && (event.kind() == Kind.RELEASED || event.kind() == Kind.ROLLED_BACK));
  }

  /**
   * Begins a release, unless the same one is running or the version has all users. In that case, a
   * plan without a probation ends the running one.
   */
  public ModelEntry releasing(String version, ReleaseOptions options, boolean stays) {
    requireKept(version);
    if (candidate().filter(other -> !other.equals(version)).isPresent()) {
      throw new RefusedException(
          "version "
              + candidate().get()
              + " of "
              + name
              + " is on trial; release it or roll it back first");
    }
    if (stays && (main.isEmpty() || isMain(version))) {
      throw new RefusedException("a split of " + name + " needs another version as the main one");
    }
    if (isMain(version)) {
      return Probation.isRequiredBy(options) ? this : withProbation(Optional.empty());
    }
    if (release.filter(now -> now.stays() == stays && now.options().equals(options)).isPresent()) {
      return this;
    }
    double percent = release.map(VersionRollout::percent).orElse(0.0);
    RolloutWave wave = release.map(VersionRollout::wave).orElse(RolloutWave.NONE);
    VersionRollout next =
        new VersionRollout(releases + 1, version, options, stays, true, percent, wave);
    return new ModelEntry(
        name, versions, main, previous, Optional.of(next), next.id(), history, probation);
  }

  /** Gives the release that has just begun a higher id. */
  public ModelEntry renumbered(long id) {
    VersionRollout now = release.orElseThrow();
    VersionRollout next =
        new VersionRollout(
            id,
            now.version(),
            now.options(),
            now.stays(),
            now.loading(),
            now.percent(),
            now.wave());
    return new ModelEntry(
        name, versions, main, previous, Optional.of(next), id, history, probation);
  }

  /** Takes the next step of the release. The first version of a model gets all users at once. */
  public ModelEntry advanced(long wallMillis) {
    VersionRollout now = release.orElseThrow();
    Optional<Double> step = main.flatMap(any -> now.nextStep());
    if (step.isEmpty()) {
      return with(candidate(), main, Optional.empty())
          .withProbation(probationAfter(now))
          .noting(new Event(wallMillis, Kind.RELEASED, now.version(), ""));
    }
    ModelEntry next = with(main, previous, step.map(now::at));
    return now.stays()
        ? next.noting(
            new Event(
                wallMillis, Kind.SPLIT, now.version(), VersionRollout.text(step.get()) + " %"))
        : next;
  }

  private Optional<Probation> probationAfter(VersionRollout done) {
    String stable = nextFallback().orElse("");
    return Optional.of(
            new Probation(
                new TrialId(done.id(), done.version(), stable),
                done.options(),
                false,
                probation.map(Probation::proven).filter(own -> !own.isEmpty()).orElse(stable)))
        .filter(any -> Probation.isRequiredBy(done.options()));
  }

  public ModelEntry withRelease(VersionRollout next) {
    return with(main, previous, Optional.of(next));
  }

  public ModelEntry withProbation(Optional<Probation> next) {
    return new ModelEntry(name, versions, main, previous, release, releases, history, next);
  }

  public ModelEntry withoutHistory() {
    return new ModelEntry(name, versions, main, previous, release, releases, List.of(), probation);
  }

  /**
   * Ends a trial that has failed: the users of its version go to its stable version. A first
   * version is withdrawn, which leaves the model without a main version.
   */
  public ModelEntry failed(TrialId trial, String reason, long wallMillis) {
    return isMain(trial.version())
        ? mainReplacedBy(fallback(), reason, wallMillis)
        : rolledBack(trial.version(), reason, wallMillis);
  }

  /** Drops a version without users; changes nothing if there is no such version. */
  public ModelEntry without(String version) {
    if (isMain(version) || candidate().equals(Optional.of(version))) {
      throw new RefusedException(
          "version " + version + " of " + name + " is in use; roll it back, or delete the model");
    }
    if (fallback().equals(Optional.of(version))) {
      throw new RefusedException(
          "version "
              + version
              + " of "
              + name
              + " must stay until version "
              + main.orElseThrow()
              + " has passed its probation");
    }
    Map<String, CheckpointId> next = new LinkedHashMap<>(versions);
    next.remove(version);
    return new ModelEntry(
        name,
        next,
        main,
        previous.filter(next::containsKey),
        release,
        releases,
        history,
        probation);
  }

  /** Drops all versions. The ids of releases are never used again. */
  public ModelEntry deleted() {
    return new ModelEntry(
        name,
        Map.of(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        releases,
        List.of(),
        Optional.empty());
  }

  /** Takes all users away from {@code version}; changes nothing if it has none. */
  public ModelEntry rolledBack(String version, String reason, long wallMillis) {
    requireKept(version);
    if (candidate().equals(Optional.of(version))) {
      return with(main, previous, Optional.empty()).noting(rollback(version, reason, wallMillis));
    } else if (!isMain(version)) {
      return this;
    } else if (previous.isEmpty()) {
      throw new RefusedException(
          name + " has no previous version; release one of " + versions.keySet() + " instead");
    }
    return mainReplacedBy(previous, reason, wallMillis);
  }

  /** Records that a version other than the main one has failed its gate, and ends its trial. */
  public ModelEntry refused(String version, String reason, long wallMillis) {
    return candidate().equals(Optional.of(version))
        ? rolledBack(version, reason, wallMillis)
        : noting(rollback(version, reason, wallMillis));
  }

  private ModelEntry mainReplacedBy(Optional<String> next, String reason, long wallMillis) {
    // The evidence of a running release is a comparison with the version that leaves.
    ModelEntry settled =
        candidate()
            .map(other -> rolledBack(other, "the main version was rolled back", wallMillis))
            .orElse(this);
    return settled
        .with(next, Optional.empty(), Optional.empty())
        .withProbation(probation.flatMap(now -> next.map(now::resumedBy)))
        .noting(rollback(main.orElseThrow(), reason, wallMillis));
  }

  private static Event rollback(String version, String reason, long wallMillis) {
    return new Event(
        wallMillis, Kind.ROLLED_BACK, version, Text.excerpt(reason, MAX_REASON_LENGTH));
  }

  /** Throws a {@link RefusedException} unless the model has this version. */
  public void requireKept(String version) {
    if (!versions.containsKey(version)) {
      throw new RefusedException(
          versions.isEmpty()
              ? "there is no model " + name + "; publish it first"
              : name + " has no version " + version + ", but " + versions.keySet());
    }
  }

  private ModelEntry with(
      Optional<String> nextMain, Optional<String> nextPrevious, Optional<VersionRollout> next) {
    return new ModelEntry(
        name, versions, nextMain, nextPrevious, next, releases, history, probation);
  }

  private ModelEntry noting(Event event) {
    List<Event> next = new ArrayList<>(history);
    // Repeated attempts without replicas must not push a real rollback out of the history.
    next.removeIf(
        old -> event.isUntried() && old.isUntried() && old.version().equals(event.version()));
    next.add(event);
    return new ModelEntry(name, versions, main, previous, release, releases, next, probation);
  }
}
