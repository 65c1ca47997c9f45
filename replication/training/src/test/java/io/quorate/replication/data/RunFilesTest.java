package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Batches keep the files of their run, and parse each row once. */
class RunFilesTest {
  private static final FileBatchOptions OPTIONS = FileBatchOptions.of(10, 1, 1);

  private final Simulation sim = Simulation.seeded(1);
  private final Environment environment = sim.node(NodeId.of("a"), env -> env).service();

  @AfterEach
  void close() {
    sim.close();
  }

  private <E> FileBatches<E> open(
      DataFolder folder, ExampleFormat<E> format, FileBatchOptions options) {
    return sim.await(
        FileBatches.open(environment, folder, format, options), Duration.ofSeconds(10));
  }

  private FileBatches<String> lines(DataFolder folder) {
    return open(folder, ExampleFormat.lines(line -> line), OPTIONS);
  }

  @Test
  void a_listing_selects_its_files_whether_the_folder_was_opened_earlier_or_later()
      throws IOException {
    MemoryFolder folder = new MemoryFolder().with("a", "1\n");
    FileBatches<String> earlier = lines(folder);
    FileBatches<String> run = lines(folder.with("b", "2\n"));
    FileBatches<String> later = lines(folder.with("c", "3\n"));
    Map<String, String> settings = new TreeMap<>(run.listing());
    settings.put("pinned.interleave", "128");

    assertThat(run.listing()).isEqualTo(Map.of("pinned.files", "AQL1kvfynA+Fu8DUkg8="));
    assertThat(earlier.pinnedTo(settings).description()).isEqualTo(run.description());
    assertThat(later.pinnedTo(settings).batch(0, 0, 0, 1)).containsExactlyInAnyOrder("1", "2");
  }

  @Test
  void a_touched_file_is_read_and_a_replaced_one_of_equal_length_is_refused(@TempDir Path folder)
      throws IOException {
    Path file = Files.writeString(folder.resolve("rows"), "1\n2\n");
    try (FileBatches<String> batches = lines(DataFolder.of(folder))) {
      Files.setLastModifiedTime(file, FileTime.fromMillis(1_000));
      assertThat(batches.batch(0, 0, 0, 1)).containsExactlyInAnyOrder("1", "2");

      Files.setLastModifiedTime(Files.writeString(file, "3\n4\n"), FileTime.fromMillis(2_000));
      assertThatThrownBy(() -> batches.batch(5, 0, 0, 1)).hasMessageContaining("other content");
    }
  }

  @Test
  void one_worker_with_all_shards_parses_each_row_once() {
    AtomicInteger parsed = new AtomicInteger();
    try (FileBatches<Integer> batches =
        open(
            new MemoryFolder()
                .with("a", "1\n".repeat(1_000))
                .with("b", "1\n".repeat(1_000))
                .with("c", "1\n".repeat(1_000)),
            ExampleFormat.lines(line -> parsed.incrementAndGet()),
            FileBatchOptions.of(10, 3, 1).withWindow(100).withInterleave(0))) {
      parsed.set(0);
      for (int step = 0; step < batches.stepsPerEpoch(); step++) {
        for (int shard = 0; shard < 3; shard++) {
          batches.batch(0, step, shard, 3);
          sim.run(Duration.ofMillis(10));
        }
      }
      // Each shard has also read the first window of the next epoch.
      assertThat(parsed).hasValue(3_000 + 3 * 100);
    }
  }

  @Test
  void a_blank_after_a_comma_is_no_part_of_a_label() {
    MemoryFolder folder =
        new MemoryFolder().with("a", "id, label\n1, yes\n2,yes\n3, \"no, never\"\n4,\" x\"\n");

    assertThat(
            open(folder, ExampleFormat.csvByName(row -> row.text("label")), OPTIONS)
                .batch(0, 0, 0, 1))
        .containsExactlyInAnyOrder("yes", "yes", "no, never", " x");
  }
}
