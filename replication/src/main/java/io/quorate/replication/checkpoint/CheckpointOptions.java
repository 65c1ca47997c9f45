package io.quorate.replication.checkpoint;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.NodeId;
import io.quorate.core.argument.ArgumentBounds;
import io.quorate.core.storage.Storage;
import io.quorate.replication.calls.StoreName;
import java.time.Duration;
import java.util.List;

/**
 * Options of a checkpoint store.
 *
 * @param directory where, below the node's data directory
 * @param keepLast how many of the newest a collection leaves; at least 1
 * @param parallelism how many shards are written at once; 1 to 64
 * @param maxSavesInFlight how many saves may run at once; more are refused; at least 1
 * @param peers other nodes that keep copies; they run a store of the same options
 * @param copies how many nodes, this one included, must hold a checkpoint before its save completes;
 *     1 to the number of peers and 1. If the nodes state three or more zones, one of several
 *     copies is in another zone
 * @param chunkBytes how much of a shard travels in one message at most; 1 KiB to 8 MiB
 * @param copyTimeout the shortest wait for a peer's answer; longer on slow links and for large
 *     checkpoints
 * @param name tells several stores with peers on one node apart; the same on all nodes. Empty for
 *     the default one
 */
public record CheckpointOptions(
    String directory,
    int keepLast,
    int parallelism,
    int maxSavesInFlight,
    List<NodeId> peers,
    int copies,
    int chunkBytes,
    Duration copyTimeout,
    String name) {
  /** The directory of {@link #defaults} until the store has a name. */
  private static final String UNNAMED = "unnamed-checkpoints";

  public CheckpointOptions {
    Storage.checkPath(required("directory", directory));
    peers = List.copyOf(required("peers", peers));
    required("copyTimeout", copyTimeout);
    StoreName.check(name);
    ArgumentBounds.requireRange("keepLast", keepLast, 1, Integer.MAX_VALUE);
    ArgumentBounds.requireRange("parallelism", parallelism, 1, 64);
    ArgumentBounds.requireRange("maxSavesInFlight", maxSavesInFlight, 1, Integer.MAX_VALUE);
    ArgumentBounds.requireRange("copies", copies, 1, peers.size() + 1);
    ArgumentBounds.requireRange("chunkBytes", chunkBytes, 1 << 10, 8 << 20);
    if (copyTimeout.isNegative() || copyTimeout.isZero()) {
      throw new IllegalArgumentException("copyTimeout must be more than 0, was " + copyTimeout);
    }
  }

  /**
   * As {@link #in}, in the directory that has the store's name.
   *
   * @since 0.4.0
   */
  public static CheckpointOptions defaults() {
    return in(UNNAMED);
  }

  /** The last three, four shards at once, two saves at once, no copies on peers. */
  public static CheckpointOptions in(String directory) {
    return new CheckpointOptions(
        directory, 3, 4, 2, List.of(), 1, 256 << 10, Duration.ofSeconds(10), "");
  }

  /** These, with copies on {@code copies} of this node and {@code peers}. */
  public CheckpointOptions withPeers(List<NodeId> peers, int copies) {
    return new CheckpointOptions(
        directory, keepLast, parallelism, maxSavesInFlight, peers, copies, chunkBytes, copyTimeout,
        name);
  }

  public CheckpointOptions withKeepLast(int keepLast) {
    return new CheckpointOptions(
        directory, keepLast, parallelism, maxSavesInFlight, peers, copies, chunkBytes, copyTimeout,
        name);
  }

  public CheckpointOptions withParallelism(int parallelism) {
    return new CheckpointOptions(
        directory, keepLast, parallelism, maxSavesInFlight, peers, copies, chunkBytes, copyTimeout,
        name);
  }

  public CheckpointOptions withMaxSavesInFlight(int maxSavesInFlight) {
    return new CheckpointOptions(
        directory, keepLast, parallelism, maxSavesInFlight, peers, copies, chunkBytes, copyTimeout,
        name);
  }

  /** These, for another store with peers than the default one. */
  public CheckpointOptions withName(String name) {
    StoreName.check(name);
    String files = !name.isEmpty() && directory.equals(UNNAMED) ? name : directory;
    return new CheckpointOptions(
        files, keepLast, parallelism, maxSavesInFlight, peers, copies, chunkBytes, copyTimeout,
        name);
  }
}
