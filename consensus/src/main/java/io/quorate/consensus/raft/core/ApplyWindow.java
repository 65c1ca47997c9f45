package io.quorate.consensus.raft.core;

import java.util.List;
import java.util.Optional;

/**
 * Passes committed entries to the state machine, no faster than it applies them. The other entries
 * wait in the log, so a slow follower or a long replay needs little memory. One commit may exceed
 * the window.
 */
final class ApplyWindow {
  private final CoreOptions options;
  private final LogView log;
  private final Outbox out;

  /** The next entry for the state machine: {@code baseIndex < nextIndex <= commitIndex + 1}. */
  private long nextIndex;

  /** The bytes of all unanswered {@link Effect.AwaitApplied}. */
  private long awaitedBytes;

  /** The bytes that were passed on since the last {@link Effect.AwaitApplied}. */
  private long recentBytes;

  /** The bytes that this node has committed as the leader and not passed on; at least 0. */
  private long backlogBytes;

  private boolean loading;

  ApplyWindow(CoreOptions options, LogView log, Outbox out) {
    this.options = options;
    this.log = log;
    this.out = out;
    this.nextIndex = log.baseIndex() + 1;
  }

  long nextIndex() {
    return nextIndex;
  }

  long awaitedBytes() {
    return awaitedBytes;
  }

  /** The callers of these entries still hold their commands, so a leader must limit this size. */
  long backlogBytes() {
    return backlogBytes;
  }

  void committedAsLeader(long bytes) {
    backlogBytes += bytes;
  }

  /** Passes on or loads the entries up to {@code commitIndex}, if the window has room. */
  void advance(long commitIndex) {
    if (nextIndex > commitIndex) {
      return;
    }
    if (nextIndex >= log.heapIndex()) {
      if (awaitedBytes < options.maxInFlightBytes()) {
        pass(log.entries(nextIndex, commitIndex + 1, Long.MAX_VALUE));
      }
    } else if (!loading && awaitedBytes < options.loadBytes()) {
      loading = true;
      long to = Math.min(commitIndex + 1, log.heapIndex());
      out.add(new Effect.Load(nextIndex, to, options.loadBytes(), Optional.empty(), 0));
    }
  }

  /** Takes the entries from {@code from} on, unless a snapshot has been installed meanwhile. */
  void loaded(long from, List<RaftEntry> entries) {
    loading = false;
    if (from != nextIndex) {
      return;
    }
    if (entries.isEmpty()) {
      throw new IllegalStateException("the log's files lack the committed entry " + from);
    }
    pass(entries);
  }

  void applied(long bytes) {
    awaitedBytes -= bytes;
  }

  /** Skips the entries up to {@code index}, since a snapshot replaces the state. */
  void installed(long index) {
    nextIndex = index + 1;
    backlogBytes = 0;
  }

  private void pass(List<RaftEntry> entries) {
    long bytes = RaftEntry.bytes(entries);
    out.add(new Effect.Apply(nextIndex, entries, bytes));
    nextIndex += entries.size();
    backlogBytes = Math.max(0, backlogBytes - bytes);
    recentBytes += bytes;
    if (recentBytes >= options.maxAppendBytes()) {
      out.add(new Effect.AwaitApplied(recentBytes));
      awaitedBytes += recentBytes;
      recentBytes = 0;
    }
  }
}
