package io.quorate.examples.digits;

import ai.djl.ndarray.types.Shape;
import ai.djl.nn.Activation;
import ai.djl.nn.Block;
import ai.djl.nn.Blocks;
import ai.djl.nn.SequentialBlock;
import ai.djl.nn.convolutional.Conv2d;
import ai.djl.nn.core.Linear;
import ai.djl.nn.norm.BatchNorm;
import ai.djl.nn.pooling.Pool;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.pytorch.TorchLoss;
import io.quorate.pytorch.TorchModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;

/** The settings that master and workers share, and the program of a worker process. */
final class DigitsJob {
  static final NodeId MASTER = NodeId.of("master");
  static final int SHARDS = 8;
  static final int BATCH = 32;
  private static final int GENERATED = 10_000;

  private DigitsJob() {}

  /** The data; drawn by the program if {@code file} is empty. */
  static DigitImages data(String file) throws IOException {
    return file.isEmpty() ? DigitImages.generate(GENERATED, 1) : DigitImages.read(Path.of(file));
  }

  /** Four fifths of the data are for training. */
  static DigitImages training(DigitImages all) {
    return all.part(0, all.size() * 4 / 5);
  }

  static TorchModel<DigitImages> model() {
    return TorchModel.of(
        DigitsJob::network,
        new Shape(BATCH, 1, DigitImages.SIDE, DigitImages.SIDE),
        (network, digits, arrays) ->
            TorchLoss.crossEntropy(
                network.apply(
                    arrays.create(
                        digits.joined(),
                        new Shape(digits.size(), 1, DigitImages.SIDE, DigitImages.SIDE))),
                arrays.create(digits.labels().stream().mapToInt(label -> label).toArray())));
  }

  static Block network() {
    return new SequentialBlock()
        .add(Conv2d.builder().setKernelShape(new Shape(5, 5)).setFilters(8).build())
        .add(BatchNorm.builder().build())
        .add(Activation::relu)
        .add(Pool.maxPool2dBlock(new Shape(2, 2), new Shape(2, 2)))
        .add(Conv2d.builder().setKernelShape(new Shape(5, 5)).setFilters(16).build())
        .add(BatchNorm.builder().build())
        .add(Activation::relu)
        .add(Pool.maxPool2dBlock(new Shape(2, 2), new Shape(2, 2)))
        .add(Blocks.batchFlattenBlock())
        .add(Linear.builder().setUnits(DigitImages.CLASSES).build());
  }

  static TrainingOptions options(TorchModel<DigitImages> model) {
    return TrainingOptions.of("digits", model.name("v1"), SHARDS, 42);
  }

  /** Runs a worker until its parent process ends. Arguments: name, address of the master, data. */
  public static void main(String[] arguments) throws Exception {
    try (Environment node =
            Environment.real(EnvironmentOptions.of(NodeId.of(arguments[0]), "digits"));
        TorchModel<DigitImages> model = model()) {
      node.transport().setPeer(MASTER, Address.parse(arguments[1]));
      TrainingWorker.builder(
              node,
              options(model),
              model.gradient(),
              training(data(arguments[2])).batches(SHARDS, BATCH))
          .parameters(model.size())
          .master(MASTER)
          .open();
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }
}
