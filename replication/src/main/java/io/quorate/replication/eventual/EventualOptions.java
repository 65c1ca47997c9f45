package io.quorate.replication.eventual;

import static io.quorate.replication.calls.KeyValueConverter.required;

import io.quorate.replication.calls.StoreName;
import io.quorate.replication.local.LocalOptions;
import java.time.Duration;

/**
 * Options of an eventually consistent store.
 *
 * @param local how each node keeps its cells
 * @param maxDrift how far clocks may differ. Deletions and expired values are kept for at least so
 *     long, and versions that are further ahead are counted in {@link Staleness#refusedByDrift}
 * @param repairInterval how often a node compares itself with one of its peers; with n members and
 *     nothing in the way, all are alike within about n times this
 * @param maxValueBytes length of a value
 * @param name tells several stores of one kind on a node apart, also in metrics; the same on all
 *     nodes. Empty for the default one
 */
public record EventualOptions(
    LocalOptions local,
    Duration maxDrift,
    Duration repairInterval,
    int maxValueBytes,
    String name) {
  /** The directory of {@link #defaults} until the store has a name. */
  private static final String UNNAMED = "unnamed-eventual";

  public EventualOptions {
    required("local", local);
    required("maxDrift", maxDrift);
    required("repairInterval", repairInterval);
    StoreName.check(name);
    if (local.onDisk()) {
      throw new IllegalArgumentException(
          "local.onDisk must be false: only a QuorumStore can have its keys on disk");
    }
    if (maxDrift.isNegative() || repairInterval.isNegative() || repairInterval.isZero()) {
      throw new IllegalArgumentException(
          "maxDrift must be at least 0 and repairInterval above 0, were "
              + maxDrift + " and " + repairInterval);
    }
    if (maxValueBytes < 1) {
      throw new IllegalArgumentException(
          "maxValueBytes must be at least 1, was " + maxValueBytes);
    }
  }

  /**
   * As {@link #in}, in the directory that has the store's name.
   *
   * @since 0.4.0
   */
  public static EventualOptions defaults() {
    return in(UNNAMED);
  }

  /** A minute of drift, repair every second, values of 1 MiB. */
  public static EventualOptions in(String directory) {
    return new EventualOptions(
        LocalOptions.in(directory), Duration.ofMinutes(1), Duration.ofSeconds(1), 1 << 20, "");
  }

  public EventualOptions withLocal(LocalOptions local) {
    return new EventualOptions(local, maxDrift, repairInterval, maxValueBytes, name);
  }

  public EventualOptions withMaxDrift(Duration maxDrift) {
    return new EventualOptions(local, maxDrift, repairInterval, maxValueBytes, name);
  }

  public EventualOptions withRepairInterval(Duration repairInterval) {
    return new EventualOptions(local, maxDrift, repairInterval, maxValueBytes, name);
  }

  public EventualOptions withMaxValueBytes(int maxValueBytes) {
    return new EventualOptions(local, maxDrift, repairInterval, maxValueBytes, name);
  }

  /** These, for another store than the node's default one. */
  public EventualOptions withName(String name) {
    StoreName.check(name);
    boolean follows = !name.isEmpty() && local.directory().equals(UNNAMED);
    LocalOptions files = follows ? local.withDirectory(name) : local;
    return new EventualOptions(files, maxDrift, repairInterval, maxValueBytes, name);
  }
}
