package io.quorate.examples.torch;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReleaseGate;
import io.quorate.models.ReleaseOptions;
import io.quorate.models.RolledBackException;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.RateSchedule;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingModel;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import io.quorate.torch.ExportedModel;
import io.quorate.torch.Torch;
import io.quorate.torch.training.TorchReplica;
import io.quorate.torch.training.TrainingExport;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;

/**
 * One process of {@link TextProgram}. It trains, and then takes the commands {@code release} and
 * {@code write} from its standard input. It ends with that input.
 */
final class TextNode {
  private static final int SHARDS = 3;
  private static final String MODEL = "text";

  private final Torch torch;
  private final Path exportFolder;
  private final TrainingExport export;
  private final ByteText text;
  private final Cluster cluster;
  private final ModelRegistry<Tensors, Tensors> models;

  private TextNode(Torch torch, Path exportFolder, ByteText text, Cluster cluster) {
    this.torch = torch;
    this.exportFolder = exportFolder;
    this.export = TrainingExport.read(exportFolder);
    this.text = text;
    this.cluster = cluster;
    this.models = ModelRegistry.open(cluster, files -> ExportedModel.open(torch, files.path()));
  }

  /** The arguments are PyTorch's folder, the export, the text, a folder, a name, members, steps. */
  static void main(String[] arguments) throws IOException {
    Torch torch = Torch.load(Path.of(arguments[0]));
    ByteText text = ByteText.read(Path.of(arguments[2]));
    Path folder = Path.of(arguments[3]);
    ClusterOptions options = ClusterOptions.of(arguments[4], arguments[5]);
    Cluster cluster = Cluster.open(options.withDirectory(folder.resolve("cluster")));
    TextNode node = new TextNode(torch, Path.of(arguments[1]), text, cluster);
    IO.println("started " + torch);
    TrainingModel model = node.train(Integer.parseInt(arguments[6]));
    IO.println("trained " + Integer.toHexString(Arrays.hashCode(model.parameters())));
    for (String command; (command = IO.readln()) != null; ) {
      switch (command) {
        case "release" -> node.release(model, folder.resolve("model.pt2"));
        case "write" -> IO.println("wrote " + node.write(160).replaceAll("[\\p{Cc}\\p{Z}]+", " "));
        default ->
            throw new IllegalArgumentException(
                "the command must be release or write, was " + command);
      }
    }
    cluster.close();
  }

  private TrainingModel train(int steps) {
    TrainingOptions options = TrainingOptions.of(MODEL, "transformer", SHARDS, 42);
    Optimizer optimizer =
        Optimizer.scheduled(
                RateSchedule.cosine(0.01, 0.001, steps),
                rate -> Optimizer.adamW(AdamOptions.of(rate, 0.01)))
            .clipped(1);
    TrainingListener progress =
        new TrainingListener() {
          @Override
          public void onStep(StepStats stats) {
            IO.println("step " + stats.step() + " " + stats.workers() + " " + stats.loss().mean());
          }
        };
    try (TorchReplica replica = TorchReplica.open(torch, export)) {
      await(cluster.ready());
      TrainingJob job =
          TrainingJob.open(
              cluster,
              options,
              TrainingMaster.builder(cluster.environment(), options, optimizer)
                  .run(1)
                  .steps(steps)
                  .listener(progress),
              TrainingWorker.builder(
                  cluster.environment(), options, replica, text.batches(export)));
      await(job.ended());
      return await(job.model());
    }
  }

  /** Releases the trained weights, and then tries the untrained ones, which the gate refuses. */
  private void release(TrainingModel model, Path file) throws IOException {
    export.writeServingPackage(model, file);
    for (String version : List.of("trained", "untrained")) {
      Path source = version.equals("trained") ? file : exportFolder.resolve("serving.pt2");
      await(models.publish(MODEL, version, source));
      try {
        ReleaseOptions atOnce = ReleaseOptions.defaults().withSteps();
        await(models.release(MODEL, version, atOnce, ReleaseGate.of(this::score)));
        IO.println("verdict the " + version + " version has passed the gate");
      } catch (RolledBackException refusal) {
        IO.println("verdict the " + version + " version was refused: " + refusal.getMessage());
      }
    }
  }

  /** The mean logarithm of the probability that the model gives to the bytes of held-out text. */
  private double score(Model<Tensors, Tensors> model) {
    int[] places = text.heldOut(512);
    List<Tensors> answers =
        model.predict(Arrays.stream(places).mapToObj(from -> request(text.context(from))).toList());
    double sum = 0;
    for (int i = 0; i < places.length; i++) {
      sum += answers.get(i).get("next").floats()[text.following(places[i])];
    }
    return sum / places.length;
  }

  private static Tensors request(byte[] context) {
    return Tensors.of("text", Tensor.typed(Tensor.Type.UINT8, context, 1, ByteText.CONTEXT));
  }

  /** Continues a held-out passage, with one call to the registry for each byte. */
  private String write(int count) {
    byte[] written = Arrays.copyOf(text.context(text.heldOut(1)[0]), ByteText.CONTEXT + count);
    SplittableRandom random = new SplittableRandom(1);
    for (int at = ByteText.CONTEXT; at < written.length; at++) {
      Tensors request = request(Arrays.copyOfRange(written, at - ByteText.CONTEXT, at));
      CompletableFuture<Tensors> answer =
          models.predict(MODEL, "reader", request, Deadline.after(Duration.ofMinutes(1)));
      written[at] = (byte) sample(await(answer).get("next").floats(), random);
    }
    return new String(written, StandardCharsets.UTF_8);
  }

  /** Draws a byte at the temperature 0.5, by adding Gumbel noise to its logarithmic probability. */
  private static int sample(float[] logarithms, SplittableRandom random) {
    int best = 0;
    double highest = Double.NEGATIVE_INFINITY;
    for (int i = 0; i < logarithms.length; i++) {
      double score = 2 * logarithms[i] - Math.log(random.nextExponential());
      if (score > highest) {
        best = i;
        highest = score;
      }
    }
    return best;
  }
}
