package io.quorate.consensus.sharded;

import io.quorate.core.Registration;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Locks that a transaction has taken before its function runs, because several optimistic attempts
 * have conflicted.
 *
 * @param id the id of the transaction
 * @param home the shard that will decide
 * @param locks the version of the lock on each key
 * @param heartbeat shows the shards that the caller is alive, until it is closed
 */
record PessimisticLocks(
    byte[] id, int home, SortedMap<byte[], Long> locks, Registration heartbeat) {
  static final PessimisticLocks NONE =
      new PessimisticLocks(new byte[0], 0, new TreeMap<>(TransactionCommitter.ORDER), () -> {});

  boolean isEmpty() {
    return locks.isEmpty();
  }
}
