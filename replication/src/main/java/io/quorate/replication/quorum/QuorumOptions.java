package io.quorate.replication.quorum;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.core.NodeId;
import io.quorate.replication.calls.StoreName;
import io.quorate.replication.local.LocalOptions;
import java.time.Duration;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Options of a quorum store.
 *
 * @param local how each node keeps its cells; hints and identity go below the same directory
 * @param readReplicas how many replicas a read at {@code QUORUM} asks; 0 for a majority
 * @param writeReplicas how many replicas a write at {@code QUORUM} waits for; 0 for a majority
 * @param zones which zone each node is in; nodes that are not named are in the one that the
 *     partitioner of the placement says, or else in the zone that they state, or else in {@code ""}
 * @param maxDrift how far clocks may differ. Deletions and expired values are kept for at least so
 *     long, and versions that are further ahead are counted in {@link ReplicaStatus#refusedByDrift}
 * @param repairInterval how often a node compares itself with one of its peers
 * @param limits bounds on what is in flight
 * @param moves how keys move when the placement changes
 * @param name tells several stores of one kind on a node apart, also in metrics; the same on all
 *     nodes. Empty for the default one
 */
public record QuorumOptions(
    LocalOptions local,
    int readReplicas,
    int writeReplicas,
    SortedMap<NodeId, String> zones,
    Duration maxDrift,
    Duration repairInterval,
    Limits limits,
    MoveOptions moves,
    String name) {
  /** The directory of {@link #defaults} until the store has a name. */
  private static final String UNNAMED = "unnamed-quorum";

  /**
   * Bounds.
   *
   * <p>A value must also fit into one message of the transport, which has 4 MiB by default.
   *
   * @param maxOperations operations that one node coordinates at a time; more are refused
   * @param maxValueBytes length of a value
   * @param maxHints writes kept for replicas that could not be reached; more are left to repair
   */
  public record Limits(int maxOperations, int maxValueBytes, int maxHints) {
    public Limits {
      if (maxOperations < 1 || maxValueBytes < 1 || maxHints < 0) {
        throw new IllegalArgumentException(
            "maxOperations and maxValueBytes must be at least 1 and maxHints at least 0, were "
                + maxOperations + ", " + maxValueBytes + " and " + maxHints);
      }
    }

    /** 65,536 operations, values of 1 MiB, 100,000 hints. */
    public static Limits defaults() {
      return new Limits(1 << 16, 1 << 20, 100_000);
    }
  }

  public QuorumOptions {
    required("local", local);
    required("zones", zones);
    required("maxDrift", maxDrift);
    required("repairInterval", repairInterval);
    required("limits", limits);
    required("moves", moves);
    StoreName.check(name);
    zones = java.util.Collections.unmodifiableSortedMap(new TreeMap<>(zones));
    if (readReplicas < 0 || writeReplicas < 0) {
      throw new IllegalArgumentException(
          "readReplicas and writeReplicas must be at least 0, were "
              + readReplicas + " and " + writeReplicas);
    }
    if (maxDrift.isNegative() || repairInterval.isNegative() || repairInterval.isZero()) {
      throw new IllegalArgumentException(
          "maxDrift must be at least 0 and repairInterval above 0, were "
              + maxDrift + " and " + repairInterval);
    }
  }

  /**
   * As {@link #in}, in the directory that has the store's name.
   *
   * @since 0.4.0
   */
  public static QuorumOptions defaults() {
    return in(UNNAMED);
  }

  /** Majorities, one zone, a minute of drift, repair every second. */
  public static QuorumOptions in(String directory) {
    return new QuorumOptions(
        LocalOptions.in(directory + "/cells"),
        0,
        0,
        new TreeMap<>(),
        Duration.ofMinutes(1),
        Duration.ofSeconds(1),
        Limits.defaults(),
        MoveOptions.defaults(), "");
  }

  public QuorumOptions withLocal(LocalOptions local) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }

  /**
   * Returns these options with the keys of this node on disk, or in memory. On disk, a node can have
   * many more keys than fit in its heap, but operations take longer. Each node has its own setting,
   * which can be changed at any restart; the first start with another setting reads all data.
   *
   * <p>With an unchanged setting, a restarted node serves at once, and reads its keys in the
   * background before it syncs with other replicas.
   *
   * <p>With keys on disk, a key that was not used recently needs one more disk read.
   */
  public QuorumOptions withOnDisk(boolean onDisk) {
    return withLocal(local.withOnDisk(onDisk));
  }

  /** These, with so many replicas for reads and writes at {@code QUORUM}. */
  public QuorumOptions withQuorums(int readReplicas, int writeReplicas) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }

  public QuorumOptions withZones(Map<NodeId, String> zones) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, new TreeMap<>(zones), maxDrift, repairInterval, limits,
        moves, name);
  }

  public QuorumOptions withMaxDrift(Duration maxDrift) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }

  public QuorumOptions withRepairInterval(Duration repairInterval) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }

  public QuorumOptions withLimits(Limits limits) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }

  public QuorumOptions withMoves(MoveOptions moves) {
    return new QuorumOptions(
        local, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }

  /** These, for another store than the node's default one. */
  public QuorumOptions withName(String name) {
    StoreName.check(name);
    boolean follows = !name.isEmpty() && local.directory().equals(UNNAMED + "/cells");
    LocalOptions files = follows ? local.withDirectory(name + "/cells") : local;
    return new QuorumOptions(
        files, readReplicas, writeReplicas, zones, maxDrift, repairInterval, limits, moves, name);
  }
}
