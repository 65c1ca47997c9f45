package io.quorate.examples.distance;

import io.quorate.core.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The zones of three nodes, and the links between the zones.
 *
 * @param bitsPerSecond for each direction between two zones
 */
record Layout(
    Map<NodeId, String> zones, Map<Set<String>, Duration> roundTrips, long bitsPerSecond) {
  static final NodeId A = NodeId.of("a");
  static final NodeId B = NodeId.of("b");
  static final NodeId C = NodeId.of("c");
  static final List<NodeId> NODES = List.of(A, B, C);

  /** {@link #C} is at the far end of one link. */
  static Layout link(int megabits, int roundTripMillis) {
    return new Layout(
        Map.of(A, "eu", B, "eu", C, "ap"),
        Map.of(Set.of("eu", "ap"), Duration.ofMillis(roundTripMillis)),
        megabits * 1_000_000L);
  }

  static Layout threeRegions() {
    return new Layout(
        Map.of(A, "eu", B, "us", C, "ap"),
        Map.of(
            Set.of("eu", "us"), Duration.ofMillis(80),
            Set.of("us", "ap"), Duration.ofMillis(150),
            Set.of("eu", "ap"), Duration.ofMillis(220)),
        100_000_000);
  }
}
