package io.quorate.models;

import io.quorate.core.RefusedException;
import io.quorate.core.Text;
import io.quorate.replication.checkpoint.CheckpointId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The agreed state of one model, and its transitions. Immutable.
 *
 * @param versions the kept versions with the checkpoints of their files, the oldest first
 * @param previous the main version before the present one
 * @param releases the id of the latest release
 * @param history the latest events, the oldest first
 */
record ModelEntry(
    String name,
    Map<String, CheckpointId> versions,
    Optional<String> main,
    Optional<String> previous,
    Optional<Release> release,
    long releases,
    List<Event> history) {
  private static final int MAX_EVENTS = 20;
  private static final int MAX_REASON_LENGTH = 300;

  /** The order is stored. */
  enum Kind {
    PUBLISHED,
    SPLIT,
    RELEASED,
    ROLLED_BACK
  }

  record Event(long wallMillis, Kind kind, String version, String detail) {}

  ModelEntry {
    versions = Collections.unmodifiableMap(new LinkedHashMap<>(versions));
    history =
        List.copyOf(history.subList(Math.max(0, history.size() - MAX_EVENTS), history.size()));
  }

  static ModelEntry empty(String name) {
    return new ModelEntry(
        name, Map.of(), Optional.empty(), Optional.empty(), Optional.empty(), 0, List.of());
  }

  Optional<String> candidate() {
    return release.map(Release::version);
  }

  boolean isMain(String version) {
    return main.equals(Optional.of(version));
  }

  /** Adds a version, and drops those that are neither in use nor among the newest {@code keep}. */
  ModelEntry published(String version, CheckpointId files, int keep, long wallMillis) {
    Map<String, CheckpointId> next = new LinkedHashMap<>(versions);
    next.remove(version);
    next.put(version, files);
    List<String> old = new ArrayList<>(next.keySet()).subList(0, Math.max(0, next.size() - keep));
    Stream.of(main, previous, candidate()).flatMap(Optional::stream).forEach(old::remove);
    old.forEach(next::remove);
    return new ModelEntry(name, next, main, previous, release, releases, history)
        .noting(new Event(wallMillis, Kind.PUBLISHED, version, ""));
  }

  /** Begins a release, unless the same one is running or the version has all users. */
  ModelEntry releasing(String version, ReleaseOptions options, boolean stays) {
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
    if (isMain(version)
        || release
            .filter(now -> now.stays() == stays && now.options().equals(options))
            .isPresent()) {
      return this;
    }
    double percent = release.map(Release::percent).orElse(0.0);
    Release next = new Release(releases + 1, version, options, stays, true, percent);
    return new ModelEntry(name, versions, main, previous, Optional.of(next), next.id(), history);
  }

  /** Takes the next step of the release. The first version of a model gets all users at once. */
  ModelEntry advanced(long wallMillis) {
    Release now = release.orElseThrow();
    Optional<Double> step = main.flatMap(any -> now.nextStep());
    if (step.isEmpty()) {
      return with(candidate(), main, Optional.empty())
          .noting(new Event(wallMillis, Kind.RELEASED, now.version(), ""));
    }
    ModelEntry next = with(main, previous, step.map(now::at));
    return now.stays()
        ? next.noting(
            new Event(wallMillis, Kind.SPLIT, now.version(), Release.text(step.get()) + " %"))
        : next;
  }

  /** Takes all users away from {@code version}; changes nothing if it has none. */
  ModelEntry rolledBack(String version, String reason, long wallMillis) {
    requireKept(version);
    Event event =
        new Event(wallMillis, Kind.ROLLED_BACK, version, Text.excerpt(reason, MAX_REASON_LENGTH));
    if (candidate().equals(Optional.of(version))) {
      return with(main, previous, Optional.empty()).noting(event);
    } else if (!isMain(version)) {
      return this;
    } else if (previous.isEmpty()) {
      throw new RefusedException(
          name + " has no previous version; release one of " + versions.keySet() + " instead");
    }
    // The evidence of a running release is a comparison with the version that leaves.
    ModelEntry settled =
        candidate()
            .map(other -> rolledBack(other, "the main version was rolled back", wallMillis))
            .orElse(this);
    return settled.with(previous, Optional.empty(), Optional.empty()).noting(event);
  }

  /**
   * Returns whether the release {@code id} of {@code version} has reached its goal.
   *
   * @throws RolledBackException if it never will
   */
  boolean hasReached(long id, String version, boolean stays) {
    if (releases < id) {
      return false;
    }
    Optional<Release> own = release.filter(now -> now.version().equals(version));
    if (own.isPresent() && own.get().isSettled() && !stays) {
      throw new RolledBackException(name, version, "it was given a share that stays");
    } else if (own.isPresent()) {
      return own.get().isSettled();
    }
    Optional<Event> last =
        history.stream()
            .filter(event -> event.version().equals(version) && event.kind() != Kind.PUBLISHED)
            .reduce((a, b) -> b);
    if (isMain(version) || last.filter(event -> event.kind() == Kind.RELEASED).isPresent()) {
      return true;
    }
    throw new RolledBackException(name, version, last.map(Event::detail).orElse("it was replaced"));
  }

  private void requireKept(String version) {
    if (!versions.containsKey(version)) {
      throw new RefusedException(
          versions.isEmpty()
              ? "there is no model " + name + "; publish it first"
              : name + " has no version " + version + ", but " + versions.keySet());
    }
  }

  private ModelEntry with(
      Optional<String> nextMain, Optional<String> nextPrevious, Optional<Release> next) {
    return new ModelEntry(name, versions, nextMain, nextPrevious, next, releases, history);
  }

  private ModelEntry noting(Event event) {
    List<Event> next = Stream.concat(history.stream(), Stream.of(event)).toList();
    return new ModelEntry(name, versions, main, previous, release, releases, next);
  }
}
