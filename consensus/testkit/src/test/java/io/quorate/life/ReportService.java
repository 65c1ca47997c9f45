package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.election.DistributedLock;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/** Updates a file outside the cluster under a lock. The file may reject stale fencing tokens. */
final class ReportService implements Application<Cluster> {
  private final Life life;
  private final boolean fenced;
  private long highestToken;
  private long revision;

  private ReportService(Life life, boolean fenced) {
    this.life = life;
    this.fenced = fenced;
  }

  static ClusterLife<Cluster> lives(boolean fenced) {
    return ClusterLife.of(life -> new ReportService(life, fenced));
  }

  @Override
  public Cluster open(Cluster cluster) {
    return cluster;
  }

  @Override
  public CompletableFuture<?> work(Cluster cluster, RandomGenerator random) {
    return cluster
        .coordination()
        .lock("report")
        .acquire(Duration.ofSeconds(1))
        .thenAccept(lock -> lock.ifPresent(held -> update(cluster, held)));
  }

  private void update(Cluster cluster, DistributedLock.Held held) {
    highestToken = Math.max(highestToken, held.fencingToken());
    long read = revision;
    Retry.later(
        cluster.environment(),
        500,
        () -> {
          if (!fenced || held.fencingToken() == highestToken) {
            if (revision != read) {
              life.fail(Check.ORDER, "an update of the report is lost");
            }
            revision = read + 1;
          }
          held.close();
        });
  }

  @Override
  public CompletableFuture<?> check(Cluster cluster) {
    return revision > 0
        ? CompletableFuture.allOf()
        : work(cluster, null)
            .thenRun(() -> {
              throw Check.WORK.violated("the report was never updated");
            });
  }
}
