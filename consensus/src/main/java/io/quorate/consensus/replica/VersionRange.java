package io.quorate.consensus.replica;

/**
 * The two ranges of a store's versions. A version is the index of the entry that wrote the value.
 * Archives up to 0f55ed9e do not record the last index of their log, so a store that restores one
 * moves to the upper range, where a version is that index plus {@link #UPPER}.
 */
public final class VersionRange {
  /** A log with a million entries a second reaches this in 35 years. JSON represents it exactly. */
  public static final long UPPER = 1L << 50;

  private VersionRange() {}

  /** The start of the range of {@code version}: 0 or {@link #UPPER}. */
  public static long startOf(long version) {
    return version & UPPER;
  }

  /** The log index of {@code version}; an index is returned unchanged. */
  public static long indexOf(long version) {
    return version & ~UPPER;
  }
}
