package io.quorate.consensus.raft.client;

/**
 * Decides whether a batch of commands waits for the batch before it, so that their callers share
 * each sync of a slow disk from then on. Not thread-safe.
 *
 * <p>A log runs one sync at a time. Callers that call again after each answer can split into two
 * groups, and each group then waits for the other's sync and for its own. They stay split until one
 * group waits for the other's answers and next commands. That wait has two conditions:
 *
 * <ul>
 *   <li>A lone batch takes at most one and a half syncs. Otherwise the network or the processor is
 *       the limit, and overlapping batches are faster.
 *   <li>The callers form a closed loop: for several syncs, each answer was promptly followed by a
 *       command, and no other command arrived. Independent callers would only be delayed.
 * </ul>
 *
 * <p>The policy applies only if a sync takes 1 ms or more. It does not join callers on different
 * nodes, remote clients or calls of shards.
 */
final class BatchJoinPolicy {
  /** Faster disks are not worth the risk of a timer, which may be a millisecond late. */
  private static final long MIN_SYNC_NANOS = 1_000_000;

  /** Random arrivals almost never imitate a closed loop for so many rounds. */
  private static final int EVIDENCE = 8;

  /** The longest wait for a caller, as in the linger of any batch. */
  private static final long MAX_RETURN_NANOS = 2_000_000;

  private long syncNanos;
  private long loneTripNanos;

  /** The answers for which no new command has arrived yet, and the time of the latest. */
  private int missing;

  private long answeredNanos;

  /**
   * The rounds in which all callers have returned, since the last event that did not fit a closed
   * loop; at most {@link #EVIDENCE}. The answers of one sync count as one round.
   */
  private int rounds;

  private long roundNanos;

  private long sentNanos;

  /** Records the usual times of a sync, and of a batch that overlaps no other; 0 if unknown. */
  void measured(long newSyncNanos, long newLoneTripNanos) {
    syncNanos = newSyncNanos;
    loneTripNanos = newLoneTripNanos;
  }

  /** Records that a batch has left. */
  void sent(long nowNanos) {
    sentNanos = nowNanos;
  }

  /** Records {@code count} answers, of which the first was given at {@code atNanos}. */
  void answered(int count, long atNanos) {
    expire(atNanos);
    missing += count;
    answeredNanos = atNanos;
  }

  /** Records {@code count} new commands. */
  void arrived(int count, long nowNanos) {
    expire(nowNanos);
    if (count > missing) {
      rounds = 0;
    } else if (count == missing && (rounds == 0 || nowNanos - roundNanos > syncNanos / 2)) {
      rounds = Math.min(EVIDENCE, rounds + 1);
      roundNanos = nowNanos;
    }
    missing = Math.max(0, missing - count);
  }

  /** Returns whether both conditions for a wait hold. */
  boolean applies(long nowNanos) {
    expire(nowNanos);
    return rounds == EVIDENCE && isDiskBound();
  }

  /**
   * The time for which the next batch should still wait; 0 to send it now.
   *
   * @param inFlight true if the batch before it has no answer yet
   */
  long waitNanos(boolean inFlight, long nowNanos) {
    if (!applies(nowNanos)) {
      return 0;
    }
    if (inFlight) {
      // That batch may itself have waited for a running sync.
      return Math.max(0, sentNanos + syncNanos + loneTripNanos - nowNanos);
    }
    return missing > 0 ? returnNanos() - nowNanos : 0;
  }

  /** A much shorter trip shows that the other nodes have faster disks than this one. */
  private boolean isDiskBound() {
    return syncNanos >= MIN_SYNC_NANOS
        && loneTripNanos > syncNanos * 3 / 4
        && loneTripNanos <= syncNanos * 3 / 2;
  }

  /** Drops the evidence if a caller has not returned in time. */
  private void expire(long nowNanos) {
    if (missing > 0 && nowNanos - returnNanos() >= 0) {
      missing = 0;
      rounds = 0;
    }
  }

  /** The time by which the callers of the latest answers must have returned. */
  private long returnNanos() {
    return answeredNanos + Math.min(MAX_RETURN_NANOS, syncNanos / 3);
  }
}
