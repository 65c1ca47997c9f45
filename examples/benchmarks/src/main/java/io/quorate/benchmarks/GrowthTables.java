package io.quorate.benchmarks;

import io.quorate.consensus.bench.GroupGrowth;
import io.quorate.consensus.bench.ShardGrowth;
import io.quorate.replication.quorum.QuorumGrowth;
import java.util.Arrays;

/**
 * Prints memory and work of the stores as their clusters grow: {@code GrowthTables NODES...}. All
 * tables are counted in the simulator, so only the column of CPU time depends on the machine.
 */
public final class GrowthTables {
  /** Larger clusters of Raft groups take too long to simulate. */
  private static final int MAX_SHARDED_NODES = 100;

  private GrowthTables() {}

  public static void main(String[] nodes) {
    System.out.println("QuorumStore\n");
    QuorumGrowth.main(nodes);
    System.out.println("\nIdle Raft groups on three nodes\n");
    GroupGrowth.main(new String[] {"1", "1000"});
    System.out.println("\nShardedStore\n");
    ShardGrowth.main(
        Arrays.stream(nodes)
            .filter(count -> Integer.parseInt(count) <= MAX_SHARDED_NODES)
            .toArray(String[]::new));
  }
}
