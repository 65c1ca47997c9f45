package io.quorate.replication.training.core;

import io.quorate.core.NodeId;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.codec.BFloat16Codec;
import io.quorate.replication.training.codec.FloatVectorKernels;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * The order in which the gradients of a step are added: a fixed binary tree over the shard numbers.
 * The sum therefore has the same bits however the shards are spread over the workers. Pure.
 *
 * @param chained true if each shard is added to the sum of all earlier ones, as in 0.3.0
 * @param rounded true if each gradient and each sum counts as its nearest bfloat16
 */
public record ShardSumTree(int shards, boolean chained, boolean rounded) {
  /**
   * The memory for the unfinished subtrees of a master that adds all gradients. It is a constant,
   * since the bits of a run must not depend on the heap.
   */
  private static final long MAX_SUBTREE_BYTES = 128 << 20;

  /** The entries of a message, and of a wave to all owners, behind which heartbeats may wait. */
  private static final int MAX_MESSAGE_LENGTH = 1 << 16;

  /** The longest time that a message should occupy the link, since calls wait behind it. */
  private static final long MAX_MESSAGE_NANOS = 1_000_000;

  private static final int MAX_WAVE_LENGTH = 1 << 19;
  private static final int MIN_SEGMENT_LENGTH = 1 << 10;

  /** With several waves, the sums of one return while the next is on its way. */
  private static final int MIN_WAVES = 16;

  /** Shorter waves would cost a small model further round trips on a long link. */
  private static final int MIN_WAVE_LENGTH = 1 << 17;

  /** The shards from {@code from} up to {@code to}, which form one node of the tree. */
  public record Subtree(int from, int to) {
    /** The other child of this node. */
    public Subtree without(Subtree child) {
      return child.from == from ? new Subtree(child.to, to) : new Subtree(from, child.from);
    }
  }

  /** Returns whether a run is chained, if it is new or its checkpoint {@code allowsTree}. */
  public static boolean isChained(TrainingOptions options, int parameters, boolean allowsTree) {
    long levels = Integer.SIZE - 1 - Integer.numberOfLeadingZeros(options.shards() - 1);
    boolean fits = levels * Float.BYTES * parameters <= MAX_SUBTREE_BYTES;
    // The rounding errors of bfloat16 would pile up in a chain.
    return !AllReduceMembership.isPossible(options, parameters)
        || !(options.codec() instanceof BFloat16Codec || (allowsTree && fits));
  }

  public static ShardSumTree of(TrainingOptions options, boolean chained) {
    return new ShardSumTree(options.shards(), chained, options.codec() instanceof BFloat16Codec);
  }

  public Subtree root() {
    return new Subtree(0, shards);
  }

  /** The first child of {@code node}, which has several shards. */
  public Subtree left(Subtree node) {
    int most = node.to - node.from - 1;
    return new Subtree(node.from, node.from + (chained ? most : Integer.highestOneBit(most)));
  }

  /** The parent of {@code node}; empty for the root. */
  public Optional<Subtree> parent(Subtree node) {
    Optional<Subtree> parent = Optional.empty();
    for (Subtree at = root(); !at.equals(node); ) {
      parent = Optional.of(at);
      at = node.to <= left(at).to ? left(at) : at.without(left(at));
    }
    return parent;
  }

  /** The size of an entry in an exchange. */
  public int entryBytes() {
    return rounded ? Short.BYTES : Float.BYTES;
  }

  /**
   * The entries of a segment, if the shards have these holders. Each holder owns equally many.
   *
   * @param passNanos the time in which the links are expected to carry the parameters
   */
  int segmentLength(int parameters, List<NodeId> holders, long passNanos) {
    Map<NodeId, Integer> parts = new TreeMap<>();
    parts(holders).values().forEach(holder -> parts.merge(holder, 1, Integer::sum));
    int share = (parameters - 1) / parts.size() + 1;
    // Rounding to a power of two lets the next step reuse the buffers.
    long carried = Long.highestOneBit(parameters * MAX_MESSAGE_NANOS / Math.max(1, passNanos));
    int most =
        (int) Math.min(carried, Math.min(MAX_MESSAGE_LENGTH, MAX_WAVE_LENGTH / parts.size()));
    // The master gets its total one wave late, which counts more the less each member has to do.
    int crowd = Math.max(1, parts.size() / 4);
    int longest =
        Math.min(
            most / Collections.max(parts.values()),
            Math.max(share / MIN_WAVES + 1, MIN_WAVE_LENGTH / parts.size() / crowd));
    int waves = (share - 1) / Math.max(MIN_SEGMENT_LENGTH, longest) + 1;
    return (share - 1) / waves + 1;
  }

  /** The largest subtrees whose shards have one holder, in the order of the shards. */
  public Map<Subtree, NodeId> parts(List<NodeId> holders) {
    Map<Subtree, NodeId> parts = new LinkedHashMap<>();
    findParts(root(), holders, parts);
    return parts;
  }

  private void findParts(Subtree node, List<NodeId> holders, Map<Subtree, NodeId> parts) {
    NodeId first = holders.get(node.from);
    if (holders.subList(node.from, node.to).stream().allMatch(first::equals)) {
      parts.put(node, first);
    } else {
      findParts(left(node), holders, parts);
      findParts(node.without(left(node)), holders, parts);
    }
  }

  /**
   * Returns an array of {@code room} that begins with {@code count} entries of the total.
   *
   * @param parts each writes the entries of its subtree to the given array
   * @param room arrays from earlier calls; more are added as needed
   * @throws IllegalArgumentException if the parts lack a shard, or the total is not finite
   */
  public float[] sum(Map<Subtree, Consumer<float[]>> parts, List<float[]> room, int count) {
    room.removeIf(array -> array.length < count);
    float[] total = sum(root(), parts, room, count);
    if (!complete(total, count)) {
      throw new IllegalArgumentException("the sum of the gradients has NaN or infinity");
    }
    return total;
  }

  private float[] sum(
      Subtree node, Map<Subtree, Consumer<float[]>> parts, List<float[]> room, int count) {
    if (parts.containsKey(node)) {
      if (room.isEmpty()) {
        room.add(new float[count]);
      }
      parts.get(node).accept(room.get(0));
      return room.get(0);
    } else if (node.to - node.from == 1) {
      throw new IllegalArgumentException("no worker holds shard " + node.from);
    }
    float[] left = sum(left(node), parts, room, count);
    List<float[]> rest = room.subList(1, room.size());
    return add(left, sum(node.without(left(node)), parts, rest, count), count);
  }

  /** Adds the first {@code count} entries of a sibling to {@code sum}, and returns {@code sum}. */
  public float[] add(float[] sum, float[] sibling, int count) {
    if (rounded) {
      for (int i = 0; i < count; i++) {
        sum[i] = BFloat16Codec.round(sum[i]) + BFloat16Codec.round(sibling[i]);
      }
    } else {
      for (int i = 0; i < count; i++) {
        sum[i] += sibling[i];
      }
    }
    return sum;
  }

  /** Gives the sum of the root its final bits, and returns whether it is finite. */
  boolean complete(float[] sum, int count) {
    // Adding zero removes the sign of a zero, as the master does by adding to an empty sum.
    for (int i = 0; i < count; i++) {
      sum[i] = (rounded ? BFloat16Codec.round(sum[i]) : sum[i]) + 0;
    }
    return FloatVectorKernels.isFinite(sum, 0, count);
  }
}
