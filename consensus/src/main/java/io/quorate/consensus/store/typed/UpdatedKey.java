package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.access.CallingThread;
import io.quorate.core.Registration;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** One key of a store in its encoded form, as a {@link KeyUpdater} needs it. Thread-safe. */
public interface UpdatedKey {
  /**
   * The present value of the key.
   *
   * @param mayExpire false if the read has shown that the value is permanent
   */
  record Stored(byte[] value, long version, boolean mayExpire) {}

  /** Equal for the same key of the same store. */
  Object identity();

  /** Equal for the keys of one Raft group, as far as this process knows. */
  Object group();

  /** Completes once no earlier write of {@code thread} can be overtaken by a new write. */
  CompletableFuture<?> earlierWrites(CallingThread thread);

  /** See {@link UpdateTurn#await}. */
  CompletableFuture<Registration> turn();

  /** Reads linearizably. */
  CompletableFuture<Optional<Stored>> read();

  /** The remaining time to live, as the store's own method returns it. */
  CompletableFuture<Optional<Duration>> timeLeft();

  /**
   * Writes {@code value} without waiting for other writes; completes with nothing after a conflict.
   *
   * @param version the expected version; 0 if the key must have no value
   * @param ttl zero for a permanent value
   */
  CompletableFuture<Optional<Long>> write(long version, byte[] value, Duration ttl);
}
