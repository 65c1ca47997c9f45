package io.quorate.models.core;

import io.quorate.core.NodeId;
import java.util.List;

/**
 * The replicas that may load a candidate.
 *
 * @param pilots the processes that were chosen, one after another, to try it first. A pilot that
 *     stops in order leaves the list, so an absent one has crashed
 * @param reach admits each other replica whose {@link #rank} is lower; 0 to 1
 */
public record RolloutWave(List<Pilot> pilots, double reach) {
  public static final RolloutWave NONE = new RolloutWave(List.of(), 0);
  public static final RolloutWave ALL = new RolloutWave(List.of(), 1);

  public record Pilot(NodeId node, long process) {}

  public boolean admits(NodeId node, long process, String version) {
    return rank(node, version) < reach || pilots.contains(new Pilot(node, process));
  }

  /** Orders the replicas differently for each {@code salt}, across zones; 0 inclusive to 1. */
  public static double rank(NodeId node, String salt) {
    long hash = salt.hashCode();
    String name = node.value();
    for (int i = 0; i < name.length() + 2; i++) {
      hash = (hash + (i < name.length() ? name.charAt(i) : 0)) * 0x9E37_79B9_7F4A_7C15L;
      hash ^= hash >>> 32;
    }
    return (hash >>> 11) * 0x1p-53;
  }
}
