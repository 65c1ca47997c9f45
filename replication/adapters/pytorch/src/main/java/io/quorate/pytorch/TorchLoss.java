package io.quorate.pytorch;

import ai.djl.ndarray.NDArray;
import ai.djl.ndarray.NDArrays;
import ai.djl.ndarray.types.DataType;

/**
 * The loss of a batch: a sum, not a mean, because a step divides once by the weight of all shards.
 *
 * @param sum the sum of the losses of all examples, each times its weight; a single number
 * @param weight the sum of the weights, usually the number of examples; at least 0 and finite
 */
public record TorchLoss(NDArray sum, double weight) {
  public TorchLoss {
    if (sum.size() != 1) {
      throw new IllegalArgumentException("sum must be a single number, was " + sum.getShape());
    }
    if (!(weight >= 0) || Double.isInfinite(weight)) {
      throw new IllegalArgumentException("weight must be at least 0 and finite, was " + weight);
    }
  }

  /**
   * Cross entropy between scores and classes.
   *
   * @param scores outputs before softmax; the last dimension has one entry for each class
   * @param labels the right classes, from 0 on; the shape of {@code scores} without its last
   *     dimension
   */
  public static TorchLoss crossEntropy(NDArray scores, NDArray labels) {
    NDArray losses = crossEntropies(scores, labels);
    return new TorchLoss(losses.sum(), losses.size());
  }

  /**
   * Cross entropy in which each label has a weight, for example 0 for padding.
   *
   * @param weights of the same shape as {@code labels}; a label with the weight 0 may be any number
   */
  public static TorchLoss crossEntropy(NDArray scores, NDArray labels, NDArray weights) {
    requireSameShape("weights", weights, labels);
    NDArray floats = weights.toType(DataType.FLOAT32, false);
    double weight = floats.toType(DataType.FLOAT64, false).sum().getDouble();
    // Padding may have a label that is no class, or a class whose loss is infinite.
    NDArray counts = floats.neq(0);
    NDArray losses = crossEntropies(scores, NDArrays.where(counts, labels, labels.zerosLike()));
    return new TorchLoss(
        NDArrays.where(counts, losses, losses.zerosLike()).mul(floats).sum(), weight);
  }

  private static NDArray crossEntropies(NDArray scores, NDArray labels) {
    int classes = scores.getShape().dimension() - 1;
    if (classes < 0 || !scores.getShape().slice(0, classes).equals(labels.getShape())) {
      throw new IllegalArgumentException(
          "labels must have the shape of scores "
              + scores.getShape()
              + " without the last dimension, were "
              + labels.getShape());
    }
    NDArray chosen = labels.toType(DataType.INT64, false).expandDims(classes);
    return scores.logSoftmax(classes).gather(chosen, classes).neg().squeeze(classes);
  }

  /**
   * Binary cross entropy.
   *
   * @param scores outputs before the sigmoid function
   * @param labels numbers from 0 to 1, of the same shape
   */
  public static TorchLoss binaryCrossEntropy(NDArray scores, NDArray labels) {
    requireSameShape("labels", labels, scores);
    // Equal to -y log s(x) - (1 - y) log(1 - s(x)), without overflow for large scores.
    // The positive part is not computed by relu, whose gradient at 0 would be 0 instead of 1/2.
    NDArray size = scores.abs();
    NDArray losses =
        scores.add(size).mul(0.5f).sub(scores.mul(labels)).add(size.neg().exp().add(1).log());
    return new TorchLoss(losses.sum(), losses.size());
  }

  /** Squared errors of predictions of the same shape as the targets. */
  public static TorchLoss squaredError(NDArray predictions, NDArray targets) {
    requireSameShape("targets", targets, predictions);
    return new TorchLoss(predictions.sub(targets).square().sum(), predictions.size());
  }

  private static void requireSameShape(String name, NDArray array, NDArray other) {
    if (!array.getShape().equals(other.getShape())) {
      throw new IllegalArgumentException(
          name + " must have the shape " + other.getShape() + ", had " + array.getShape());
    }
  }
}
