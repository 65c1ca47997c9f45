package io.quorate.jackson;

import java.util.LinkedHashSet;
import java.util.Set;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.DeserializationProblemHandler;

/** Collects the names that a mapper finds no field, alias or annotation for. Thread-safe. */
final class UnknownFieldCollector extends DeserializationProblemHandler {
  /** A value, and the unknown names in its JSON at any depth. */
  record Result<T>(T value, Set<String> unknownNames) {}

  /** Reads {@code json} with a reader whose mapper has this handler. */
  static <T> Result<T> read(ObjectReader reader, byte[] json) {
    Set<String> names = new LinkedHashSet<>();
    Result<T> empty = new Result<>(null, names);
    T value = reader.withAttribute(UnknownFieldCollector.class, empty).readValue(json);
    return new Result<>(value, names);
  }

  @Override
  public boolean handleUnknownProperty(
      DeserializationContext context,
      JsonParser parser,
      ValueDeserializer<?> deserializer,
      Object beanOrClass,
      String name) {
    if (context.getAttribute(UnknownFieldCollector.class) instanceof Result<?> result) {
      result.unknownNames().add(name);
    }
    return false;
  }
}
