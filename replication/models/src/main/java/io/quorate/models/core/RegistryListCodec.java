package io.quorate.models.core;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Encodes a list as {@code varint count} and its elements. An optional value is a short list. */
public final class RegistryListCodec {
  private RegistryListCodec() {}

  public static <T> void write(ByteWriter out, Collection<T> elements, Consumer<T> writer) {
    out.varint(elements.size());
    elements.forEach(writer);
  }

  public static <T> void write(ByteWriter out, Optional<T> value, Consumer<T> writer) {
    write(out, value.stream().toList(), writer);
  }

  public static <T> List<T> read(ByteReader in, Supplier<T> reader) {
    List<T> elements = new ArrayList<>();
    for (int left = in.count(1, "elements"); left > 0; left--) {
      elements.add(reader.get());
    }
    return elements;
  }

  public static <T> Optional<T> readOptional(ByteReader in, Supplier<T> reader) {
    return in.bool() ? Optional.of(reader.get()) : Optional.empty();
  }
}
