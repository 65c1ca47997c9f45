package io.quorate.jackson;

import io.quorate.core.Text;
import io.quorate.core.codec.MalformedException;
import java.util.LinkedHashSet;
import java.util.Set;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.DeserializationProblemHandler;
import tools.jackson.databind.json.JsonMapper;

/**
 * The fields of one JSON value that its class does not have. Some unknown fields come from another
 * version of the class. If all are unknown, the value has another type. Not thread-safe.
 */
final class UnknownFields {
  private final Class<?> type;
  private final Set<String> names = new LinkedHashSet<>();

  UnknownFields(Class<?> type) {
    this.type = type;
  }

  /** Adds each unknown field to the instance that is an attribute of the reader. */
  static final class Collector extends DeserializationProblemHandler {
    @Override
    public boolean handleUnknownProperty(
        DeserializationContext context,
        JsonParser parser,
        ValueDeserializer<?> deserializer,
        Object beanOrClass,
        String name) {
      if (context.getAttribute(UnknownFields.class) instanceof UnknownFields unknown
          && deserializer.handledType() == unknown.type) {
        unknown.names.add(name);
      }
      return false;
    }
  }

  void requireAKnownField(JsonMapper mapper, byte[] json) {
    if (!names.isEmpty() && names.containsAll(mapper.readTree(json).propertyNames())) {
      throw new MalformedException(
          "cannot read "
              + type.getName()
              + " from JSON: it has none of the stored fields, such as "
              + Text.quote(names.iterator().next())
              + ". If the value is of this type, add @JsonIgnoreProperties(ignoreUnknown = true)");
    }
  }
}
