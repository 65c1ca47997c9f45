package io.quorate.core.lsm;

import io.quorate.core.codec.Codec;
import java.util.Objects;
import java.util.function.ToLongFunction;

/**
 * Describes the values of an {@link LsmTree} or a {@link ByteTree}.
 *
 * @param codec writes values, for files and for memory
 * @param deleted marks deleted keys; recognized by identity and never written
 * @param heapBytes the memory that a value takes, headers included
 */
public record ValueFormat<V>(Codec<V> codec, V deleted, ToLongFunction<V> heapBytes) {
  public ValueFormat {
    Objects.requireNonNull(codec, "codec");
    Objects.requireNonNull(deleted, "deleted");
    Objects.requireNonNull(heapBytes, "heapBytes");
  }
}
