package io.quorate.replication.parameters.core;

import io.quorate.core.checksum.SplitMix;

/** Mixes the bits of a number over all 64 bits, with the same result on every machine. */
public final class RowHashMixer {
  private RowHashMixer() {}

  /** The finalizer of MurmurHash3, as Steele et al. improved it for SplitMix. */
  public static long of(long value) {
    return SplitMix.mix(value + 0x9e3779b97f4a7c15L);
  }

  public static long of(long a, long b) {
    return of(of(a) ^ b);
  }
}
