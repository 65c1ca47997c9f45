package io.quorate.integration;

import io.quorate.consensus.coordination.Coordination;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.locks.Lock;
import org.springframework.integration.support.locks.LockRegistry;

/**
 * Locks that all nodes of a cluster share, for aggregators, resequencers and leaders.
 *
 * <p>A lock belongs to the thread that has acquired it, and can be acquired several times. Its
 * process renews it; if the process dies, the lock is free after ten seconds. {@code unlock} throws
 * a {@link java.util.ConcurrentModificationException} if the lock was lost in the meantime.
 *
 * <p>Without a majority of the nodes, {@code tryLock} with a timeout returns false after that time,
 * or within a second if the time is shorter. The other methods that acquire a lock throw an {@code
 * IllegalStateException} that names the reason.
 */
public final class QuorateLockRegistry implements LockRegistry<Lock> {
  private final Coordination coordination;

  /** The locks that each thread holds, by key. */
  private final ThreadLocal<Map<String, ThreadOwnedLock.Holding>> holdings =
      ThreadLocal.withInitial(HashMap::new);

  /** Uses the locks of {@code coordination}, which the caller closes. */
  public QuorateLockRegistry(Coordination coordination) {
    this.coordination = Objects.requireNonNull(coordination, "coordination");
  }

  /**
   * Returns the lock for {@code key}.
   *
   * @param key equal on all nodes as text ({@code toString})
   * @throws IllegalArgumentException if the text of {@code key} only identifies the object, as that
   *     of an array does
   */
  @Override
  public Lock obtain(Object key) {
    // Keys are any texts, names of locks are not.
    String text = Objects.requireNonNull(key, "lockKey").toString();
    String type = key.getClass().getName();
    if (text.equals(type + "@" + Integer.toHexString(System.identityHashCode(key)))) {
      throw new IllegalArgumentException(
          "lockKey must have a toString() that is equal on all nodes, was "
              + text
              + "; pass a String instead");
    }
    String name = "si-" + UUID.nameUUIDFromBytes(text.getBytes(StandardCharsets.UTF_8));
    return new ThreadOwnedLock(text, coordination.lock(name), holdings);
  }
}
