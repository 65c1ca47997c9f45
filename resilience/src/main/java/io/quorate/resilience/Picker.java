package io.quorate.resilience;

/**
 * Chooses the target of each attempt and learns from how it ended. Safe for use by many threads.
 *
 * <p>A pick is a token: the target and when the attempt began, packed into a {@code long}, so that
 * picking and reporting allocate nothing. Every token other than {@link #NONE} must be given to
 * {@link #done} once; a second time does nothing, and neither does the token of a target that has
 * been removed meanwhile.
 *
 * @param <T> a target: a replica, a connection, a region
 */
public interface Picker<T> {
  /** The token that says: no target is available. */
  long NONE = 0;

  /**
   * The affinity of a call without a key. Such calls are balanced by load.
   *
   * @since 0.2.0
   */
  long NO_KEY = 0x6e6f6b6500000000L;

  /**
   * Picks a target, and counts it as in flight until {@link #done}.
   *
   * @param affinity the call's numeric key or the hash of its key, or {@link #NO_KEY}; a picker
   *     without affinity ignores it
   * @param tried targets of earlier attempts of the same call: avoided while there is another
   * @param nowNanos the monotonic clock
   * @return a token, or {@link #NONE}
   */
  long pick(long affinity, Tried<T> tried, long nowNanos);

  /** The target behind a token that {@link #pick} returned and that is not yet done. */
  T target(long token);

  /**
   * Promises that {@link #done} or {@link #abandoned} will follow, however long the attempt takes.
   * A picker may give up other attempts after some minutes, as those of a caller that has forgotten
   * its token.
   */
  default void awaited(long token) {}

  /**
   * Returns whether the target is known to fail and is avoided. Its failures then say nothing about
   * the other targets, so a circuit breaker does not count them.
   */
  default boolean isSuspect(long token) {
    return false;
  }

  /** Ends the attempt behind {@code token}. The first call counts, later ones do nothing. */
  void done(long token, Outcome outcome, long nowNanos);

  /** Like {@link #done}, with the kind of failure. Guards end their attempts with this method. */
  default void ended(long token, Verdict verdict, long nowNanos) {
    done(token, verdict.outcome(), nowNanos);
  }

  /**
   * The attempt behind {@code token} has timed out, or was abandoned, while its work may go on at
   * the target. A picker that counts what is running judges the target by {@code outcome} now,
   * keeps the attempt in flight and returns false; {@link #done} follows when the work has ended.
   *
   * @return whether the token is done with
   */
  default boolean abandoned(long token, Outcome outcome, long nowNanos) {
    done(token, outcome, nowNanos);
    return true;
  }

  /**
   * As {@link #withAffinity(long)}, with a 64-bit hash of {@code key} that is the same in all
   * processes and releases.
   *
   * @since 0.2.0
   */
  default Picker<T> withAffinity(CharSequence key) {
    // FNV-1a of the UTF-16 units, then the finalizer of SplitMix64.
    long hash = 0xcbf29ce484222325L;
    for (int i = 0; i < key.length(); i++) {
      hash = (hash ^ key.charAt(i)) * 0x100000001b3L;
    }
    hash = (hash ^ (hash >>> 30)) * 0xbf58476d1ce4e5b9L;
    hash = (hash ^ (hash >>> 27)) * 0x94d049bb133111ebL;
    return withAffinity(hash ^ (hash >>> 31));
  }

  /**
   * Returns this picker for calls about one key, which all reach the same target.
   *
   * @param affinity a numeric key, or the hash of a key
   */
  default Picker<T> withAffinity(long affinity) {
    Picker<T> picker = this;
    return new Picker<>() {
      @Override
      public long pick(long ignored, Tried<T> tried, long nowNanos) {
        return picker.pick(affinity, tried, nowNanos);
      }

      @Override
      public T target(long token) {
        return picker.target(token);
      }

      @Override
      public void awaited(long token) {
        picker.awaited(token);
      }

      @Override
      public boolean isSuspect(long token) {
        return picker.isSuspect(token);
      }

      @Override
      public void done(long token, Outcome outcome, long nowNanos) {
        picker.done(token, outcome, nowNanos);
      }

      @Override
      public void ended(long token, Verdict verdict, long nowNanos) {
        picker.ended(token, verdict, nowNanos);
      }

      @Override
      public boolean abandoned(long token, Outcome outcome, long nowNanos) {
        return picker.abandoned(token, outcome, nowNanos);
      }
    };
  }
}
