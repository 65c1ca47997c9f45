package io.quorate.replication.local.store;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The memory that the keys of one store take, as part of the {@link MemoryBudget} of the process.
 * While the budget is full, new keys are refused. Existing keys can be overwritten and deleted.
 * Belongs to the event loop of the store.
 */
final class KeyMemoryAccount {
  private static final Logger log = LoggerFactory.getLogger(KeyMemoryAccount.class);

  /** An index entry with its tag and its key, without the bytes of the key. */
  private static final int ENTRY_BYTES = 150;

  private final String directory;
  private final MemoryBudget budget;
  private final MemoryBudget.Account account;

  /** True if new keys are refused, so that this is logged once. */
  private boolean full;

  KeyMemoryAccount(Environment environment, String directory) {
    this.directory = directory;
    this.budget = MemoryBudget.of(environment);
    this.account = budget.account("keys of replicated stores");
  }

  private static long bytesOf(Key key) {
    return ENTRY_BYTES + key.bytes().length;
  }

  boolean hasRoomFor(Key key) {
    return budget.usedBytes() + bytesOf(key) <= budget.limitBytes();
  }

  /**
   * Counts a new key.
   *
   * @throws RefusedException if there is no memory for it
   */
  void take(Key key) {
    if (account.take(bytesOf(key))) {
      full = false;
      return;
    }
    if (!full) {
      full = true;
      log.warn("new keys are refused directory={} reason={}", directory, account.shortage());
    }
    throw new RefusedException(account.shortage());
  }

  /** Counts a key whether or not there is memory for it. */
  void add(Key key) {
    account.add(bytesOf(key));
  }

  void release(Key key) {
    account.release(bytesOf(key));
  }

  void close() {
    account.close();
  }
}
