package io.quorate.core.codec.evolution;

import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import java.util.Arrays;

/**
 * Decides from stored keys whether the type of a store's keys has changed. A changed type gives its
 * keys other bytes, so that every lookup would miss. One key that keeps its bytes acquits the type:
 * the others may be left over from a migration, or come from a newer node. Not thread-safe.
 */
public final class KeyTypeCheck {
  private static final int MAX_KEYS = 10_000;

  private final Codec<?> keys;
  private int examined;
  private boolean acquitted;

  public KeyTypeCheck(Codec<?> keys) {
    this.keys = keys;
  }

  /** Returns whether {@code keys} can read a key without being able to look it up. */
  public static boolean appliesTo(Codec<?> keys) {
    return keys instanceof EvolvingCodec;
  }

  /** Examines a stored key unless the verdict is known. Runs the user's codec. */
  public void examine(byte[] stored) {
    if (needsMore()) {
      examined++;
      acquitted = keepsBytes(keys, stored);
    }
  }

  private static <K> boolean keepsBytes(Codec<K> keys, byte[] stored) {
    try {
      return Arrays.equals(keys.encode(keys.decode(stored)), stored);
    } catch (MalformedException | IllegalArgumentException otherType) {
      return false;
    }
  }

  public boolean needsMore() {
    return !acquitted && examined < MAX_KEYS;
  }

  public boolean hasSeenKeys() {
    return examined > 0;
  }

  /** Throws a {@link RefusedException} if no examined key can be looked up. */
  public void requireUnchanged() {
    if (hasSeenKeys() && !acquitted) {
      throw new RefusedException(
          "the store's keys were not written with "
              + keys
              + ", which would find none of them. Keep the former key type, or copy the entries to"
              + " a store with another name. A new field of a key must be null or empty for"
              + " existing keys");
    }
  }
}
