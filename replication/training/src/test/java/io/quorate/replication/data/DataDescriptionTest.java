package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The master compares workers by the description of their data. */
class DataDescriptionTest {
  private static final FileBatchOptions OPTIONS = FileBatchOptions.of(8, 4, 42);

  private final Simulation sim = Simulation.seeded(1);
  private final Environment environment = sim.node(NodeId.of("a"), env -> env).service();

  private String describe(DataFolder folder, FileBatchOptions options) {
    return sim.await(
            FileBatches.open(environment, folder, ExampleFormat.lines(line -> line), options),
            Duration.ofSeconds(10))
        .description();
  }

  private static MemoryFolder files() {
    return new MemoryFolder().with("a", "1\n2\n").with("b", "3\n");
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void equal_data_has_equal_descriptions() {
    String description = describe(files(), OPTIONS);

    assertThat(description).startsWith("files=2 examples=3 ");
    assertThat(describe(files(), OPTIONS.withMaxWindows(99))).isEqualTo(description);
  }

  @Test
  void an_index_from_another_node_describes_all_but_the_contents() {
    ExampleFormat<String> lines = ExampleFormat.lines(line -> line);
    ExampleIndex counted =
        sim.await(FileBatches.count(environment, files(), lines, OPTIONS), Duration.ofSeconds(10));
    ExampleIndex received = ExampleIndex.decode(counted.encode());

    assertThat(counted.description()).startsWith(received.description() + " contents=");
    assertThat(counted.and(received).description()).isEqualTo(counted.description());
  }

  @Test
  void everything_that_decides_the_examples_of_a_shard_changes_the_description() {
    assertThat(describe(files(), OPTIONS))
        .isNotEqualTo(describe(files().with("c", "4\n"), OPTIONS))
        .isNotEqualTo(describe(files().with("b", "33\n"), OPTIONS))
        .isNotEqualTo(describe(files().with("b", "4\n"), OPTIONS))
        .isNotEqualTo(describe(files(), FileBatchOptions.of(9, 4, 42)))
        .isNotEqualTo(describe(files(), FileBatchOptions.of(8, 4, 43)))
        .isNotEqualTo(describe(files(), OPTIONS.withWindow(2)))
        .isNotEqualTo(describe(files(), OPTIONS.withWholeFiles()));
  }
}
