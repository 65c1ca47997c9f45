package io.quorate.replication.parameters;

import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.parameters.node.RowVersionReader;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Serves rows while they are trained. Caches the rows that were looked up, all of one version, and
 * switches to the next version as a whole after it has fetched the changes. Thread-safe.
 *
 * <p>A version is the state of all rows in a checkpoint, so it is never rolled back, and the
 * versions of a reader never decrease. Their age is at most the interval between checkpoints plus
 * the time to fetch the changes.
 */
public final class ParameterReader implements AutoCloseable {
  private final RowVersionReader reader;

  ParameterReader(RowVersionReader reader) {
    this.reader = reader;
  }

  /**
   * Switches to new versions as soon as {@code bus} reports them; the leader must {@linkplain
   * ParameterStore#announce announce} them. Without a bus, or if a message is lost, the reader
   * finds the new version when it next polls the leader.
   *
   * @return fails as {@link MessageBus#subscribe} does
   */
  public CompletableFuture<Void> follow(MessageBus bus) {
    return reader.follow(bus);
  }

  /**
   * Calls {@code listener} with the step of each new version, beginning with the present one if
   * there is one. A slow listener receives only the newest.
   */
  public Registration listen(Consumer<Long> listener) {
    return reader.listen(listener);
  }

  /**
   * Looks up rows, all of one version. Does not create rows; a key without a row has its initial
   * values.
   *
   * @param timeout above 0
   * @return fails with {@link RefusedException} if there is no checkpoint yet, or the rows are not
   *     available in time
   * @throws IllegalArgumentException if the job has no such table
   */
  public CompletableFuture<Lookup> lookup(ParameterTable table, long[] keys, Duration timeout) {
    return reader.lookup(table, keys, timeout);
  }

  /** Closes the reader. Current and later lookups fail. */
  @Override
  public void close() {
    reader.close();
  }
}
