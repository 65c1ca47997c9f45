package io.quorate.pytorch;

import ai.djl.engine.EngineException;
import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDList;
import ai.djl.ndarray.NDManager;
import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** A trained network that computes the rows of several requests together. */
final class ServedNetwork implements Model<Tensor, Tensor> {
  private final NetworkInstance instance;

  /** The shape of inputs. The first dimension, and those of -1, may have any size. */
  private final long[] shape;

  ServedNetwork(NetworkInstance instance, Shape input) {
    this.instance = instance;
    this.shape = input.getShape();
  }

  @Override
  public void check(Tensor input) {
    long[] own = input.shape();
    if (own.length != shape.length
        || IntStream.range(1, own.length).anyMatch(i -> shape[i] >= 0 && shape[i] != own[i])
        || !isNumeric(input.values())) {
      throw new IllegalArgumentException(
          "input must be an array of float, double, int or long of the shape "
              + Arrays.toString(shape)
              + " with any number of rows, was "
              + input);
    }
  }

  private static boolean isNumeric(Object values) {
    return values instanceof float[]
        || values instanceof double[]
        || values instanceof int[]
        || values instanceof long[];
  }

  @Override
  public int rows(Tensor input) {
    return Math.max(1, input.rows());
  }

  /** The memory for parameters, including those that are not trained. */
  @Override
  public long bytes() {
    return instance.bytes();
  }

  @Override
  public List<Tensor> predict(List<Tensor> inputs) {
    if (inputs.isEmpty()) {
      return List.of();
    }
    if (!inputs.stream().allMatch(inputs.get(0)::hasRowsLike)) {
      return inputs.stream().map(input -> predict(List.of(input)).get(0)).toList();
    }
    Tensor all = Tensor.joined(inputs);
    Tensor output =
        instance.compute(
            false,
            (network, arrays) ->
                toTensor(withRows(apply(network, toArray(arrays, all)), all.rows())));
    if (output.rows() != all.rows()) {
      throw new IllegalStateException(
          "the network must return a row for each of " + all.rows() + " inputs, was " + output);
    }
    List<Tensor> answers = new ArrayList<>();
    int from = 0;
    for (Tensor input : inputs) {
      answers.add(output.rows(from, input.rows()));
      from += input.rows();
    }
    return answers;
  }

  /** Only a trial shows whether a network reads integers as tokens or needs them as floats. */
  private static NDArray apply(Network network, NDArray input) {
    try {
      return network.apply(new NDList(input)).head();
    } catch (EngineException e) {
      if (!input.getDataType().isInteger()) {
        throw e;
      }
      try {
        return network.apply(new NDList(input.toType(DataType.FLOAT32, false))).head();
      } catch (EngineException withFloats) {
        // The first failure has the reason, such as a token that is out of range.
        e.addSuppressed(withFloats);
        throw e;
      }
    }
  }

  /** A network that ends with {@code squeeze()} drops the dimension of a single row. */
  private static NDArray withRows(NDArray output, int rows) {
    return rows == 1 && (output.isScalar() || output.size(0) != 1) ? output.expandDims(0) : output;
  }

  private static NDArray toArray(NDManager arrays, Tensor tensor) {
    Shape shape = new Shape(tensor.shape());
    Object values = tensor.values();
    if (values instanceof float[] floats) {
      return arrays.create(floats, shape);
    } else if (values instanceof double[] doubles) {
      return arrays.create(doubles, shape).toType(DataType.FLOAT32, false);
    } else if (values instanceof int[] ints) {
      return arrays.create(ints, shape);
    } else if (values instanceof long[] longs) {
      return arrays.create(longs, shape);
    }
    throw new AssertionError("not checked: " + tensor);
  }

  private static Tensor toTensor(NDArray array) {
    long[] shape = array.getShape().getShape();
    return array.getDataType() == DataType.INT64
        ? Tensor.of(array.toLongArray(), shape)
        : Tensor.of(array.toType(DataType.FLOAT32, false).toFloatArray(), shape);
  }

  @Override
  public void close() {
    instance.close();
  }
}
