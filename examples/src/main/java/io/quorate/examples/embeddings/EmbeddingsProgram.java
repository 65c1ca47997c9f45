package io.quorate.examples.embeddings;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.examples.cli.Arguments;
import io.quorate.examples.cli.JarVersionProvider;
import io.quorate.examples.cli.TemporaryDirectory;
import io.quorate.examples.recommender.Visits;
import io.quorate.examples.tabular.TableException;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.data.ExampleIndex;
import io.quorate.replication.parameters.ParameterReader;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ReaderOptions;
import io.quorate.replication.parameters.RowUsage;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingReport;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/**
 * Learns which area of a web site a user visits next. The table of scores is larger than the heap
 * of any process that holds it. One process is killed during training, and rows are served all the
 * time.
 */
@Command(
    name = "embeddings",
    description = "Trains a table larger than any one heap; one process is killed.",
    mixinStandardHelpOptions = true,
    versionProvider = JarVersionProvider.class)
public final class EmbeddingsProgram implements Callable<Integer> {
  private static final int GENERATED_USERS = 30_000;

  @Spec private CommandSpec spec;

  @Option(
      names = "--data",
      paramLabel = "FILE",
      description = "A CSV file of visits: user,item; may be gzipped.")
  private Path data;

  @Option(
      names = "--nodes",
      paramLabel = "N",
      defaultValue = "4",
      description = "Number of processes, 3 to 16 (default ${DEFAULT-VALUE}).")
  private int nodes;

  @Option(
      names = "--heap",
      paramLabel = "MB",
      defaultValue = "256",
      description = "Heap size of each process, 48 to 65536 (default ${DEFAULT-VALUE}).")
  private int heap;

  @Option(
      names = "--epochs",
      paramLabel = "N",
      defaultValue = "1",
      description = "Number of epochs, 1 to 100 (default ${DEFAULT-VALUE}).")
  private int epochs;

  @Option(
      names = "--seed",
      paramLabel = "N",
      defaultValue = "1",
      description = "Random seed; the same seed gives the same model (default ${DEFAULT-VALUE}).")
  private long seed;

  @Option(names = "--no-kill", description = "Do not kill a process.")
  private boolean noKill;

  private PrintWriter out;

  @Override
  public Integer call() throws Exception {
    Arguments.require(spec, "--nodes", nodes, 3, 16);
    Arguments.require(spec, "--heap", heap, 48, 65_536);
    Arguments.require(spec, "--epochs", epochs, 1, 100);
    out = spec.commandLine().getOut();
    Visits visits = visits();
    out.printf(
        Locale.ROOT,
        "%,d visits of %,d users to %d areas%s%n"
            + "%d processes with a heap of %d MB each, three eighths of it for rows%n%n",
        visits.count(),
        visits.byUser().size(),
        visits.items(),
        data == null ? ", generated: use --data for real ones" : "",
        nodes,
        heap);
    try (TemporaryDirectory directory = TemporaryDirectory.create("quorate-embeddings")) {
      run(visits, write(visits, directory.path()), directory.path());
      return 0;
    } catch (ExecutionException e) {
      out.println("\nTraining failed: " + e.getCause().getMessage());
      return 1;
    }
  }

  private Visits visits() {
    try {
      return data == null ? Visits.generate(GENERATED_USERS, seed) : Visits.read(data);
    } catch (TableException e) {
      throw Arguments.refused(spec, e.getMessage());
    }
  }

  /** Writes the visits in the format that all processes read. */
  private static Path write(Visits visits, Path directory) throws IOException {
    List<String> lines = new ArrayList<>(List.of("user,item"));
    visits
        .byUser()
        .forEach((user, areas) -> {
          for (int area : areas) {
            lines.add(user + "," + area);
          }
        });
    return Files.write(directory.resolve("visits.csv"), lines);
  }

  private void run(Visits visits, Path file, Path directory) throws Exception {
    VisitsJob job = new VisitsJob(visits.items(), seed);
    List<NodeProcess> processes = new ArrayList<>();
    try (Environment node = VisitsJob.environment(VisitsJob.MASTER, directory)) {
      ExampleIndex index = job.count(node, file).get();
      Files.write(directory.resolve(VisitsJob.INDEX), index.encode());
      for (int i = 1; i <= nodes; i++) {
        processes.add(new NodeProcess(NodeId.of("n" + i), job, directory, file, heap));
      }
      for (NodeProcess process : processes) {
        node.transport().setPeer(process.id, process.address());
        process.start(processes, node.transport().address());
      }
      long steps = epochs * job.batches(node, file, index).stepsPerEpoch();
      lead(node, job, visits, steps, processes);
    } finally {
      processes.forEach(NodeProcess::close);
    }
  }

  private void lead(
      Environment node, VisitsJob job, Visits visits, long steps, List<NodeProcess> processes)
      throws Exception {
    NextAreaModel model = job.model();
    TrainingProgressPrinter watch = new TrainingProgressPrinter(out, steps);
    try (CheckpointStore checkpoints =
            CheckpointStore.open(node, CheckpointOptions.in("checkpoints"));
        ParameterStore store = job.open(node, model, 0);
        Broker broker = Broker.openInMemory(node, "versions");
        MessageBus bus = MessageBus.open(node, broker, BusOptions.defaults());
        ParameterReader reader = store.reader(ReaderOptions.defaults())) {
      store.announce(bus).get();
      reader.follow(bus).get();
      try (TrainingMaster master =
              TrainingMaster.builder(node, job.training(), Optimizer.adam(0.05))
                  .initial(new float[model.parameters()])
                  .steps(steps)
                  .checkpoints(store.lead(1, checkpoints))
                  .listener(watch)
                  .open();
          VisitorLookups visitors = new VisitorLookups(reader, model, visits)) {
        CompletableFuture.anyOf(watch.third(), master.report()).get(1, TimeUnit.HOURS);
        if (!noKill) {
          processes.get(1).kill();
          watch.killed(processes.get(1).id);
        }
        TrainingReport report = master.report().get(1, TimeUnit.HOURS);
        out.print(visitors.latencies());
        tellSizes(processes);
        out.print(visitors.judge(report));
        out.printf("%nDigest of the model: %s%n", report.digest());
      }
    }
  }

  private void tellSizes(List<NodeProcess> processes) throws IOException {
    long rows = 0;
    long bytes = 0;
    long memory = 0;
    int alive = 0;
    for (NodeProcess process : processes) {
      if (process.isAlive()) {
        alive++;
        RowUsage usage = process.usage();
        rows += usage.rows();
        bytes += usage.rowBytes();
        memory = Math.max(memory, usage.memoryBytes());
      }
    }
    out.printf(
        Locale.ROOT,
        "The table: %,d rows, %,d MB, two copies of each; at most %,d MB in the memory of each"
            + " of %d processes%n",
        rows / 2,
        bytes / 2 >> 20,
        memory >> 20,
        alive);
  }
}
