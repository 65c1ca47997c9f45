package io.quorate.shedlock;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.OperationException;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;

/**
 * Stores ShedLock's locks in the application's own cluster, so that each scheduled task runs on one
 * node. Needs no database.
 *
 * <p>A lock is an entry that expires after {@code lockAtMostFor}. The cluster measures this time,
 * so the clocks of the nodes may differ. Calls wait for the cluster, and throw a {@link
 * LockException} if it does not answer. Thread-safe.
 *
 * <p>ShedLock's locks have no fencing token, so a task that outlasts {@code lockAtMostFor} may run
 * twice at once. A daily job or a lock of the cluster is renewed while its work runs.
 *
 * <p>Both durations of a lock elapse only while the cluster has a leader: if all nodes stop for an
 * hour, locks last an hour longer. {@code lockAtLeastFor} only has to cover the clock skew between
 * the nodes' schedulers. Each lock is a key in the store {@code shedlock}; delete the key to
 * release the lock.
 */
public final class QuorateLockProvider implements ExtensibleLockProvider {
  private static final Duration SHORTEST = Duration.ofMillis(1);

  private final ConsistentStore<String, String> locks;
  private final String owner;

  /** Keeps the locks in the store {@code shedlock} of {@code coordination}. */
  public QuorateLockProvider(Coordination coordination) {
    this.locks = coordination.store("shedlock", Codec.STRING, Codec.STRING);
    this.owner = coordination.all().environment().self().value();
  }

  @Override
  public Optional<SimpleLock> lock(LockConfiguration wish) {
    Objects.requireNonNull(wish, "lockConfiguration");
    long askedNanos = nowNanos();
    return join(wish, locks.putIfAbsent(wish.getName(), owner, ttl(wish)))
        .map(version -> new Held(wish, version, askedNanos));
  }

  /** ShedLock allows zero, and the store does not. */
  private static Duration ttl(LockConfiguration lock) {
    return lock.getLockAtMostFor().compareTo(SHORTEST) < 0 ? SHORTEST : lock.getLockAtMostFor();
  }

  private long nowNanos() {
    return locks.environment().clock().monotonicNanos();
  }

  private static <T> T join(LockConfiguration lock, CompletableFuture<T> answer) {
    try {
      return answer.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof OperationException failure) {
        throw new LockException("lock " + lock.getName() + ": " + failure.getMessage(), failure);
      }
      throw e;
    }
  }

  /** A lock that belongs to this process until its entry has another version. */
  private final class Held extends AbstractSimpleLock {
    private final long version;

    /** The start of {@code lockAtLeastFor}. The time of day may be corrected during a task. */
    private final long askedNanos;

    Held(LockConfiguration lock, long version, long askedNanos) {
      super(lock);
      this.version = version;
      this.askedNanos = askedNanos;
    }

    @Override
    protected void doUnlock() {
      Duration rest = lockConfiguration.getLockAtLeastFor().minusNanos(nowNanos() - askedNanos);
      join(
          lockConfiguration,
          rest.compareTo(SHORTEST) >= 0
              ? locks.compareAndSet(lockConfiguration.getName(), version, owner, rest)
              : locks.delete(lockConfiguration.getName(), version));
    }

    @Override
    protected Optional<SimpleLock> doExtend(LockConfiguration wish) {
      long extendedNanos = nowNanos();
      return join(wish, locks.compareAndSet(wish.getName(), version, owner, ttl(wish)))
          .map(next -> new Held(wish, next, extendedNanos));
    }
  }
}
