package io.quorate.pytorch;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * The master or a worker of a job. Arguments: the network, the node, its directory, the address of
 * the master, and its term. The master prints the digest of the result. Both run until they are
 * killed, or until the process that started them ends.
 */
final class NetworkProcess {
  static final String MASTER = "master";
  private static final int STEPS = 150;

  private NetworkProcess() {}

  public static void main(String[] args) throws Exception {
    TorchModel<Quadrants> model =
        args[0].equals("transformer")
            ? Quadrants.transformer()
            : Quadrants.convolutional(() -> Quadrants.convolutional(0.3));
    TrainingOptions options =
        TrainingOptions.of("killed", model.exactName("v1"), 4, 7)
            .withLimits(
                new TrainingOptions.Limits(Duration.ofSeconds(60), Duration.ofSeconds(1), 10, 3));
    NodeId id = NodeId.of(args[1]);
    Address address = Address.parse(args[3]);
    boolean leads = id.value().equals(MASTER);
    // Closing the node ends the process, even after an exception.
    try (Environment environment =
        Environment.real(
            EnvironmentOptions.of(id, "killed")
                .withListen(leads ? address : new Address("127.0.0.1", 0))
                .withDataDirectory(Path.of(args[2])))) {
      if (leads) {
        TrainingMaster master =
            TrainingMaster.builder(environment, options, Optimizer.adam(0.01))
                .term(Long.parseLong(args[4]))
                .initial(model.initial(1))
                .steps(STEPS)
                .checkpoints(CheckpointStore.open(environment, CheckpointOptions.in("saved")))
                .open();
        System.out.println("digest " + master.report().get(10, TimeUnit.MINUTES).digest());
      } else {
        environment.transport().setPeer(NodeId.of(MASTER), address);
        TrainingWorker.builder(environment, options, model.gradient(), Quadrants.batches())
            .parameters(model.size())
            .parallelism(2)
            .master(NodeId.of(MASTER))
            .open();
      }
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }
}
