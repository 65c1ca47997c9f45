package io.quorate.pytorch;

import ai.djl.ndarray.types.DataType;
import ai.djl.ndarray.types.Shape;
import io.netty.handler.ssl.OpenSsl;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.transport.TlsOptions;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.BatchSource;
import io.quorate.replication.training.GradientCodec;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.RateSchedule;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.stream.LongStream;

/**
 * One node of {@link DdpComparison}. The master prints the step that it has reached, and reads the
 * number of steps that it may take next.
 */
final class DdpNode implements RateSchedule, BatchSource<DdpNode.Batch> {
  /** As on PyTorch's side, the inputs are already in native memory. */
  @SuppressWarnings("ArrayRecordComponent") // Batches are never compared.
  record Batch(ByteBuffer inputs, long[] labels) {}

  private final List<Batch> batches = new ArrayList<>();
  private final Scanner in = new Scanner(System.in, StandardCharsets.UTF_8);
  private long stepsLeft = 1;

  private DdpNode(DdpComparison.Row row) {
    for (int shard = 0; shard < row.shards; shard++) {
      int floats = row.batch * row.width;
      ByteBuffer inputs =
          ByteBuffer.allocateDirect(Float.BYTES * floats).order(ByteOrder.nativeOrder());
      for (int i = 0; i < floats; i++) {
        inputs.putFloat(Float.BYTES * i, (i * 7_919L + shard) % 1_009 / 1_009f - 0.5f);
      }
      batches.add(
          new Batch(
              inputs,
              LongStream.range(shard, (long) shard + row.batch).map(i -> i % 10).toArray()));
    }
  }

  /** Takes the row, the folder, this node and all members. */
  public static void main(String[] arguments) {
    DdpComparison.Row row = DdpComparison.Row.valueOf(arguments[0]);
    Path folder = Path.of(arguments[1]);
    if (row == DdpComparison.Row.NATIVE_TLS) {
      OpenSsl.ensureAvailability();
    }
    Path certificate = folder.resolve("tls.crt");
    ClusterOptions plain =
        ClusterOptions.of(arguments[2], arguments[3]).withDirectory(folder.resolve(arguments[2]));
    Cluster cluster =
        Cluster.open(
            row.hasTls()
                ? plain.withTls(TlsOptions.of(certificate, folder.resolve("tls.key"), certificate))
                : plain.withEnvironment(EnvironmentOptions::insecure));
    Shape shape = new Shape(row.batch, row.width);
    TorchModel<Batch> model =
        TorchModel.load(
            folder.resolve("network.pt"),
            shape,
            (network, next, arrays) ->
                TorchLoss.crossEntropy(
                    network.apply(arrays.create(next.inputs, shape, DataType.FLOAT32)),
                    arrays.create(next.labels)));
    TrainingOptions.Limits usual = TrainingOptions.Limits.defaults();
    TrainingOptions options =
        TrainingOptions.of("ddp", model.name("v1"), row.shards, 1)
            .withCodec(row == DdpComparison.Row.BF16 ? GradientCodec.bf16() : GradientCodec.dense())
            .withLimits(
                new TrainingOptions.Limits(
                    usual.stepTimeout(),
                    usual.workerTimeout(),
                    Integer.MAX_VALUE,
                    usual.maxFailures()));
    DdpNode own = new DdpNode(row);
    Optimizer adamW = Optimizer.scheduled(own, rate -> Optimizer.adamW(AdamOptions.of(rate, 0.01)));
    Environment node = cluster.environment();
    TrainingJob.open(
            cluster,
            options,
            TrainingMaster.builder(node, options, adamW).initial(model.initial(0)).run(0),
            TrainingWorker.builder(node, options, model.gradient(), own).parameters(model.size()))
        .ended()
        .join();
  }

  @Override
  public String description() {
    return "constant";
  }

  @Override
  public double rate(long step) {
    if (step > 0 && --stepsLeft == 0) {
      System.out.println(step);
      stepsLeft = in.nextLong();
    }
    return 1e-4;
  }

  @Override
  public Batch batch(long epoch, long step, int shard, int shards) {
    return batches.get(shard);
  }

  @Override
  public long stepsPerEpoch() {
    return 1;
  }
}
