package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/**
 * The reads of one attempt of a transaction. Their results stay in the heap until the attempt ends,
 * so they count against the memory budget. Thread-safe.
 */
final class TransactionReads {
  /** The reads of all transactions of a process may take this part of the budget. */
  private static final int PART_OF_BUDGET = 4;

  /** The heap that a read takes besides its key and its value, including its futures. */
  private static final int READ_BYTES = 640;

  private final TransactionCommitter transactions;
  private final MemoryBudget.Account memory;
  private final long limitBytes;
  private final ReadWindow window = new ReadWindow();

  /** The value that each key had when it was first read. */
  private final SortedMap<byte[], CompletableFuture<Optional<Versioned<byte[]>>>> reads =
      new TreeMap<>(TransactionCommitter.ORDER);

  /** Fails all further reads; null until the reads exceed the limit. */
  private CompletionException refusal;

  private boolean ended;

  TransactionReads(TransactionCommitter transactions, MemoryBudget budget) {
    this.transactions = transactions;
    this.memory = budget.account("reads of transactions");
    this.limitBytes = budget.limitBytes() / PART_OF_BUDGET;
  }

  /** Returns the value of {@code key} at its first read. */
  CompletableFuture<Optional<Versioned<byte[]>>> get(byte[] key) {
    CompletableFuture<Void> start = new CompletableFuture<>();
    CompletableFuture<Optional<Versioned<byte[]>>> read;
    synchronized (this) {
      read = reads.get(key);
      if (read != null) {
        return read;
      }
      if (!take(key.length + READ_BYTES)) {
        return CompletableFuture.failedFuture(refusal);
      }
      read = start.thenCompose(now -> window.read(() -> fetch(key), TransactionReads::bytesOf));
      reads.put(key, read);
    }
    // Outside the monitor, since the read takes the monitors of the shard's client.
    start.complete(null);
    return read;
  }

  private CompletableFuture<Optional<Versioned<byte[]>>> fetch(byte[] key) {
    require(0);
    return transactions
        .get(key, Read.LINEARIZABLE)
        .thenApply(found -> {
          require(bytesOf(found));
          return found;
        });
  }

  /** The value of {@code key}, if this transaction has read one. */
  synchronized Optional<byte[]> known(byte[] key) {
    return Optional.ofNullable(reads.get(key))
        .filter(read -> read.isDone() && !read.isCompletedExceptionally())
        .flatMap(CompletableFuture::join)
        .map(Versioned::value);
  }

  static long bytesOf(Optional<Versioned<byte[]>> found) {
    return found.isEmpty() ? 0 : found.get().value().length;
  }

  private synchronized void require(long bytes) {
    if (!take(bytes)) {
      throw refusal;
    }
  }

  private boolean take(long bytes) {
    if (refusal == null && !ended) {
      if (memory.useBytes() + bytes <= limitBytes) {
        memory.add(bytes);
      } else {
        refusal =
            new CompletionException(
                new RefusedException(
                    "the reads of open transactions exceed "
                        + (limitBytes >> 20)
                        + " MiB, their share of the memory for data; this transaction reads "
                        + reads.size()
                        + " keys or more: split it, or use forEach"));
      }
    }
    return refusal == null;
  }

  /** Fails the transaction and releases its memory, even if its function never ends. */
  synchronized void cancel() {
    if (refusal == null && !ended) {
      refusal =
          new CompletionException(
              new RefusedException("the caller has stopped waiting for the transaction"));
      memory.close();
    }
  }

  /** The failure of the transaction if its reads did not fit, even if its function ignores that. */
  synchronized Optional<Throwable> refusal() {
    return Optional.ofNullable(refusal).map(Throwable::getCause);
  }

  /** Releases the memory, and returns the version of each key that has been read. */
  synchronized SortedMap<byte[], Optional<Long>> end() {
    ended = true;
    memory.close();
    SortedMap<byte[], Optional<Long>> versions = new TreeMap<>(TransactionCommitter.ORDER);
    reads.forEach((key, read) -> {
      if (read.isDone() && !read.isCompletedExceptionally()) {
        versions.put(key, read.join().map(Versioned::version));
      }
    });
    reads.clear();
    return versions;
  }
}
