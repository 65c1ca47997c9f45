package io.quorate.consensus.sharded;

import io.quorate.consensus.replica.InternalKeyCodec;
import io.quorate.core.OperationException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.RequiredRight;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends the transactions in one shard whose callers have died. Each replica notes the locks and the
 * commits that it applies, and the leader resolves those that stay for too long. Without locks or
 * commits, the sweeper has no timer and sends nothing.
 *
 * <p>A snapshot on disk lists its locks, so a replica need not search its files.
 */
final class LockSweeper implements InternalKeyCodec {
  private static final Logger log = LoggerFactory.getLogger(LockSweeper.class);

  /** The age at which the verdict of a lock is looked up. */
  private static final long SUSPECT_NANOS = 1_000_000_000L;

  /**
   * The age at which a commit is deleted. By then, no request to abort it is in flight; the verdict
   * of such a request could mislead a caller that has lost the answer to its decision.
   */
  private static final long FORGET_NANOS = 45_000_000_000L;

  private static final long SWEEP_NANOS = 250_000_000L;
  private static final int MAX_IN_PROGRESS = 256;

  /** A lock or a commit, with the time at which this replica applied it. */
  private static final class Entry {
    final long version;
    final long sinceNanos;

    /** True once all locks of this commit are gone. Owned by the loop. */
    boolean completed;

    Entry(long version, long sinceNanos) {
      this.version = version;
      this.sinceNanos = sinceNanos;
    }
  }

  private final ShardContext shards;
  private final TransactionLockResolver locks;
  private final int shard;
  private final Scope scope;

  /** The locks and commits by their stored keys. Written by the thread that applies commands. */
  private final SortedMap<byte[], Entry> pending =
      new ConcurrentSkipListMap<>(TransactionCommitter.ORDER);

  private final AtomicBoolean scheduled = new AtomicBoolean();

  /** The versions that are being resolved. Owned by the loop, as are the fields below. */
  private final Set<Long> inProgress = new TreeSet<>();

  private BooleanSupplier leads = () -> false;
  private boolean closed;

  LockSweeper(ShardContext shards, int shard) {
    this.shards = shards;
    this.locks = new TransactionLockResolver(shards);
    this.shard = shard;
    this.scope = shards.scope();
  }

  /** Sweeps whenever {@code leads} returns true. Call this on the loop. */
  void begin(BooleanSupplier leads) {
    this.leads = leads;
  }

  /** Call this on the loop. */
  void close() {
    closed = true;
  }

  @Override
  public void written(byte[] key, ByteReader value, long version) {
    if (ShardKeyFormat.isLock(key)
        || ShardKeyFormat.isTransaction(key)
            && TransactionVerdict.isCommit(value.bytes(value.remaining()))) {
      pending.put(key, new Entry(version, scope.nowNanos()));
      sweepAfter(SUSPECT_NANOS);
    }
  }

  @Override
  public void deleted(byte[] key) {
    if (!ShardKeyFormat.isValue(key)) {
      pending.remove(key);
    }
  }

  @Override
  public Optional<byte[]> restored() {
    pending.clear();
    return Optional.of(ShardKeyFormat.transactions());
  }

  @Override
  public Collection<byte[]> pending() {
    return pending.keySet();
  }

  @Override
  public List<byte[]> enumerate(byte[] from, byte[] to) {
    return ShardKeyFormat.enumerate(from, to);
  }

  private void sweepAfter(long delayNanos) {
    if (!scheduled.get() && scheduled.compareAndSet(false, true)) {
      scope.later(delayNanos, this::sweep);
    }
  }

  private void sweep() {
    if (closed) {
      return;
    }
    scheduled.set(false);
    if (pending.isEmpty()) {
      return;
    }
    sweepAfter(SWEEP_NANOS);
    if (!leads.getAsBoolean()) {
      return;
    }
    long nowNanos = scope.nowNanos();
    long timeoutNanos = TransactionLockResolver.TIMEOUT.toNanos();
    SortedMap<Long, List<byte[]>> suspects = new TreeMap<>();
    SortedMap<Long, Duration> ages = new TreeMap<>();
    pending.forEach((key, entry) -> {
      long ageNanos = nowNanos - entry.sinceNanos;
      if (ShardKeyFormat.isTransaction(key)) {
        if (entry.completed && ageNanos >= FORGET_NANOS) {
          resolve(entry.version, () -> shards.get(shard).delete(key, entry.version));
        } else if (!entry.completed && ageNanos >= timeoutNanos) {
          resolve(
              entry.version,
              () -> locks.complete(shard, key).thenRunAsync(() -> entry.completed = true, scope));
        }
      } else if (ageNanos >= SUSPECT_NANOS) {
        suspects
            .computeIfAbsent(entry.version, version -> new ArrayList<>())
            .add(ShardKeyFormat.key(key));
        ages.putIfAbsent(entry.version, Duration.ofNanos(ageNanos));
      }
    });
    suspects.forEach((version, keys) ->
        resolve(version, () -> locks.resolve(shard, version, keys, ages.get(version))));
  }

  private void resolve(long version, Supplier<CompletableFuture<?>> step) {
    if (inProgress.size() < MAX_IN_PROGRESS && inProgress.add(version)) {
      scope.then(
          CompletableFuture.completedFuture(step).thenCompose(Supplier::get),
          (done, failure) -> {
            inProgress.remove(version);
            if (failure instanceof OperationException) {
              log.debug("transaction not resolved, trying again shard={}", shard, failure);
            } else if (failure != null) {
              log.error("transaction not resolved shard={}", shard, failure);
            }
          });
    }
  }

  /** All shards count as their store. */
  @Override
  public List<RequiredRight> toRead(String group, byte[] key, boolean whole) {
    return List.of(RequiredRight.toRead("store/" + group.substring(0, group.lastIndexOf('.'))));
  }
}
