package io.quorate.jackson;

import io.quorate.core.argument.Text;
import io.quorate.core.codec.MalformedException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.DeserializationProblemHandler;
import tools.jackson.databind.json.JsonMapper;

/**
 * The fields of one JSON value that its class does not have. Some unknown fields come from another
 * version of the class. If all are unknown, the value probably has another type. Not thread-safe.
 */
final class UnknownFieldCheck {
  private static final Logger log = LoggerFactory.getLogger(UnknownFieldCheck.class);

  private final Class<?> type;
  private final Set<String> names = new LinkedHashSet<>();

  /** Includes the unknown fields of nested objects. */
  final Set<String> allNames = new LinkedHashSet<>();

  UnknownFieldCheck(Class<?> type) {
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
      if (context.getAttribute(UnknownFieldCheck.class) instanceof UnknownFieldCheck unknown) {
        unknown.allNames.add(name);
        if (deserializer.handledType() == unknown.type) {
          unknown.names.add(name);
        }
      }
      return false;
    }
  }

  /**
   * Refuses a value without a known field if the class has a primitive field, which is always
   * written. Otherwise another version of the class may have omitted all known fields as nulls.
   *
   * @param warned set by the first warning about such a doubtful value
   */
  void check(JsonMapper mapper, byte[] json, AtomicBoolean warned) {
    if (names.isEmpty() || !names.containsAll(mapper.readTree(json).propertyNames())) {
      return;
    }
    String example = Text.quote(names.iterator().next());
    if (Stream.of(type.getDeclaredFields()).anyMatch(UnknownFieldCheck::isAlwaysWritten)) {
      throw new MalformedException(
          "cannot read "
              + type.getName()
              + " from JSON: it has none of the stored fields, such as "
              + example
              + ". If the value is of this type, add @JsonIgnoreProperties(ignoreUnknown = true)");
    } else if (!warned.getAndSet(true)) {
      log.warn(
          "value has no field of its class, and may be of another type={} field={}",
          type.getName(),
          example);
    }
  }

  private static boolean isAlwaysWritten(Field field) {
    return field.getType().isPrimitive()
        && (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
  }
}
