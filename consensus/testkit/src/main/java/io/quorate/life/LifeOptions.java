package io.quorate.life;

import io.quorate.consensus.cluster.ClusterOptions;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.function.UnaryOperator;

/**
 * The load, the steps and the settings of simulated lives.
 *
 * @param steps the steps that a seed may choose. The operator still repairs the cluster by any
 *     means
 * @param requestInterval the time between two requests to the cluster
 * @param openRequests the limit for unanswered requests. Each node gets an equal share, and at
 *     least one. A {@link Step#BURST} ignores the limit
 * @param cluster changes the settings of each node
 * @param skippedSeeds the seeds that {@link ClusterLife#check} leaves out
 * @param availabilityChecked whether {@link Check#AVAILABILITY} applies
 * @since 0.2.0
 */
public record LifeOptions(
    Set<Step> steps,
    Duration requestInterval,
    int openRequests,
    UnaryOperator<ClusterOptions> cluster,
    Set<Long> skippedSeeds,
    boolean availabilityChecked) {
  public LifeOptions {
    steps = Set.copyOf(Objects.requireNonNull(steps, "steps"));
    if (Objects.requireNonNull(requestInterval, "requestInterval").compareTo(Duration.ofMillis(1))
            < 0
        || requestInterval.toHours() > 0) {
      throw new IllegalArgumentException(
          "requestInterval must be at least 1 ms and below an hour, was " + requestInterval);
    }
    if (openRequests < 1) {
      throw new IllegalArgumentException("openRequests must be at least 1, was " + openRequests);
    }
    Objects.requireNonNull(cluster, "cluster");
    skippedSeeds = Set.copyOf(Objects.requireNonNull(skippedSeeds, "skippedSeeds"));
  }

  /** All steps, a request every 300 ms, at most six open requests, and default nodes. */
  public static LifeOptions defaults() {
    return new LifeOptions(
        Set.of(Step.values()),
        Duration.ofMillis(300),
        6,
        UnaryOperator.identity(),
        Set.of(),
        false);
  }

  /** Restricts the lives to {@code steps}. */
  public LifeOptions withSteps(Set<Step> steps) {
    return new LifeOptions(
        steps, requestInterval, openRequests, cluster, skippedSeeds, availabilityChecked);
  }

  /** Sets {@link #requestInterval} and {@link #openRequests}. */
  public LifeOptions withLoad(Duration requestInterval, int openRequests) {
    return new LifeOptions(
        steps, requestInterval, openRequests, cluster, skippedSeeds, availabilityChecked);
  }

  /** Changes the settings of each node, such as those of its stores. */
  public LifeOptions withCluster(UnaryOperator<ClusterOptions> cluster) {
    return new LifeOptions(
        steps, requestInterval, openRequests, cluster, skippedSeeds, availabilityChecked);
  }

  /** Sets {@link #skippedSeeds}. */
  public LifeOptions withSkippedSeeds(Set<Long> skippedSeeds) {
    return new LifeOptions(
        steps, requestInterval, openRequests, cluster, skippedSeeds, availabilityChecked);
  }

  /** Turns {@link Check#AVAILABILITY} on, for a service whose probe tolerates a failed node. */
  public LifeOptions withAvailabilityCheck() {
    return new LifeOptions(steps, requestInterval, openRequests, cluster, skippedSeeds, true);
  }
}
