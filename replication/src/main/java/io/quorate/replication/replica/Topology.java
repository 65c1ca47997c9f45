package io.quorate.replication.replica;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.Set;

/** The assignment of keys to replicas, as far as a table and its repair need it. Immutable. */
public interface Topology {
  /** Requests of another epoch are refused. */
  long epoch();

  /** Returns whether keys are moving from their sources to other nodes. */
  boolean isMoving();

  /** All nodes that hold keys, or will once these have moved. */
  List<NodeId> nodes();

  /**
   * The nodes that share {@code key}, and compare what they hold of it. While it moves, these are
   * its sources and the nodes that it moves to.
   */
  List<NodeId> setOf(byte[] key);

  /**
   * The sets of sources that include {@code node}: quorums of these hold what was acknowledged before
   * keys began to move.
   */
  List<List<NodeId>> sourcesWith(NodeId node);

  /**
   * The sets of sources of the moving keys that {@code node} will hold, some of which it may have
   * already. Empty unless keys are moving.
   */
  List<List<NodeId>> sourcesFor(NodeId node);

  /**
   * The sources that may give up keys which {@code node} will hold. Empty unless keys are moving.
   */
  default Set<NodeId> giversTo(NodeId node) {
    return Set.of();
  }

  /** Returns whether the change in progress takes all keys from {@code node}. */
  default boolean isLeaving(NodeId node) {
    return false;
  }

  /** Returns whether the change in progress waits for {@code node} to receive keys. */
  boolean isReceiver(NodeId node);

  /**
   * Returns whether {@code node} is one of the nodes from which keys move, or on which they stay.
   */
  boolean isSource(NodeId node);

  /** Returns whether {@code node} is one of the sources of {@code key}. */
  boolean isSource(NodeId node, byte[] key);
}
