package io.quorate.consensus.replica;

import io.quorate.core.Environment;
import io.quorate.core.callback.QuickCodecs;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.Codec;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Decides on which thread the result of an operation is decoded. */
public enum ResultDecodingMode {
  /** The library uses the result itself, on an event loop. */
  INTERNAL,

  /**
   * The codecs come with the library, so they run on the event loop, which saves a thread switch.
   */
  QUICK,

  /** The codecs are user code, which may block. */
  CALLBACK;

  /**
   * Larger values of a local replica are copied on the callback's thread. Reads that have waited
   * are served together, and their copies would otherwise all be in the heap at once.
   */
  public static final int MAX_QUICK_BYTES = 1 << 10;

  /** Returns the decoding for a store with these codecs. */
  public static ResultDecodingMode of(Codec<?> keys, Codec<?> values) {
    if (keys instanceof InternalKeyCodec) {
      return INTERNAL;
    }
    return QuickCodecs.contains(keys) && QuickCodecs.contains(values) ? QUICK : CALLBACK;
  }

  /** Returns the caller's future for {@code encoded}, which completes on an event loop. */
  public <S, T> CompletableFuture<T> decode(
      Environment environment,
      CompletableFuture<S> encoded,
      Function<? super S, ? extends T> decoder) {
    return switch (this) {
      case INTERNAL -> encoded.thenApply(decoder);
      case QUICK -> ReplyFuture.of(environment, encoded.thenApply(decoder));
      case CALLBACK -> ReplyFuture.decoded(environment, encoded, decoder);
    };
  }
}
