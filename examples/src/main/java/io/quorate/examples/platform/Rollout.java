package io.quorate.examples.platform;

import io.quorate.core.NodeId;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.RollingDeploy;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/** Brings a new model to all replicas, one at a time in each region, while the others serve. */
final class Rollout {
  private static final Duration HEARD = Duration.ofSeconds(30);
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final long PAUSE_NANOS = 500_000_000;
  private static final RollingDeploy.Options ONE_AT_A_TIME =
      new RollingDeploy.Options(
          Duration.ofSeconds(2), Duration.ofSeconds(5), Duration.ofMillis(100));

  private final Platform platform;
  private final Chronicle chronicle;

  Rollout(Platform platform, Chronicle chronicle) {
    this.platform = platform;
    this.chronicle = chronicle;
  }

  /** Has the master publish the newest checkpoint as {@code version}, until every region has it. */
  void publish(long version) throws Exception {
    Waiting.until(() -> hasPublished(version), HEARD, "the publication of model " + version);
    Waiting.until(
        () -> platform.liveControls().allMatch(node -> node.newest().version() >= version),
        HEARD,
        "the arrival of model " + version + " in every region");
  }

  /** Has whoever is the master now publish; false if there is none or it did not succeed. */
  private boolean hasPublished(long version) throws Exception {
    Optional<ControlNode> master = Reign.leading(platform);
    if (master.isEmpty()) {
      return false;
    }
    try {
      master.get().publish(version).get(HEARD.toSeconds(), TimeUnit.SECONDS);
      return true;
    } catch (ExecutionException e) {
      chronicle.event(
          master.get().id() + " publishes model " + version + " again: "
              + e.getCause().getMessage());
      Waiting.pause(PAUSE_NANOS);
      return false;
    }
  }

  /** Takes each replica out of service, has it load the newest model, and takes it in again. */
  void rollOut(long version) throws Exception {
    long limit = System.nanoTime() + PATIENCE.toNanos();
    while (!hasRolledOut(version) && System.nanoTime() - limit < 0) {
      Waiting.pause(PAUSE_NANOS);
    }
    requireServed(version);
  }

  /** Returns false if the rollout had to stop in any region. */
  private boolean hasRolledOut(long version) throws Exception {
    List<CompletableFuture<Boolean>> regions =
        Platform.REGIONS.stream().map(region -> rollOut(region, version)).toList();
    boolean all = true;
    for (CompletableFuture<Boolean> region : regions) {
      all &= region.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }
    return all;
  }

  /** Reloads the replicas of a region that have another model; false if it had to stop. */
  private CompletableFuture<Boolean> rollOut(String region, long version) {
    List<NodeId> targets =
        platform.replicas().stream()
            .filter(replica -> replica.region().equals(region) && replica.version() != version)
            .map(PlatformNode::id)
            .toList();
    LoadBalancer<NodeId> balancer = platform.front().balancers().get(region);
    return new RollingDeploy<NodeId>(
            balancer, platform.front()::reload, ONE_AT_A_TIME, RealTime.timer())
        .run(targets)
        .handle(
            (done, failure) -> {
              if (failure != null) {
                chronicle.event("the rollout in " + region + " waits: " + failure.getMessage());
                targets.forEach(balancer::undrain);
              }
              return failure == null;
            });
  }

  /** Fails unless all replicas serve model {@code version}. */
  void requireServed(long version) {
    for (ServingNode replica : platform.replicas()) {
      if (replica.version() != version) {
        throw new IllegalStateException(
            replica.id() + " serves model " + replica.version() + " instead of " + version);
      }
    }
  }
}
