package io.quorate.benchmarks;

import java.util.Arrays;
import java.util.SplittableRandom;

/**
 * The core workloads of YCSB, with its Zipfian choice of keys. A record is one value, and an update
 * replaces all of it.
 */
final class YcsbWorkload {
  private static final double SKEW = 0.99;

  private YcsbWorkload() {}

  static WorkloadFactory.Workload on(RemoteMap map, byte[] value) throws InterruptedException {
    String[] keys = new String[WorkloadFactory.FEW_KEYS];
    double[] sums = new double[keys.length];
    for (int rank = 0; rank < keys.length; rank++) {
      keys[rank] = "user" + Long.toUnsignedString(rank * 0x9E3779B97F4A7C15L);
      sums[rank] = (rank == 0 ? 0 : sums[rank - 1]) + Math.pow(rank + 1, -SKEW);
    }
    WorkloadFactory.fill(
        keys.length, 64, rank -> map.put().apply(keys[(int) rank], value).toCompletableFuture());
    SplittableRandom random = new SplittableRandom(4);
    return (row, seconds) ->
        ClosedLoop.run(
            1,
            row.depth(),
            seconds,
            () -> {
              int found = Arrays.binarySearch(sums, random.nextDouble(sums[sums.length - 1]));
              String key = keys[found < 0 ? -found - 1 : found];
              if (random.nextDouble() < row.what().reads) {
                return map.get().apply(key);
              }
              return row.what() == SpeedRow.What.YCSB_F
                  ? map.get().apply(key).thenCompose(read -> map.put().apply(key, value))
                  : map.put().apply(key, value);
            });
  }
}
