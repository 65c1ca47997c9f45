package io.quorate.consensus.sharded;

import io.quorate.core.argument.ArgumentBounds;
import java.util.Optional;

/**
 * The layout of a {@link ShardedStore}, which never changes.
 *
 * <p>The options of the node that forms the store apply to all nodes. A key may have a third of
 * Raft's {@code maxCommandBytes}. Several nodes may join at once.
 *
 * <p>Without a {@code Cluster}, a backup of directories must include the store that holds the
 * layout. If that store is restored, running nodes write their newer layout back. If all nodes were
 * stopped, the shards move to the restored layout.
 *
 * @param shards the number of shards, a power of two from 2 to {@value #MAX_SHARDS}. Each shard is
 *     a Raft group, whose data has to fit on each of its nodes
 * @param replicas the number of nodes that store each shard, 1 to 7. With three, one may fail.
 *     While there are fewer nodes, each of them stores all shards
 * @param separator if present, keys that are equal before this ASCII character are in one shard, so
 *     they can be scanned in order and changed together
 */
public record ShardOptions(int shards, int replicas, Optional<Character> separator) {
  /** The largest number of shards. */
  public static final int MAX_SHARDS = 1 << 14;

  private static final int LEADERS_PER_NODE = 4;
  private static final int MAX_NODES = 1_024;

  public ShardOptions {
    if (shards < 2 || shards > MAX_SHARDS || Integer.bitCount(shards) != 1) {
      throw new IllegalArgumentException(
          "shards must be a power of two from 2 to " + MAX_SHARDS + ", was " + shards);
    }
    ArgumentBounds.requireRange("replicas", replicas, 1, 7);
    if (separator.isPresent() && separator.get() > 127) {
      throw new IllegalArgumentException(
          "separator must be an ASCII character, was " + separator.get());
    }
  }

  /** The layout for clusters of up to {@code nodes}: 2 to 4 shards for each, with 3 replicas. */
  public static ShardOptions forNodes(int nodes) {
    ArgumentBounds.requireRange("nodes", nodes, 1, MAX_NODES);
    return new ShardOptions(Integer.highestOneBit(nodes * LEADERS_PER_NODE), 3, Optional.empty());
  }

  /**
   * The options of an existing store, from the bytes of the agreed value that has its layout.
   *
   * @throws io.quorate.core.codec.MalformedException if the bytes are no layout
   * @since 0.2.0
   */
  public static ShardOptions ofLayout(byte[] agreed) {
    ShardLayout layout = ShardLayout.decode(agreed);
    return new ShardOptions(
        layout.shards(),
        layout.replicas(),
        Optional.of(layout.separator()).filter(separator -> separator != 0));
  }

  /** These options with another number of replicas. */
  public ShardOptions withReplicas(int replicas) {
    return new ShardOptions(shards, replicas, separator);
  }

  /** These options with groups of keys, for example {@code "ada/"} in {@code "ada/balance"}. */
  public ShardOptions groupedBy(char separator) {
    return new ShardOptions(shards, replicas, Optional.of(separator));
  }
}
