package io.quorate.core.admin.keys;

import io.quorate.core.codec.Codec;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Function;

/**
 * The text in which operators write the values of a binary codec of the library.
 *
 * @param kind completes "must be" in an error
 */
record TextForm<T>(Codec<T> codec, Function<String, T> parser, String kind) {
  private static final List<TextForm<?>> ALL =
      List.of(
          new TextForm<>(Codec.LONG, Long::valueOf, "a whole number"),
          new TextForm<>(Codec.INTEGER, Integer::valueOf, "a whole number of 32 bits"),
          new TextForm<>(Codec.DOUBLE, Double::valueOf, "a number"),
          new TextForm<>(Codec.UUID, UUID::fromString, "a UUID"));

  static Optional<TextForm<?>> of(Codec<?> codec) {
    return ALL.stream().filter(form -> form.codec().equals(codec)).findFirst();
  }

  byte[] encode(String text) {
    return codec.encode(parser.apply(text));
  }
}
