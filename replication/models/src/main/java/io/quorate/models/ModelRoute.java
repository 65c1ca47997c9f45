package io.quorate.models;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The versions that calls to one model reach on this node. Immutable.
 *
 * @param loaded the loaded versions; contains the serving one
 * @param probation present while the serving version is on probation
 * @param candidate present while the main version and the candidate are both loaded
 */
record ModelRoute(
    ModelStatus status,
    Map<String, LoadedVersion> loaded,
    Optional<ReplicaTrial> probation,
    Optional<ReplicaTrial> candidate,
    ModelTrafficMonitor traffic) {
  private static final BatchTimeTracker NO_TIMES = new BatchTimeTracker();

  /** The times of a version; those of a version that is not loaded stay empty. */
  BatchTimeTracker timesOf(String version) {
    return loaded.containsKey(version) ? loaded.get(version).times : NO_TIMES;
  }

  List<ReplicaTrial> trials() {
    return Stream.concat(probation.stream(), candidate.stream()).toList();
  }

  boolean hasStable(ReplicaTrial trial) {
    return loaded.containsKey(trial.id.stable());
  }

  Optional<String> versionOf(String user) {
    return candidate
        .filter(trial -> trial.takes(user))
        .map(trial -> trial.id.version())
        .or(() ->
            probation
                .filter(trial -> hasStable(trial) && !trial.takes(user))
                .map(trial -> trial.id.stable()))
        .or(status::serving);
  }
}
