package io.quorate.models;

import io.quorate.resilience.serving.Tensor;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.function.Consumer;

/**
 * Finds the numbers in the fields of an application's objects. A field may refer to far more than
 * the answer, such as a vocabulary or a lazy collection. So the work for one answer is bounded, and
 * no method of the application's classes is called. Not thread-safe.
 */
final class FieldNumberScanner {
  private static final int MAX_STEPS = 1 << 20;

  /** An object takes about as long as this many elements of an array. */
  private static final int OBJECT_STEPS = 32;

  /** Leaves out transient fields, references to enclosing objects, and hidden fields. */
  private static final ClassValue<List<Field>> FIELDS =
      new ClassValue<>() {
        @Override
        protected List<Field> computeValue(Class<?> type) {
          List<Field> fields = new ArrayList<>();
          for (Class<?> each = type; !isOfJdk(each); each = each.getSuperclass()) {
            Arrays.stream(each.getDeclaredFields())
                .filter(
                    field -> (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0)
                .filter(field -> !field.isSynthetic() && field.trySetAccessible())
                .forEach(fields::add);
          }
          // Plain numbers come first, so that a large table cannot use up their steps.
          fields.sort(Comparator.comparing(field -> !field.getType().isPrimitive()));
          return List.copyOf(fields);
        }
      };

  private final Consumer<Object> numbers;
  private int stepsLeft = MAX_STEPS;

  /** Passes floats, doubles, their arrays and tensors to {@code numbers}. */
  FieldNumberScanner(Consumer<Object> numbers) {
    this.numbers = numbers;
  }

  private static boolean isOfJdk(Class<?> type) {
    return type.getClassLoader() == null || type.getName().startsWith("java.");
  }

  /** Scans {@code value}, and up to {@code levels} of its parts. */
  void scan(Object value, int levels) {
    stepsLeft = Math.max(0, stepsLeft - OBJECT_STEPS);
    if (value == null || stepsLeft == 0) {
      return;
    }
    if (value instanceof Float || value instanceof Double || value instanceof OptionalDouble) {
      numbers.accept(value);
    } else if (value instanceof float[] floats) {
      numbers.accept(Arrays.copyOf(floats, take(floats.length)));
    } else if (value instanceof double[] doubles) {
      numbers.accept(Arrays.copyOf(doubles, take(doubles.length)));
    } else if (value instanceof Tensor) {
      numbers.accept(value);
    } else if (levels > 0 && !(value instanceof Enum<?>)) {
      for (Iterator<?> parts = partsOf(value).iterator(); stepsLeft > 0 && parts.hasNext(); ) {
        scan(parts.next(), levels - 1);
      }
    }
  }

  private int take(int steps) {
    int taken = Math.min(steps, stepsLeft);
    stepsLeft -= taken;
    return taken;
  }

  private static Collection<?> partsOf(Object value) {
    if (value instanceof Object[] parts) {
      return Arrays.asList(parts);
    } else if (!isOfJdk(value.getClass())) {
      return FIELDS.get(value.getClass()).stream().map(field -> read(field, value)).toList();
    } else if (value instanceof Map<?, ?> map) {
      return map.values();
    } else if (value instanceof Optional<?> optional) {
      return optional.stream().toList();
    }
    return value instanceof Collection<?> parts ? parts : List.of();
  }

  private static Object read(Field field, Object owner) {
    try {
      return field.get(owner);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(field + " cannot be read", e);
    }
  }
}
