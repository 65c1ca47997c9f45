package io.quorate.torch.training;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.archive.ElementType;
import io.quorate.torch.archive.TensorSpec;
import java.lang.reflect.Array;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** Converts the numbers that a parser has read to one row of a program's inputs. */
final class ExampleConverter {
  private ExampleConverter() {}

  static Tensors convert(List<TensorSpec> inputs, Object[] values) {
    if (values.length != inputs.size()) {
      throw new IllegalArgumentException(
          "values must be one for each of %s, were %d"
              .formatted(inputs.stream().map(TensorSpec::name).toList(), values.length));
    }
    SortedMap<String, Tensor> row = new TreeMap<>();
    for (int i = 0; i < values.length; i++) {
      TensorSpec input = inputs.get(i);
      Object array = arrayOf(input, values[i]);
      if (Array.getLength(array) != input.count(1, 1)) {
        throw new IllegalArgumentException(
            "%s is %s, so an example must have %d values, had %d"
                .formatted(input.name(), input, input.count(1, 1), Array.getLength(array)));
      }
      row.put(
          input.name(),
          Tensor.typed(input.type().tensorType(), converted(input, array), input.shape(1, 1)));
    }
    return new Tensors(row);
  }

  private static Object arrayOf(TensorSpec input, Object value) {
    return switch (value) {
      case Float _, Double _ -> new double[] {((Number) value).doubleValue()};
      case Long _, Integer _, Short _, Byte _ -> new long[] {((Number) value).longValue()};
      case Boolean flag -> new boolean[] {flag};
      case boolean[] _, byte[] _, short[] _, int[] _, long[] _, float[] _, double[] _ -> value;
      case null, default ->
          throw new IllegalArgumentException(
              input.name() + " must be a number or an array of primitive numbers, was " + value);
    };
  }

  private static Object converted(TensorSpec input, Object array) {
    ElementType type = input.type();
    if (array.getClass() == type.newArray(0).getClass()) {
      return array;
    }
    Object result = type.newArray(Array.getLength(array));
    switch (array) {
      case long[] longs -> store(input, longs, result);
      case int[] ints -> store(input, Arrays.stream(ints).asLongStream().toArray(), result);
      case double[] doubles when result instanceof float[] floats -> {
        for (int i = 0; i < floats.length; i++) {
          floats[i] = (float) doubles[i];
        }
      }
      default -> throw unsuitable(input, array.getClass().getSimpleName());
    }
    return result;
  }

  private static void store(TensorSpec input, long[] values, Object result) {
    for (int i = 0; i < values.length; i++) {
      long value = values[i];
      boolean fits =
          switch (input.type()) {
            case BOOL -> value == 0 || value == 1;
            case UINT8 -> value == (value & 0xFF);
            case INT8 -> value == (byte) value;
            case INT16 -> value == (short) value;
            case INT32 -> value == (int) value;
            case INT64, FP32, FP64 -> true;
            case FP16, BF16 -> false;
          };
      if (!fits) {
        throw unsuitable(input, value + " at index " + i);
      }
      switch (result) {
        case boolean[] flags -> flags[i] = value == 1;
        case byte[] bytes -> bytes[i] = (byte) value;
        case short[] shorts -> shorts[i] = (short) value;
        case int[] ints -> ints[i] = (int) value;
        case long[] longs -> longs[i] = value;
        default -> Array.setLong(result, i, value);
      }
    }
  }

  private static IllegalArgumentException unsuitable(TensorSpec input, String found) {
    return new IllegalArgumentException(
        input.name() + " must fit the type " + input.type() + ", was " + found);
  }
}
