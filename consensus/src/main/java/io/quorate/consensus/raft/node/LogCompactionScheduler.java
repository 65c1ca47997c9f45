package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.node.snapshot.SnapshotCoordinator;
import io.quorate.core.Environment;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.wal.WriteAheadLog;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * Chooses the groups of a node that replace their logs by snapshots. When the logs together exceed
 * their share of the memory, or would take too long to replay, the group whose log has grown most
 * takes a snapshot. {@link DiskSpaceReclaimer} decides for a full disk. Owned by the host's loop.
 */
final class LogCompactionScheduler implements RaftNodeResources.Compaction {
  /** The least time between two searches for the longest log, which visit all groups. */
  private static final long SEARCH_PAUSE_NANOS = 2_000_000;

  /** The log that is appended between two sums over all groups. */
  private static final long SUM_BYTES = 1 << 20;

  private final Environment environment;
  private final GroupMemory memory;
  private final Set<SnapshotCoordinator<?, ?>> groups = new LinkedHashSet<>();

  /** Null until the log is open, and always null without durability. */
  private DiskSpaceReclaimer disk;

  private long nextSearchNanos;
  private long unsummedBytes;

  LogCompactionScheduler(Environment environment, GroupMemory memory) {
    this.environment = environment;
    this.memory = memory;
    this.nextSearchNanos = environment.clock().monotonicNanos();
  }

  /** Watches the disk of {@code wal} until {@code scope} closes. */
  void watchDisk(Scope scope, WriteAheadLog wal) {
    disk = new DiskSpaceReclaimer(scope, environment, wal, groups);
  }

  void add(SnapshotCoordinator<?, ?> group) {
    groups.add(group);
  }

  void remove(SnapshotCoordinator<?, ?> group) {
    groups.remove(group);
  }

  @Override
  public boolean isDiskLow() {
    return disk != null && disk.isLow();
  }

  @Override
  public long retainedLogBytes() {
    return disk != null && disk.isFull() ? 0 : memory.retainedBytes(groups.size());
  }

  @Override
  public void appended(long bytes) {
    unsummedBytes += bytes;
    if (disk != null) {
      disk.appended(bytes);
    }
  }

  @Override
  public void relieve() {
    long nowNanos = environment.clock().monotonicNanos();
    if (nowNanos - nextSearchNanos >= 0) {
      if (memory.logsExceedLimit()) {
        truncateLongestLog(SnapshotCoordinator::grownBytes, nowNanos);
      } else if (logsAreTooLong()) {
        truncateLongestLog(SnapshotCoordinator::excessBytes, nowNanos);
      }
    }
    if (disk != null) {
      disk.check();
    }
  }

  /** Without this limit, each of many small groups would keep a log of {@code snapshotLogBytes}. */
  private boolean logsAreTooLong() {
    if (unsummedBytes < SUM_BYTES) {
      return false;
    }
    long excessBytes = groups.stream().mapToLong(SnapshotCoordinator::excessBytes).sum();
    if (excessBytes > memory.largestShareBytes()) {
      return true;
    }
    unsummedBytes = 0;
    return false;
  }

  /** Does nothing while another log is being truncated. */
  private void truncateLongestLog(ToLongFunction<SnapshotCoordinator<?, ?>> length, long nowNanos) {
    nextSearchNanos = nowNanos + SEARCH_PAUSE_NANOS;
    if (groups.stream().noneMatch(SnapshotCoordinator::isTaking)) {
      groups.stream()
          .max(Comparator.comparingLong(length))
          .ifPresent(longest -> longest.takeIfDue(memory.retainedBytes(groups.size())));
    }
  }
}
