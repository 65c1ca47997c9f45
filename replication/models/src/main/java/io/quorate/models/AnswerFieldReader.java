package io.quorate.models;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads the numbers in the fields of an answer of the application's own class. It follows no
 * reference to another object, since that may be state of the model instead of a part of the
 * answer. It calls no method of the application.
 */
final class AnswerFieldReader {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  private static final Set<Class<?>> TYPES =
      Set.of(float.class, double.class, Float.class, Double.class, float[].class, double[].class);

  /** Leaves out static and transient fields, captured variables, and fields that a module hides. */
  private static final ClassValue<List<Field>> FIELDS =
      new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
          List<Field> fields = new ArrayList<>();
          try {
            for (Class<?> each = type; each.getClassLoader() != null; each = each.getSuperclass()) {
              Arrays.stream(each.getDeclaredFields())
                  .filter(field -> TYPES.contains(field.getType()) && !field.isSynthetic())
                  .filter(
                      field -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0)
                  .filter(Field::trySetAccessible)
                  .forEach(fields::add);
            }
          } catch (LinkageError e) {
            log.debug(
                "fields not searched for NaN, since one has a missing type class={}", type, e);
          }
          return List.copyOf(fields);
        }
      };

  private AnswerFieldReader() {}

  /**
   * The values of the fields by name; a value may be null. An array may be a table of the model,
   * with NaN as a marker. So its first finite element, if it has one, stands for the whole array.
   */
  static Map<String, Object> numbersOf(Object answer) {
    Map<String, Object> numbers = new TreeMap<>();
    for (Field field : FIELDS.get(answer.getClass())) {
      try {
        numbers.putIfAbsent(field.getName(), firstFiniteOrAll(field.get(answer)));
      } catch (IllegalAccessException e) {
        throw new IllegalStateException(field + " cannot be read", e);
      }
    }
    return numbers;
  }

  private static Object firstFiniteOrAll(Object value) {
    if (value instanceof float[] floats) {
      for (float each : floats) {
        if (Float.isFinite(each)) {
          return each;
        }
      }
    } else if (value instanceof double[] doubles) {
      for (double each : doubles) {
        if (Double.isFinite(each)) {
          return each;
        }
      }
    }
    return value;
  }
}
