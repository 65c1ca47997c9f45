package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import ai.djl.ndarray.NDList;
import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Activation;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.core.Linear;
import ai.djl.nn.norm.Dropout;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class NetworkProbeTest {
  private static TorchModel<float[][]> network(
      Function<NDList, NDList> activation, float dropout, int rows) {
    return TorchModel.of(
        () ->
            new SequentialBlock()
                .add(Linear.builder().setUnits(16).build())
                .add(activation)
                .add(Dropout.builder().optRate(dropout).build())
                .add(Linear.builder().setUnits(2).build()),
        new Shape(rows, 3),
        (network, batch, arrays) -> new TorchLoss(network.apply(arrays.create(batch)).sum(), 1));
  }

  private static Weights published() throws IOException {
    try (var trained = network(Activation::relu, 0.1f, 4)) {
      ByteArrayOutputStream file = new ByteArrayOutputStream();
      trained.weights(trained.initial(1), List.of()).withMetadata(Map.of("job", "a")).write(file);
      return Weights.read(new ByteArrayInputStream(file.toByteArray()));
    }
  }

  @Test
  void another_activation_refuses_the_weights_but_may_start_from_them() throws IOException {
    Weights weights = published();
    try (var other = network(Activation::tanh, 0.1f, 4);
        var tuned = other.withWeights(weights)) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> other.open(weights))
          .withMessageContaining("another network");
      try (var served = tuned.open(tuned.initial(1), List.of())) {
        assertThat(served.bytes()).isPositive();
      }
    }
  }

  @Test
  void other_rounding_dropout_and_batch_size_are_the_same_network() throws IOException {
    Function<NDList, NDList> rounded =
        inputs -> new NDList(Activation.relu(inputs.head()).mul(1.001f));
    try (var same = network(rounded, 0.5f, 64);
        var served = same.open(published())) {
      assertThat(served.bytes()).isPositive();
    }
  }

  @Test
  void the_last_bits_of_an_answer_do_not_change_the_export() {
    Weights weights = Weights.of(ParameterLayout.of("w", 1), new float[1]);
    long[] shape = {2, 1};
    Map<String, String> probe =
        NetworkProbe.addTo(weights, shape, new float[] {0.7f, 0}).metadata();

    assertThat(NetworkProbe.addTo(weights, shape, new float[] {0.700001f, -1e-7f}).metadata())
        .isEqualTo(probe);
    assertThat(NetworkProbe.addTo(weights, shape, new float[] {0.71f, 0}).metadata())
        .isNotEqualTo(probe);
  }

  @Test
  void the_probe_of_other_tensors_refuses_nothing() throws IOException {
    try (var same = network(Activation::relu, 0.1f, 4);
        var served =
            same.open(
                Weights.of(same.layout(), same.initial(2)).withMetadata(published().metadata()))) {
      assertThat(served.bytes()).isPositive();
    }
  }
}
