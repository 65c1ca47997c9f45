package io.quorate.examples.platform;

import io.quorate.core.NodeId;
import io.quorate.resilience.balance.LoadBalancer.ReplicaStats;
import java.util.function.Predicate;

/** A replica is not well; overcome when it gets next to nothing of its region's calls. */
final class ReplicaFault implements Fault {
  /** The number of calls in the region by which the replica's share is judged. */
  private static final int ENOUGH = 12;

  enum Kind {
    KILLED("replica killed", 0.1, "is killed"),
    SLOW("replica 10x slow", 0.33, "takes 20 ms longer, more than 10 times its usual latency"),
    /** To a balancer that looks at speed alone, this replica would be the best. */
    FAILING("replica failing fast", 0.1, "fails fast, though its health checks pass");

    final String title;
    final double largestShare;
    final String harm;

    Kind(String title, double largestShare, String harm) {
      this.title = title;
      this.largestShare = largestShare;
      this.harm = harm;
    }
  }

  private final Kind kind;
  private final PlatformNode replica;
  private final Platform platform;
  private long allPicks;
  private long ownPicks;

  ReplicaFault(Kind kind, PlatformNode replica, Platform platform) {
    this.kind = kind;
    this.replica = replica;
    this.platform = platform;
  }

  @Override
  public String name() {
    return kind.title;
  }

  @Override
  public String strike() {
    takeShare();
    switch (kind) {
      case KILLED -> replica.kill();
      case SLOW -> replica.mood(PlatformNode.Mood.SLOW);
      case FAILING -> replica.mood(PlatformNode.Mood.FAILING);
    }
    return "replica " + replica.id() + " " + kind.harm;
  }

  @Override
  public boolean isOvercome() {
    return picks(any -> true) - allPicks >= ENOUGH && takeShare() < kind.largestShare;
  }

  /** The replica's share of the calls since the last call of this method. */
  private double takeShare() {
    long own = picks(replica.id()::equals) - ownPicks;
    long all = picks(any -> true) - allPicks;
    ownPicks += own;
    allPicks += all;
    return (double) own / all;
  }

  private long picks(Predicate<NodeId> counted) {
    return platform.front().balancers().get(replica.region()).stats().replicas().stream()
        .filter(stats -> counted.test(stats.replica().target()))
        .mapToLong(ReplicaStats::picks)
        .sum();
  }

  @Override
  public String mend() throws Exception {
    replica.mood(PlatformNode.Mood.WELL);
    platform.revive(replica);
    return replica.id() + " is healthy again, with model " + replica.application().version();
  }
}
