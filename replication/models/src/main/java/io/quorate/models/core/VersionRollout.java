package io.quorate.models.core;

import io.quorate.models.ReleaseOptions;
import java.math.BigDecimal;
import java.util.Optional;

/**
 * The rollout of a version to all users, or to a fixed share of the users.
 *
 * @param id increases with each release of a model
 * @param stays true if the version remains at its only step
 * @param loading true until the replicas have loaded the version
 * @param percent the present share of the users
 * @param wave the replicas that may load the version
 */
public record VersionRollout(
    long id,
    String version,
    ReleaseOptions options,
    boolean stays,
    boolean loading,
    double percent,
    RolloutWave wave) {
  public VersionRollout at(double share) {
    return new VersionRollout(id, version, options, stays, false, share, RolloutWave.ALL);
  }

  public VersionRollout with(ReleaseOptions plan, RolloutWave next) {
    return new VersionRollout(id, version, plan, stays, loading, percent, next);
  }

  /** Empty if all users come next. */
  Optional<Double> nextStep() {
    return options.steps().stream().filter(step -> stays || step > percent).findFirst();
  }

  /** The calls that end the present step, counted from the start of the release. */
  long neededCalls() {
    return options.minCalls() * options.steps().stream().filter(step -> step <= percent).count();
  }

  public boolean isSettled() {
    return stays && !loading;
  }

  public static String text(double percent) {
    return BigDecimal.valueOf(percent).stripTrailingZeros().toPlainString();
  }
}
