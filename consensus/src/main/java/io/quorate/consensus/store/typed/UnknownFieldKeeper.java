package io.quorate.consensus.store.typed;

import io.quorate.consensus.store.Versioned;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import io.quorate.core.future.FailureInspector;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Carries the fields that a codec does not know from a value into its conditional replacement.
 * Remembers the last values that the store has read or replaced, at most 8 MiB, and reads any other
 * value again. Does nothing unless the codec is an {@link EvolvingCodec}. Thread-safe.
 */
public final class UnknownFieldKeeper {
  private static final int SLOTS = 512;
  private static final int MAX_ENTRY_BYTES = 16 << 10;
  private static final UnknownFieldKeeper INACTIVE = new UnknownFieldKeeper(null, 0);

  private record Entry(byte[] key, long version, byte[] value) {}

  /** Null in {@link #INACTIVE}. */
  private final EvolvingCodec<?> codec;

  private final AtomicReferenceArray<Entry> recent;

  /** Completes once all writes so far have been submitted. */
  private final AtomicReference<CompletableFuture<Void>> submitted =
      new AtomicReference<>(CompletableFuture.completedFuture(null));

  private UnknownFieldKeeper(EvolvingCodec<?> codec, int slots) {
    this.codec = codec;
    this.recent = new AtomicReferenceArray<>(slots);
  }

  public static UnknownFieldKeeper of(Codec<?> values) {
    return values instanceof EvolvingCodec<?> evolving
        ? new UnknownFieldKeeper(evolving, SLOTS)
        : INACTIVE;
  }

  public boolean isActive() {
    return codec != null;
  }

  /** Remembers one version of a key. The arrays must not change afterwards. */
  public void remember(byte[] key, long version, byte[] value) {
    if (isActive() && key.length + value.length <= MAX_ENTRY_BYTES) {
      recent.set(slotOf(key), new Entry(key, version, value));
    }
  }

  private static int slotOf(byte[] key) {
    return Math.floorMod(Arrays.hashCode(key), SLOTS);
  }

  /**
   * Completes with the value to write in place of {@code version}; at once if that version is
   * remembered. Fails only with a {@link RefusedException}.
   *
   * @param read a linearizable read of the key, whose future completes where the codec may run
   */
  public CompletableFuture<byte[]> replacement(
      byte[] key,
      long version,
      byte[] next,
      Supplier<CompletableFuture<Optional<Versioned<byte[]>>>> read) {
    Entry known = recent.get(slotOf(key));
    CompletableFuture<Optional<Versioned<byte[]>>> former =
        known != null && known.version == version && Arrays.equals(known.key, key)
            ? CompletableFuture.completedFuture(Optional.of(new Versioned<>(known.value, version)))
            : read.get();
    return former.handle((found, failure) -> {
      if (failure != null) {
        throw new RefusedException(
            "the value to replace was not read: " + FailureInspector.reason(failure),
            FailureInspector.cause(failure));
      }
      // With another version, the write fails its condition.
      return found
          .filter(its -> its.version() == version)
          .map(its -> merge(its.value(), next))
          .orElse(next);
    });
  }

  /**
   * Submits a write once it is prepared, and after all earlier ones, so that none overtakes a write
   * that waits for its {@link #replacement}.
   *
   * @param executor runs a write that had to wait, since the line may be too long for one stack
   */
  public <C, T> CompletableFuture<T> inOrder(
      CompletableFuture<C> prepared, Executor executor, Function<C, CompletableFuture<T>> submit) {
    CompletableFuture<Void> own = new CompletableFuture<>();
    CompletableFuture<Void> earlier = submitted.getAndSet(own);
    CompletableFuture<C> turn =
        earlier.isDone() ? prepared : earlier.thenComposeAsync(done -> prepared, executor);
    return turn.thenApply(submit)
        .whenComplete((reply, failure) -> own.complete(null))
        .thenCompose(reply -> reply);
  }

  /** Completes once all writes that were passed to {@link #inOrder} have been submitted. */
  public CompletableFuture<Void> submitted() {
    return submitted.get().copy();
  }

  /**
   * Returns {@code next} with the unknown fields of {@code former}.
   *
   * @throws RefusedException if the codec cannot keep them
   */
  public byte[] merge(byte[] former, byte[] next) {
    try {
      return isActive() ? codec.keepUnknownFields(former, next) : next;
    } catch (IllegalArgumentException e) {
      throw new RefusedException(e.getMessage(), e);
    }
  }
}
