package io.quorate.replication.crdt;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.Map;

/**
 * The author of changes to a mergeable value: one disk of one node. Values have an entry for each
 * actor, so a node remains the same actor across restarts. A node that has lost its disk comes back as
 * another actor, so it cannot count again what it has counted before.
 *
 * @param node the node
 * @param epoch the start of the node at which this actor began; at least 0
 */
public record Actor(NodeId node, long epoch) implements Comparable<Actor> {
  /** Bytes that the shortest actor takes. */
  static final int MIN_BYTES = 10;

  public Actor {
    if (epoch < 0) {
      throw new IllegalArgumentException("epoch must be at least 0, was " + epoch);
    }
  }

  @Override
  public int compareTo(Actor other) {
    int byNode = node.compareTo(other.node);
    return byNode != 0 ? byNode : Long.compare(epoch, other.epoch);
  }

  void write(ByteWriter out) {
    out.text(node.value()).int64(epoch);
  }

  static Actor read(ByteReader in) {
    return of(in.text(64, "node"), in.int64(), in);
  }

  /** As {@link #read(ByteReader)}, but reuses the {@code last} actor of each node's name. */
  static Actor read(ByteReader in, Map<String, Actor> last) {
    String node = in.text(64, "node");
    long epoch = in.int64();
    Actor actor = last.get(node);
    if (actor == null || actor.epoch != epoch) {
      actor = of(node, epoch, in);
      last.put(node, actor);
    }
    return actor;
  }

  private static Actor of(String node, long epoch, ByteReader in) {
    try {
      return new Actor(NodeId.of(node), epoch);
    } catch (IllegalArgumentException e) {
      throw in.malformed("invalid actor: " + e.getMessage());
    }
  }
}
