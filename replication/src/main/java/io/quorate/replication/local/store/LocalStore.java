package io.quorate.replication.local.store;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.replication.Tag;
import io.quorate.replication.local.LocalOptions;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Versioned cells on one node's disk.
 *
 * <p>{@link #put} and {@link #whenDurable} are apart, so that many writes share one wait for the
 * disk: a put is seen by {@link #find} and {@link #read} at once and survives a crash only from the
 * moment its sequence is durable. Whoever tells others of a cell must wait for that.
 *
 * <p>Belongs to the event loop it was opened with: every method is called there, and every callback
 * and future completes there. Keys must fit in memory, at roughly 150 bytes each, unless they
 * are {@linkplain LocalOptions#onDisk on disk}.
 *
 * <p>After a failed write or force nothing more is written: {@link #isWritable} turns false for good
 * and {@link #put} throws; reads go on. A full disk makes it false until there is room again.
 *
 * @hidden
 */
public interface LocalStore {
  /** The longest key and value together; what is longer is refused. */
  int MAX_CELL_BYTES = 63 << 20;

  /**
   * Opens the store, reading the index snapshot and the log behind it. The future completes on
   * {@code loop}, and fails with {@link io.quorate.core.storage.CorruptionException} if acknowledged
   * data is damaged and {@link io.quorate.core.storage.StorageException} if the directory is in use.
   */
  static CompletableFuture<LocalStore> open(
      Environment environment, EventLoop loop, LocalOptions options) {
    return LogStructuredStore.open(environment, loop, options);
  }

  /** Looks up {@code key} in the index. */
  Optional<Stored> find(Key key);

  /**
   * Runs {@code then} on the loop as soon as the index entry of {@code key} is in memory: at once,
   * unless keys are {@linkplain LocalOptions#onDisk on disk}. Then {@link #find}, {@link #put},
   * {@link #forget} and {@link #sequenceOf} read the disk for other keys than that of the present
   * task, and block the loop. Tasks of one key run in the order of the calls.
   */
  default void whenFound(Key key, Runnable then) {
    then.run();
  }

  /**
   * Announces that {@code keys} are about to be used, which makes their look-ups cheaper than one
   * after the other. Only a hint: it changes nothing, and does not read the disk.
   */
  default void prefetch(List<Key> keys) {}

  /**
   * The cell of {@code key}, often at once. Fails with {@link
   * io.quorate.core.storage.CorruptionException} if its bytes on disk are damaged.
   */
  CompletableFuture<Optional<Cell>> read(Key key);

  /** Returns whether the disk takes writes. */
  boolean isWritable();

  /**
   * Returns whether the disk takes tombstones and {@link #forget}. A store keeps a reserve
   * for them, so this may be true on a full disk.
   */
  default boolean takesDeletions() {
    return isWritable();
  }

  /** Returns whether there is memory for {@code key}, as there always is for one that exists. */
  boolean hasMemoryFor(Key key);

  /**
   * Replaces the cell of {@code key}, whichever was there: to compare versions is the caller's part.
   *
   * @return the sequence to wait for
   * @throws io.quorate.core.RefusedException if not {@link #isWritable}, if the disk has no room for
   *     it, which makes it full, or if the key is new and there is no memory for it; nothing has
   *     changed. A tombstone needs only {@link #takesDeletions}
   */
  long put(Key key, Cell cell);

  /** Forgets {@code key} altogether; as {@link #put} otherwise. */
  long forget(Key key);

  /** The sequence to wait for so that what {@link #find} tells of {@code key} is durable. */
  long sequenceOf(Key key);

  /** All up to this sequence is durable. */
  long durableSequence();

  /** Runs {@code then} once {@code sequence} is durable, at once if it is; never if writing fails. */
  void whenDurable(long sequence, Runnable then);

  /** Keys held, tombstones included. */
  int size();

  /** Tells of every key, in no order that means anything; the store must not change meanwhile. */
  void forEach(Consumer<Stored> visitor);

  /**
   * Every key, in no order that means anything. The store may change meanwhile: what is put or
   * forgotten since may or may not come, everything else comes once.
   */
  default Iterator<Stored> iterator() {
    List<Stored> all = new ArrayList<>();
    forEach(all::add);
    return all.iterator();
  }

  /**
   * Lists the keys whose hashes ({@link Key#hash}) have their highest 16 bits in {@code [from, to)},
   * as they are now and in no order that means anything. Completes on the loop.
   */
  default CompletableFuture<List<Stored>> list(int from, int to) {
    List<Stored> found = new ArrayList<>();
    forEach(
        stored -> {
          int bits = (int) (stored.key().hash() >>> Long.SIZE - 16);
          if (bits >= from && bits < to) {
            found.add(stored);
          }
        });
    return CompletableFuture.completedFuture(found);
  }

  /** The time of the newest version that this disk is known to have held, see {@link Tag}. */
  default long newestTime() {
    long[] newest = {0};
    forEach(stored -> newest[0] = Math.max(newest[0], stored.tag().time()));
    return newest[0];
  }

  /**
   * The keys from {@code from} on and before {@code to}, in order, at most {@code max}.
   *
   * @throws UnsupportedOperationException unless the store is sorted
   */
  List<Stored> scan(Key from, Key to, int max);

  /** Writes the index out now, so that reopening reads little. */
  CompletableFuture<Void> snapshot();

  /** Bytes of log on disk. */
  long logBytes();

  /** Bytes of log that are the newest of their key. */
  long liveBytes();

  /** Runs {@code then} when writing has failed for good. */
  void onFailure(Consumer<RuntimeException> then);

  /** Writes what waits and the index, then lets go of the directory. May be called twice. */
  CompletableFuture<Void> shutdown();

  /**
   * Frees the cached values, and the recent changes of an index on disk, unless the store was
   * written since the previous call. Call this periodically for a store that is rarely used.
   *
   * @since 0.2.0
   */
  default void releaseIdleMemory() {}
}
