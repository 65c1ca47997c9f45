package io.quorate.replication.training.core;

import io.quorate.replication.training.codec.FloatVectorKernels;

/** Runs a pass over a vector in blocks that fit into the cache, in any order and on any threads. */
public interface VectorBlockRunner {
  /** Runs the blocks in ascending order on the calling thread. */
  VectorBlockRunner IN_ORDER =
      (length, pass) -> {
        boolean good = true;
        for (int block = 0; good && block < count(length); block++) {
          good = run(pass, block, length);
        }
        return good;
      };

  /** The work on one block. */
  interface Pass {
    /** Works on the entries from {@code from} to just before {@code to}; false if they are bad. */
    boolean run(int from, int to);
  }

  /**
   * Returns whether all blocks of {@code length} entries were good. If not, some may be skipped.
   */
  boolean all(int length, Pass pass);

  /** The number of blocks of {@code length} entries. */
  static int count(int length) {
    return -Math.floorDiv(-length, FloatVectorKernels.BLOCK);
  }

  /** Runs one block of {@code length} entries. */
  static boolean run(Pass pass, int block, int length) {
    int from = block * FloatVectorKernels.BLOCK;
    return pass.run(from, from + Math.min(FloatVectorKernels.BLOCK, length - from));
  }
}
