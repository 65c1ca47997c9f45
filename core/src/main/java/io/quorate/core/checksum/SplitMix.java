package io.quorate.core.checksum;

/** The finalizer of SplitMix64. Stored data and messages depend on its exact results. */
public final class SplitMix {
  private SplitMix() {}

  /** Mixes {@code value}, so that a change of one bit changes about half of the result's bits. */
  public static long mix(long value) {
    long z = (value ^ value >>> 30) * 0xbf58476d1ce4e5b9L;
    z = (z ^ z >>> 27) * 0x94d049bb133111ebL;
    return z ^ z >>> 31;
  }

  /** The first number of the generator that is seeded with {@code value}. */
  public static long hash(long value) {
    return mix(value + 0x9e3779b97f4a7c15L);
  }

  /** Hashes two values, whose order matters. */
  public static long hash(long first, long second) {
    return hash(hash(first) ^ second);
  }
}
