package io.quorate.pytorch;

import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import java.util.List;
import java.util.function.UnaryOperator;

/** Serves a network for unscaled features. */
record ScaledNetwork(UnaryOperator<double[]> scale, Model<Tensor, Tensor> network)
    implements Model<double[], float[]> {
  @Override
  public void check(double[] features) {
    network.check(rowOf(features));
  }

  @Override
  public List<float[]> predict(List<double[]> inputs) {
    List<Tensor> rows = inputs.stream().map(this::rowOf).toList();
    return network.predict(rows).stream().map(Tensor::floats).toList();
  }

  private Tensor rowOf(double[] features) {
    double[] scaled = scale.apply(features);
    return Tensor.of(scaled, 1, scaled.length);
  }

  @Override
  public long bytes() {
    return network.bytes();
  }

  @Override
  public void close() {
    network.close();
  }
}
