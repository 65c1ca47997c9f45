package io.quorate.core.callback;

import io.quorate.core.codec.Codec;

/** Identifies the library's own codecs, which never block and may run on an event loop. */
public final class QuickCodecs {
  private QuickCodecs() {}

  public static boolean contains(Codec<?> codec) {
    return codec == Codec.STRING
        || codec == Codec.BYTES
        || codec == Codec.LONG
        || codec == Codec.INTEGER
        || codec == Codec.DOUBLE
        || codec == Codec.BOOLEAN
        || codec == Codec.UUID;
  }
}
