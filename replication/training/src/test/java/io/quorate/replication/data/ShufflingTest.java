package io.quorate.replication.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Sorted and partitioned tables train as well as shuffled ones. */
class ShufflingTest {
  private static final ExampleFormat<Integer> NUMBERS =
      ExampleFormat.lines(line -> Integer.valueOf(line.substring(line.indexOf(',') + 1)));
  private static final int ROWS = 128_000;

  private final Simulation sim = Simulation.seeded(1);
  private final Environment environment = sim.node(NodeId.of("a"), env -> env).service();

  @AfterEach
  void close() {
    sim.close();
  }

  private FileBatches<Integer> open(List<Integer> rows, int files, FileBatchOptions options) {
    return open(rows, 1, files, options);
  }

  /** Writes each row after its label, which is its remainder. */
  private FileBatches<Integer> open(
      List<Integer> rows, int labels, int files, FileBatchOptions options) {
    MemoryFolder folder = new MemoryFolder();
    for (int file = 0; file < files; file++) {
      String text =
          rows.subList(file * rows.size() / files, (file + 1) * rows.size() / files).stream()
              .map(row -> row % labels + "," + row + "\n")
              .collect(Collectors.joining());
      if (file % 3 == 2) {
        folder.withGzip(file + "/rows.gz", text);
      } else {
        folder.with(file + "/rows.txt", text);
      }
    }
    return sim.await(
        FileBatches.open(environment, folder, NUMBERS, options), Duration.ofSeconds(10));
  }

  private static List<Integer> step(FileBatches<Integer> batches, long step, int shards) {
    return IntStream.range(0, shards)
        .boxed()
        .flatMap(shard -> batches.batch(0, step, shard, shards).stream())
        .toList();
  }

  @Test
  void each_example_comes_once_and_in_the_same_step_for_any_reader() {
    SplittableRandom random = new SplittableRandom(1);
    for (int round = 0; round < 30; round++) {
      List<Integer> rows = IntStream.range(0, random.nextInt(1, 3_000)).boxed().toList();
      int files = random.nextInt(1, 9);
      int shards = random.nextInt(1, 6);
      FileBatchOptions split =
          FileBatchOptions.of(random.nextInt(1, 50), shards, round)
              .withWindow(random.nextInt(1, 300))
              .withInterleave(random.nextInt(40));
      FileBatchOptions options = round % 3 == 0 ? split.withWholeFiles() : split;
      FileBatches<Integer> batches = open(rows, files, options);
      List<List<Integer>> steps =
          LongStream.range(0, batches.stepsPerEpoch())
              .mapToObj(step -> step(batches, step, shards))
              .toList();

      assertThat(steps.stream().flatMap(List::stream).sorted().toList())
          .as("%s", options)
          .isEqualTo(rows);
      int any = random.nextInt(steps.size());
      assertThat(step(open(rows, files, options.withMaxBytes(500)), any, shards))
          .isEqualTo(steps.get(any));
    }
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void a_step_beyond_the_epoch_is_refused() {
    FileBatches<Integer> batches = open(List.of(1, 2, 3, 4), 1, FileBatchOptions.of(2, 1, 1));

    assertThatIllegalArgumentException()
        .isThrownBy(() -> batches.batch(0, 2, 0, 1))
        .withMessage("step must be from 0 to 1 within an epoch, was 2");
  }

  /** The order decides the bits of a resumed job. The first value is that of release 0f55ed9e. */
  @ParameterizedTest
  @CsvSource({"0, 702921712", "128, -1872143430"})
  void the_order_of_the_examples_never_changes(int interleave, int hash) {
    FileBatches<Integer> batches =
        open(
            IntStream.range(0, 5_000).boxed().toList(),
            2,
            FileBatchOptions.of(10, 3, 7).withWindow(200).withInterleave(interleave));

    assertThat(
            LongStream.range(0, batches.stepsPerEpoch())
                .mapToObj(step -> step(batches, step, 3))
                .toList()
                .hashCode())
        .isEqualTo(hash);
  }

  @Tag("slow")
  @ParameterizedTest(name = "{0}: {1} labels, {2} files, {4} shards")
  @CsvSource({
    "partitioned, 10, 10, 1, 4, 128",
    "partitioned, 26, 26, 1, 4, 128",
    "partitioned, 100, 100, 1, 4, 128",
    "sorted, 60, 1, 1, 4, 128",
    "sorted, 100, 1, 1, 4, 128",
    "sorted, 200, 1, 1, 4, 800",
    "sorted, 10, 1, 1, 1, 128",
    "each file sorted, 10, 128, 128, 4, 128"
  })
  void an_ordered_table_trains_to_within_two_points_of_a_shuffled_one(
      String layout, int labels, int files, int sortedRuns, int shards, int interleave) {
    int run = ROWS / sortedRuns;
    List<Integer> ordered =
        IntStream.range(0, ROWS).mapToObj(i -> i * labels + i % run * labels / run).toList();
    List<Integer> shuffled = new ArrayList<>(ordered);
    Collections.shuffle(shuffled, new Random(1));
    FileBatchOptions options =
        FileBatchOptions.of(128 / shards, shards, 1).withInterleave(interleave);

    double best = accuracy(open(shuffled, labels, files, options), options, labels);
    double interleaved = accuracy(open(ordered, labels, files, options), options, labels);
    double control =
        accuracy(
            open(
                ordered,
                labels,
                files,
                options.withInterleave(0).withWindow(Math.min(4_096, run / 10))),
            options,
            labels);

    System.out.printf(
        "%s, %d labels: shuffled %.1f, interleaved %.1f, in sequence %.1f%n",
        layout, labels, best, interleaved, control);
    assertThat(interleaved).isGreaterThan(best - 2);
    assertThat(control).as("read in sequence").isLessThan(best - 2);
  }

  /** Trains for one epoch, and returns the accuracy on other rows, in percent. */
  private static double accuracy(
      FileBatches<Integer> batches, FileBatchOptions options, int labels) {
    Softmax model = new Softmax(labels);
    for (long step = 0; step < batches.stepsPerEpoch(); step++) {
      model.learn(step(batches, step, options.shards()));
      assertThat(batches.examplesInMemory())
          .isLessThanOrEqualTo(options.maxWindows() * options.window());
    }
    return IntStream.range(0, 10_000).filter(i -> model.isRight(ROWS * labels + i)).count() / 100.0;
  }

  /**
   * A linear model. A row's label is its remainder, and its features are the label's noisy bits.
   */
  private static final class Softmax {
    private static final int BITS = 8;
    private final double[][] weights;

    Softmax(int labels) {
      weights = new double[labels][BITS + 1];
    }

    private double[] features(int row) {
      SplittableRandom noise = new SplittableRandom(row);
      double[] features = new double[BITS + 1];
      Arrays.setAll(
          features,
          bit ->
              bit == BITS
                  ? 3
                  : 3.5 * ((row % weights.length >> bit & 1) - 0.5) + noise.nextGaussian());
      return features;
    }

    private double[] odds(double[] features) {
      double[] odds = new double[weights.length];
      for (int label = 0; label < odds.length; label++) {
        double score = 0;
        for (int i = 0; i <= BITS; i++) {
          score += weights[label][i] * features[i];
        }
        odds[label] = Math.exp(score);
      }
      return odds;
    }

    void learn(List<Integer> rows) {
      List<double[]> inputs = rows.stream().map(this::features).toList();
      List<double[]> outputs = inputs.stream().map(this::odds).toList();
      for (int r = 0; r < rows.size(); r++) {
        double sum = Arrays.stream(outputs.get(r)).sum();
        double[] input = inputs.get(r);
        for (int label = 0; label < weights.length; label++) {
          double error =
              outputs.get(r)[label] / sum - (label == rows.get(r) % weights.length ? 1 : 0);
          double change = 0.1 * error / rows.size();
          for (int i = 0; i <= BITS; i++) {
            weights[label][i] -= change * input[i];
          }
        }
      }
    }

    boolean isRight(int row) {
      double[] odds = odds(features(row));
      return odds[row % weights.length] == Arrays.stream(odds).max().orElseThrow();
    }
  }
}
