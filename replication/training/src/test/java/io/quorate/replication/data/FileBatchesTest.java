package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileBatchesTest {
  private static final ExampleFormat<Integer> NUMBERS = ExampleFormat.lines(Integer::parseInt);

  private final Simulation sim = Simulation.seeded(1);
  private final Environment environment = sim.node(NodeId.of("a"), env -> env).service();

  @AfterEach
  void close() {
    sim.close();
  }

  private <T> T await(CompletableFuture<T> future) {
    return sim.await(future, Duration.ofSeconds(10));
  }

  private <E> FileBatches<E> open(
      DataFolder folder, ExampleFormat<E> format, FileBatchOptions options) {
    return await(FileBatches.open(environment, folder, format, options));
  }

  private static String lines(int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> i + "\n").collect(Collectors.joining());
  }

  /** 1,000 numbers in ascending order, in files of different lengths, compressed or not. */
  private static MemoryFolder thousand() {
    return new MemoryFolder()
        .with("a", lines(0, 3))
        .with("b", "")
        .withGzip("c.gz", lines(3, 700))
        .with("d", lines(700, 701).strip())
        .withGzip("e.gz", "")
        .with("f", "\n\n" + lines(701, 1_000) + "\n");
  }

  private static List<List<Integer>> epoch(FileBatches<Integer> batches, long epoch, int shards) {
    List<List<Integer>> all = new ArrayList<>();
    for (long step = 0; step < batches.stepsPerEpoch(); step++) {
      for (int shard = 0; shard < shards; shard++) {
        all.add(batches.batch(epoch, step, shard, shards));
      }
    }
    return all;
  }

  @Tag("slow")
  @Test
  void each_example_comes_once_in_each_epoch_however_uneven_the_files_are() {
    for (int shards : new int[] {1, 2, 7, 64}) {
      for (int batchSize : new int[] {1, 8, 100, 5_000}) {
        for (int window : new int[] {1, 30, 4_096}) {
          FileBatchOptions options =
              FileBatchOptions.of(batchSize, shards, 42).withWindow(window).withMaxWindows(3);
          FileBatches<Integer> batches = open(thousand(), NUMBERS, options);

          for (long epoch = 0; epoch < 2; epoch++) {
            List<List<Integer>> all = epoch(batches, epoch, shards);

            assertThat(all.stream().flatMap(List::stream).sorted())
                .as("%s, epoch %d", options, epoch)
                .containsExactlyElementsOf(IntStream.range(0, 1_000).boxed().toList());
            assertThat(all).allMatch(batch -> batch.size() <= batchSize);
            assertThat(all.size() / shards)
                .isEqualTo((1_000 + shards * batchSize - 1) / (shards * batchSize));
          }
        }
      }
    }
  }

  @Test
  void p21_p22_p23_whoever_takes_a_step_reads_its_very_examples() {
    FileBatchOptions options = FileBatchOptions.of(8, 4, 42).withWindow(50).withMaxWindows(2);
    FileBatches<Integer> all = open(thousand(), NUMBERS, options);
    List<List<Integer>> expected = epoch(all, 1, 4);
    FileBatches<Integer> other =
        FileBatches.open(
            environment, thousand(), NUMBERS, options, ExampleIndex.decode(all.index().encode()));

    for (int i = expected.size() - 1; i >= 0; i -= 3) {
      assertThat(other.batch(1, i / 4, i % 4, 4)).isEqualTo(expected.get(i));
    }
  }

  @Test
  void p24_each_epoch_and_each_seed_has_an_order_of_its_own_that_mixes_sorted_files() {
    List<List<List<Integer>>> orders = new ArrayList<>();
    for (long seed = 0; seed < 2; seed++) {
      FileBatches<Integer> batches = open(thousand(), NUMBERS, FileBatchOptions.of(10, 4, seed));
      orders.add(epoch(batches, 0, 4));
      orders.add(epoch(batches, 1, 4));
    }

    assertThat(orders.stream().distinct().count()).isEqualTo(4);
    List<Integer> firstStep = orders.get(0).subList(0, 4).stream().flatMap(List::stream).toList();
    assertThat(firstStep).anyMatch(i -> i < 250).anyMatch(i -> i > 750);
  }

  @Test
  void p27_a_broken_line_is_named_by_file_and_line_or_left_out() {
    MemoryFolder folder =
        new MemoryFolder().withGzip("clicks-17.gz", "1\n\n2\nthree\n4\n").with("x", "5\nsix\n7");
    FileBatchOptions options = FileBatchOptions.of(8, 1, 42);

    assertThatThrownBy(() -> open(folder, NUMBERS, options))
        .hasRootCauseInstanceOf(IOException.class)
        .hasStackTraceContaining("clicks-17.gz line 4: For input string: \"three\"");
    assertThatThrownBy(() -> open(folder, NUMBERS, options.withMaxBroken(1)))
        .hasStackTraceContaining("clicks-17.gz line 4")
        .hasStackTraceContaining("x line 2")
        .hasStackTraceContaining("more than 1 lines are not examples");
    FileBatches<Integer> batches = open(folder, NUMBERS, options.withMaxBroken(2));
    assertThat(batches.index().broken()).isEqualTo(2);
    assertThat(batches.batch(0, 0, 0, 1)).containsExactlyInAnyOrder(1, 2, 4, 5, 7);
  }

  @Test
  void damaged_missing_and_changed_files_are_named() {
    MemoryFolder folder = thousand();
    FileBatchOptions options = FileBatchOptions.of(1_000, 1, 42);
    FileBatches<Integer> batches = open(folder, NUMBERS, options);
    folder.with("a", "0\n1\n2\n3\n");

    assertThatThrownBy(() -> batches.batch(0, 0, 0, 1))
        .isInstanceOf(UncheckedIOException.class)
        .hasMessage("a has changed since it was counted: it had 6 bytes, now 8");

    folder.files.put("c.gz", Arrays.copyOf(folder.files.get("c.gz"), 900));
    assertThatThrownBy(() -> open(folder, NUMBERS, options))
        .hasStackTraceContaining("c.gz from line ")
        .hasStackTraceContaining("damaged gzip");
    assertThatThrownBy(() -> open(new MemoryFolder(), NUMBERS, options))
        .hasStackTraceContaining("no files of examples");
    assertThatThrownBy(() -> open(new MemoryFolder().with("a", "\n"), NUMBERS, options))
        .hasStackTraceContaining("no examples in 1 files");
  }

  @Test
  void memory_and_open_files_stay_within_their_bounds_and_no_file_is_read_twice() {
    MemoryFolder folder = thousand();
    FileBatches<Integer> batches =
        open(folder, NUMBERS, FileBatchOptions.of(5, 4, 42).withWindow(20).withMaxWindows(8));
    folder.opened = 0;
    folder.mostOpen = 0;

    for (long step = 0; step < batches.stepsPerEpoch(); step++) {
      for (int shard = 0; shard < 4; shard++) {
        batches.batch(0, step, shard, 4);
        assertThat(batches.examplesInMemory()).isLessThanOrEqualTo(160);
      }
    }

    // Four files have examples, three parts begin within a file, and the start of each is read
    // first.
    assertThat(folder.opened).isLessThanOrEqualTo(2 * (4 + 3));
    assertThat(folder.mostOpen).isLessThanOrEqualTo(5);
    batches.close();
    assertThat(folder.open).isZero();
  }

  @Test
  void the_next_window_is_read_ahead_also_that_of_the_next_epoch() {
    MemoryFolder folder = new MemoryFolder().with("a", lines(0, 100_000));
    FileBatches<Integer> batches =
        open(
            folder,
            NUMBERS,
            FileBatchOptions.of(10_000, 1, 42).withWindow(50_000).withInterleave(0));

    for (long step = 0; step < 12; step++) {
      int opened = folder.opened;
      batches.batch(step / 10, step % 10, 0, 1);
      assertThat(folder.opened).as("step %d", step).isEqualTo(step == 0 ? opened + 1 : opened);
      sim.run(Duration.ofMillis(10));
    }
  }

  @Test
  void csv_as_people_save_it_is_read_and_read_from_the_middle() {
    StringBuilder text = new StringBuilder("\ufeffname;value\r\n");
    for (int i = 0; i < 40_000; i++) {
      text.append("\"a \"\"quoted\"\"; name\nof two lines\";").append(i).append(",5\r\n");
    }
    ExampleFormat<Double> format =
        ExampleFormat.csv(
            ';',
            true,
            cells -> {
              assertThat(cells.get(0)).isEqualTo("a \"quoted\"; name\nof two lines");
              return Double.parseDouble(cells.get(1).replace(',', '.'));
            });
    FileBatches<Double> batches =
        open(
            new MemoryFolder().with("a.csv", text.toString()),
            format,
            FileBatchOptions.of(5_000, 8, 42));

    assertThat(batches.index().files().get(0).marks()).hasSizeGreaterThan(1);
    List<Double> all = new ArrayList<>();
    for (int shard = 0; shard < 8; shard++) {
      all.addAll(batches.batch(0, 0, shard, 8));
    }
    assertThat(all.stream().sorted())
        .containsExactlyElementsOf(IntStream.range(0, 40_000).mapToObj(i -> i + 0.5).toList());
  }

  @Test
  void files_of_any_name_below_a_directory_are_read_where_they_are(@TempDir Path directory)
      throws Exception {
    Files.createDirectories(directory.resolve("day=1 (copy)"));
    Files.createDirectories(directory.resolve("_temporary"));
    Files.writeString(directory.resolve("day=1 (copy)/clicks für A.txt"), "1\n2\n");
    Files.writeString(directory.resolve("more.txt"), "3\n");
    Files.writeString(directory.resolve("_SUCCESS"), "");
    Files.writeString(directory.resolve(".hidden"), "x\n");
    Files.writeString(directory.resolve("_temporary/part"), "x\n");
    FileBatchOptions options = FileBatchOptions.of(10, 1, 42);

    assertThat(open(DataFolder.of(directory), NUMBERS, options).batch(0, 0, 0, 1))
        .containsExactlyInAnyOrder(1, 2, 3);
    Path one = directory.resolve("more.txt");
    assertThat(open(DataFolder.of(one), NUMBERS, options).batch(0, 0, 0, 1)).containsExactly(3);
    assertThatThrownBy(() -> open(DataFolder.of(directory.resolve("no")), NUMBERS, options))
        .hasStackTraceContaining(directory.resolve("no").toString());
  }

  @Test
  void whole_files_belong_to_one_shard_and_a_short_one_holds_nobody_up() {
    FileBatchOptions options = FileBatchOptions.of(10, 3, 42).withWholeFiles();
    FileBatches<Integer> batches = open(thousand(), NUMBERS, options);

    for (long epoch = 0; epoch < 2; epoch++) {
      List<List<Integer>> all = epoch(batches, epoch, 3);

      assertThat(batches.stepsPerEpoch()).isEqualTo(70);
      assertThat(all.stream().flatMap(List::stream).sorted())
          .containsExactlyElementsOf(IntStream.range(0, 1_000).boxed().toList());
      for (int i = 0; i < all.size(); i++) {
        int shard = i % 3;
        assertThat(all.get(i)).allMatch(n -> (n < 3 || n == 700 ? 2 : n < 700 ? 0 : 1) == shard);
      }
    }
  }

  @Test
  void examples_are_sorted_into_files_by_their_key() {
    MemoryFolder folder =
        new MemoryFolder()
            .with("a", "user,item\n1,a\n2,b\n\n\"3\",\"c\nd\"\n1,e")
            .withGzip("b", "user,item\n3,f\n1,g\n");
    ExampleFormat<List<String>> format = ExampleFormat.csv(',', true, cells -> cells);

    await(KeyedFiles.write(environment, folder, format, cells -> cells.get(0), "sorted", 4));

    DataFolder sorted = DataFolder.in(environment.storage(), "sorted");
    FileBatches<List<String>> batches =
        open(sorted, format, FileBatchOptions.of(9, 4, 42).withWholeFiles());
    List<List<String>> all = new ArrayList<>();
    for (int shard = 0; shard < 4; shard++) {
      List<List<String>> own = batches.batch(0, 0, shard, 4);
      assertThat(own).allMatch(cells -> all.stream().noneMatch(c -> c.get(0).equals(cells.get(0))));
      all.addAll(own);
    }
    assertThat(all)
        .containsExactlyInAnyOrder(
            List.of("1", "a"),
            List.of("1", "e"),
            List.of("1", "g"),
            List.of("2", "b"),
            List.of("3", "c\nd"),
            List.of("3", "f"));
  }

  @Tag("slow")
  @Test
  void many_threads_that_push_out_each_others_windows_wait_for_nobody_for_ever(
      @TempDir Path directory) throws Exception {
    Files.writeString(directory.resolve("a"), lines(0, 2_000));
    Files.writeString(directory.resolve("b"), lines(2_000, 3_000));
    FileBatchOptions options = FileBatchOptions.of(5, 8, 42).withWindow(20).withMaxWindows(2);
    FileBatches<Integer> batches = open(DataFolder.of(directory), NUMBERS, options);
    List<List<Integer>> expected = epoch(batches, 0, 8);
    ExecutorService threads = Executors.newFixedThreadPool(8);

    List<Future<?>> all = new ArrayList<>();
    for (int thread = 0; thread < 8; thread++) {
      SplittableRandom random = new SplittableRandom(thread);
      all.add(
          threads.submit(() -> {
            for (int i = 0; i < 400; i++) {
              int at = random.nextInt(expected.size());
              assertThat(batches.batch(0, at / 8, at % 8, 8)).isEqualTo(expected.get(at));
            }
          }));
    }

    for (Future<?> one : all) {
      one.get();
    }
    threads.shutdown();
  }

  @Test
  void an_index_keeps_its_form_and_few_marks() {
    SparseSeekIndex marks = new SparseSeekIndex(1_024);
    for (int i = 0; i < 100_000; i++) {
      marks.add(i, new FilePosition(i * 100_000L, i + 1));
    }
    assertThat(marks.all()).hasSizeBetween(32, 64);
    assertThat(marks.all().get(0)).isEqualTo(new ExampleIndex.Mark(0, FilePosition.BEGIN));

    ExampleIndex index =
        new ExampleIndex(
            List.of(
                new ExampleIndex.File(
                    "a",
                    300,
                    2,
                    List.of(new ExampleIndex.Mark(0, new FilePosition(5, 2))),
                    SortedValues.NONE)),
            1,
            Map.of());
    assertThat(index.encode()).asHexString().isEqualTo("0101010161AC02020100050205340179");
    assertThat(ExampleIndex.decode(index.encode()).files()).isEqualTo(index.files());
    assertThat(index.and(index).examples()).isEqualTo(2);
  }
}
