package io.quorate.examples.pipeline;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.process.Jvm;
import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.examples.Ports;
import io.quorate.examples.Run;
import io.quorate.examples.tabular.Row;
import io.quorate.examples.tabular.Table;
import io.quorate.examples.tabular.TableReader;
import io.quorate.examples.tabular.TabularModel;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.Deadline;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The pipeline serves the same bytes, whichever node is killed at whichever stage. */
@Tag("slow")
class PipelineTest {
  private static final Duration LIMIT = Duration.ofMinutes(10);
  private static final List<String> NODES = List.of("a", "b", "c");

  /** Enough for a checkpoint before the last one. */
  private static final int MIN_STEPS = 120;

  @TempDir static Path directory;
  private static Path file;
  private static Table table;
  private static DataFolder partitions;
  private static byte[] expected;

  /** The moments at which a node is killed. */
  enum Stage {
    STARTING,
    TRAINING,
    AFTER_A_CHECKPOINT,
    SAVING_THE_MODEL,
    PUBLISHING,
    RELEASING,
    SERVING
  }

  /** The property {@code pipeline.data} names a table to use instead of the generated one. */
  @BeforeAll
  static void runUndisturbed() throws IOException {
    SplittableRandom random = new SplittableRandom(1);
    List<String> lines = new ArrayList<>(List.of("quadrant,x,y"));
    for (int i = 0; i < 2_500; i++) {
      int x = random.nextInt(-99, 100);
      int y = random.nextInt(-99, 100);
      lines.add((y < 0 ? "south" : "north") + (x < 0 ? "west," : "east,") + x + "," + y);
    }
    file =
        Path.of(
            System.getProperty(
                "pipeline.data", Files.write(directory.resolve("points.csv"), lines).toString()));
    table = TableReader.read(file, Optional.empty());
    partitions = PartitionedTable.write(table, directory.resolve("table"));
    try (World world = new World(0)) {
      expected = world.served("a");
    }
  }

  @ParameterizedTest
  @EnumSource
  void all_nodes_serve_the_same_bytes_after_any_node_is_killed(Stage stage) throws IOException {
    for (int i = 0; i < Scale.of(1, NODES.size()); i++) {
      String victim = NODES.get((stage.ordinal() + i) % NODES.size());
      try (World world = new World(0)) {
        world.runTo(stage);
        world.node(victim).crash();
        world.simulation.run(Duration.ofSeconds(20));
        world.node(victim).restart();

        for (String node : NODES) {
          assertThat(world.served(node))
              .as("%s after the death of %s", node, victim)
              .isEqualTo(expected);
        }
      }
    }
  }

  @Test
  void another_epoch_gives_other_bytes() throws IOException {
    try (World world = new World(1)) {
      assertThat(world.served("a")).isNotEqualTo(expected);
    }
  }

  @Test
  void the_program_serves_an_accurate_model() {
    String output = Run.program("pipeline", "--data", file.toString()).isOk();

    assertThat(Double.parseDouble(Run.find("accuracy as served: ([0-9.]+)", output)))
        .isGreaterThan(0.85);
    assertShuffledLabelsAreStopped(output);
    Run.program("pipeline", "--data", "missing.csv").isRefusedWith("missing.csv");
  }

  private static void assertShuffledLabelsAreStopped(String output) {
    assertThat(output)
        .containsPattern("was not released: the gate scores it [0-9.]+, against [0-9.]+")
        .containsPattern("was not released: its outcomes average [0-9.]+, against [0-9.]+");
  }

  @Test
  void three_processes_stop_shuffled_labels_at_the_gate_and_by_their_outcomes() throws Exception {
    PartitionedTable.write(ShuffledLabelsRelease.shuffled(table), directory.resolve("shuffled"));
    int[] ports = Ports.free(NODES.size());
    List<String> entries =
        NODES.stream().map(name -> name + "=127.0.0.1:" + ports[NODES.indexOf(name)]).toList();
    List<Process> processes = new ArrayList<>();
    try {
      for (String entry : entries) {
        processes.add(
            Jvm.quick()
                .process(
                    PipelineProcess.class,
                    entry,
                    String.join(",", entries),
                    file.toString(),
                    directory.toString())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve(processes.size() + ".log").toFile())
                .start());
      }
      boolean hasEnded = processes.get(0).waitFor(5, TimeUnit.MINUTES);
      String output = Files.readString(directory.resolve("0.log"));
      output.lines().filter(line -> line.startsWith("version")).forEach(System.out::println);

      assertThat(hasEnded).as(output).isTrue();
      assertShuffledLabelsAreStopped(output);
    } finally {
      processes.forEach(process -> process.destroyForcibly().onExit().join());
    }
  }

  private static final class World extends SimCluster<ClassifierPipeline> {
    private final TabularModel network = PipelineProgram.networkFor(table);

    World(int extraEpochs) {
      super(Simulation.of(SimulationOptions.seeded(1).withBuggify(false)), LIMIT);
      int epochs = MIN_STEPS * 256 / table.training().size() + 1 + extraEpochs;
      List<NodeId> ids = NODES.stream().map(NodeId::of).toList();
      startAll(
          ids,
          node ->
              new ClassifierPipeline(
                  Cluster.open(node, ClusterOptions.of(node.self().value(), addresses(ids))),
                  partitions,
                  network,
                  epochs));
    }

    void runTo(Stage stage) {
      switch (stage) {
        case STARTING -> runUntilJob(job -> job.has("participants"));
        case TRAINING -> runUntilJob(job -> job.number("step") > 20);
        case AFTER_A_CHECKPOINT -> runUntilJob(job -> job.has("checkpoint"));
        case SAVING_THE_MODEL -> runUntilJob(job -> job.number("step") == job.number("steps"));
        case PUBLISHING -> runUntilDone(pipeline -> pipeline.trained);
        case RELEASING -> runUntilDone(pipeline -> pipeline.published);
        case SERVING -> runUntilDone(pipeline -> pipeline.released);
      }
    }

    private void runUntilDone(Function<ClassifierPipeline, CompletableFuture<?>> stage) {
      simulation.runUntil(
          () -> nodes.stream().anyMatch(node -> stage.apply(node.service()).isDone()), LIMIT);
    }

    private void runUntilJob(Predicate<Report> reached) {
      while (nodes.stream()
          .flatMap(
              node -> await(Admin.of(node.environment()).report()).reports("components").stream())
          .filter(
              part -> part.text("kind").equals("training") && part.text("state").equals("running"))
          .noneMatch(reached)) {
        assertThat(service("a").trained).as("the stage was missed").isNotDone();
        assertThat(simulation.nowNanos()).isLessThan(LIMIT.toNanos());
        simulation.run(Duration.ofMillis(2));
      }
    }

    /** The file that {@code name} has loaded, which must explain its predictions. */
    byte[] served(String name) throws IOException {
      SimNode<ClassifierPipeline> node = node(name);
      await(node.service().released);
      List<Row> rows = table.heldOut().subList(0, 20);
      List<Integer> answers =
          rows.stream()
              .map(row ->
                  await(
                      node.service()
                          .models
                          .predict(
                              ClassifierPipeline.MODEL,
                              "ada",
                              table.unscaled(row.text()),
                              Deadline.none())))
              .toList();
      byte[] bytes =
          node.disk()
              .visible(
                  node.disk().paths().stream()
                      .filter(path -> path.endsWith("/model.safetensors"))
                      .findFirst()
                      .orElseThrow());
      float[] parameters =
          Weights.read(new ByteArrayInputStream(bytes))
              .parameters(ClassifierPipeline.layoutOf(network));
      assertThat(answers)
          .isEqualTo(rows.stream().map(row -> network.guess(parameters, row.features())).toList());
      return bytes;
    }
  }
}
