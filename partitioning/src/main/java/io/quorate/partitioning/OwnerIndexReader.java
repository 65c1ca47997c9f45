package io.quorate.partitioning;

import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Maps a hash to the indexes of its owners. Members are identified by index because two members may
 * have the same node, while each key has one owner.
 */
final class OwnerIndexReader<N> {
  /** The owners found by {@link #read}, the first owner first. */
  final int[] owners;

  private final Partitioner<N> placement;

  /** For placements from outside this library, which return only nodes. */
  private final Map<N, Integer> byNode = new HashMap<>();

  OwnerIndexReader(Partitioner<N> placement) {
    this.placement = placement;
    this.owners = new int[placement.replicas()];
    if (!(placement instanceof MemberPlacement<N>)) {
      List<Member<N>> members = placement.members();
      for (int i = 0; i < members.size(); i++) {
        byNode.putIfAbsent(members.get(i).node(), i);
      }
    }
  }

  /** Reads the owners of the keys with this hash; returns their number. */
  int read(long hash) {
    if (placement instanceof MemberPlacement<N> known) {
      return known.owners(hash, owners, owners.length);
    }
    List<N> nodes = placement.ownersOfHash(hash);
    for (int i = 0; i < nodes.size(); i++) {
      owners[i] = byNode.get(nodes.get(i));
    }
    return nodes.size();
  }
}
