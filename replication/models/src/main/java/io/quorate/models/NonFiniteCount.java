package io.quorate.models;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The NaNs and infinities in each output of an answer. Counts are compared instead of positions,
 * since a retrained version may mask or pad other elements.
 *
 * @param outputs by the name of each output
 */
record NonFiniteCount(Map<String, Count> outputs) {
  private static final Logger log = LoggerFactory.getLogger(ModelRegistry.class);

  static final NonFiniteCount NONE = new NonFiniteCount(Map.of());

  /** Bounds the search in collections that contain themselves. */
  private static final int MAX_DEPTH = 4;

  /** Leaves out the accessors that a module hides. */
  private static final ClassValue<List<Method>> ACCESSORS =
      new ClassValue<>() {
        @Override
        protected List<Method> computeValue(Class<?> type) {
          return Arrays.stream(type.getRecordComponents())
              .map(RecordComponent::getAccessor)
              .filter(Method::trySetAccessible)
              .toList();
        }
      };

  /** The elements of one output. */
  static final class Count {
    private final long[] shape;
    private long elements;
    private long finite;
    private long nans;
    private long masked;

    private Count(long... shape) {
      this.shape = shape;
    }

    private void add(double value) {
      elements++;
      if (Double.isFinite(value)) {
        finite++;
      } else if (Double.isNaN(value)) {
        nans++;
      } else if (value < 0) {
        masked++;
      }
    }

    /** Negative infinity is a mask, unless it leaves no finite element. */
    private long infinities() {
      return elements - finite - nans - (finite > 0 ? masked : 0);
    }

    private boolean hasSizeOf(Count other) {
      return elements == other.elements && Arrays.equals(shape, other.shape);
    }

    private Count addAll(Object value, int depth) {
      if (value instanceof Float || value instanceof Double) {
        add(((Number) value).doubleValue());
      } else if (value instanceof OptionalDouble number) {
        number.ifPresent(this::add);
      } else if (value instanceof float[] floats) {
        for (float each : floats) {
          add(each);
        }
      } else if (value instanceof double[] doubles) {
        for (double each : doubles) {
          add(each);
        }
      } else if (value instanceof Tensor tensor) {
        addTensor(tensor);
      } else if (depth < MAX_DEPTH) {
        partsOf(value).forEach(part -> addAll(part, depth + 1));
      }
      return this;
    }

    private void addTensor(Tensor tensor) {
      if (tensor.type() != Tensor.Type.FP16 && tensor.type() != Tensor.Type.BF16) {
        addAll(tensor.values(), MAX_DEPTH);
        return;
      }
      int infinity = tensor.type() == Tensor.Type.FP16 ? 0x7C00 : 0x7F80;
      for (short bits : (short[]) tensor.values()) {
        int size = bits & 0x7FFF;
        add(size < infinity ? 0 : size == infinity ? bits * Double.POSITIVE_INFINITY : Double.NaN);
      }
    }

    private static Collection<?> partsOf(Object value) {
      if (value instanceof Collection<?> parts) {
        return parts;
      } else if (value instanceof Map<?, ?> map) {
        return map.values();
      } else if (value instanceof Tensors tensors) {
        return tensors.byName().values();
      } else if (value instanceof Optional<?> optional) {
        return optional.stream().toList();
      } else if (value instanceof Record) {
        return ACCESSORS.get(value.getClass()).stream().map(part -> read(part, value)).toList();
      }
      return Arrays.asList(value instanceof Object[] parts ? parts : new Object[0]);
    }

    private static Object read(Method accessor, Object owner) {
      try {
        return accessor.invoke(owner);
      } catch (ReflectiveOperationException e) {
        throw new IllegalStateException(accessor + " has failed", e);
      }
    }
  }

  /**
   * Scans tensors and numbers, also in arrays, collections, maps, optionals and records. In an
   * answer of another class, or a collection of such items, each field of numbers is an output.
   * Takes linear time.
   */
  static NonFiniteCount of(Object answer) {
    Map<String, Count> outputs = new TreeMap<>();
    if (answer instanceof Tensors tensors) {
      tensors
          .byName()
          .forEach((name, tensor) ->
              outputs.put("output " + name, new Count(tensor.shape()).addAll(tensor, 0)));
    } else {
      Count whole = new Count().addAll(answer, 0);
      outputs.put("answer", whole);
      if (whole.elements == 0 && answer != null && !(answer instanceof Enum<?>)) {
        AnswerFieldReader.numbersOf(answer)
            .forEach((name, value) -> outputs.put("field " + name, new Count().addAll(value, 0)));
        Map<String, Count> fields = new TreeMap<>();
        addFieldsOfItems(answer, 0, fields);
        fields.forEach((name, all) ->
            outputs.put("items' field " + name, all.finite > 0 ? new Count().addAll(0.0, 0) : all));
      }
    }
    return new NonFiniteCount(outputs);
  }

  /** As {@link #of}, but finds nothing in a value that cannot be read. */
  static NonFiniteCount orNone(Object value) {
    try {
      return of(value);
    } catch (Throwable e) { // The call must complete, whatever the code of a value throws.
      log.debug("value not searched for NaN, since a part of it cannot be read", e);
      return NONE;
    }
  }

  /**
   * Counts each field over all items of the collections in {@code value}. Items may come from a
   * catalog with NaN as a marker, so the caller lets one finite value stand for a whole field.
   */
  private static void addFieldsOfItems(Object value, int depth, Map<String, Count> fields) {
    for (Object part : depth < MAX_DEPTH ? Count.partsOf(value) : List.of()) {
      if (part != null && !(value instanceof Record) && !(part instanceof Enum<?>)) {
        AnswerFieldReader.numbersOf(part)
            .forEach((name, number) ->
                fields.computeIfAbsent(name, any -> new Count()).addAll(number, 0));
      }
      addFieldsOfItems(part, depth + 1, fields);
    }
  }

  boolean hasFinite() {
    return outputs.values().stream().anyMatch(count -> count.finite > 0);
  }

  boolean hasNan() {
    return outputs.values().stream().anyMatch(count -> count.nans > 0);
  }

  boolean hasInfinity() {
    return outputs.values().stream().anyMatch(count -> count.infinities() > 0);
  }

  /**
   * Describes an output that has more NaNs than in {@code other}, or as many and more infinities.
   * An output of another size counts only if it has no finite element, and one of another name only
   * if the whole answer has none. Empty if there is no such output, or if {@code other} has one
   * too.
   */
  Optional<String> excessOver(NonFiniteCount other) {
    return firstExcess(other).filter(any -> other.firstExcess(this).isEmpty());
  }

  private Optional<String> firstExcess(NonFiniteCount other) {
    for (Map.Entry<String, Count> output : outputs.entrySet()) {
      Count own = output.getValue();
      Count theirs = other.outputs.get(output.getKey());
      boolean isWorse;
      if (theirs == null) {
        isWorse = own.elements > 0 && !hasFinite() && other.hasFinite() && !other.hasNan();
      } else if (own.hasSizeOf(theirs)) {
        isWorse =
            own.nans > theirs.nans
                || (own.nans == theirs.nans && own.infinities() > theirs.infinities());
      } else {
        isWorse = own.elements > 0 && own.finite == 0 && theirs.finite > 0 && theirs.nans == 0;
      }
      if (isWorse) {
        boolean hasMoreNans = own.nans > (theirs == null ? 0 : theirs.nans);
        return Optional.of("its " + output.getKey() + (hasMoreNans ? " has NaN" : " has Infinity"));
      }
    }
    return Optional.empty();
  }
}
