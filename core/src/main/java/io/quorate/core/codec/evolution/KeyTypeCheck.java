package io.quorate.core.codec.evolution;

import io.quorate.core.codec.Codec;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Decides from some stored keys whether the type of a store's keys has changed. A changed type
 * gives all existing keys other bytes, so that every lookup would miss.
 */
public final class KeyTypeCheck {
  private static final int MAX_EXAMINED = 32;

  private KeyTypeCheck() {}

  public static boolean appliesTo(Codec<?> keys) {
    return keys instanceof EvolvingCodec;
  }

  /**
   * The reason to refuse {@code keys}, if it hides most keys of the page {@code stored}. A few may
   * be left from a refused type or a migration. Runs the user's codec.
   */
  public static Optional<String> objection(Codec<?> keys, List<byte[]> stored) {
    int count = Math.min(MAX_EXAMINED, stored.size());
    Stream<byte[]> sample =
        IntStream.range(0, count).mapToObj(i -> stored.get(i * stored.size() / count));
    if (keys instanceof EvolvingCodec<?> evolving
        && 2 * sample.filter(evolving::hidesKey).count() > count) {
      return Optional.of(
          "the store has keys that were not written with "
              + keys
              + ", which would not find them. Keep the former key type, or copy the entries to a"
              + " store with another name. A key cannot lose a field, and a new one must be null or"
              + " empty for existing keys");
    }
    return Optional.empty();
  }
}
