package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import io.quorate.models.core.VersionRollout;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Split;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.ToIntBiFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Simulates whole releases with default options and counts the rollbacks.
 *
 * <p>A version that should stay may be rolled back in at most 1 % of the runs, and a harmful one
 * must be in at least 95 %.
 */
@Tag("campaign")
class ReleaseTableTest {
  /** A rarely called model does not finish its probation within this time. */
  private static final int LONGEST_SECONDS = 2_400;

  /** A small run follows only the beginning of an equal version's probation. */
  private static final int EQUAL_PROBATION_SECONDS = Scale.of(90, LONGEST_SECONDS);

  /** Failed calls record their stack, which is much shorter on these threads than under JUnit. */
  @AutoClose("shutdownNow")
  private final ExecutorService threads = Executors.newFixedThreadPool(2);

  /** One candidate, named "two", against the main version. */
  private record Row(
      String title,
      boolean isHarmful,
      double callsPerSecond,
      int remoteReplicas,
      Consumer<Replicas> setUp) {
    /** A row in which three members serve. */
    Row(String title, boolean isHarmful, double callsPerSecond, Consumer<Replicas> setUp) {
      this(title, isHarmful, callsPerSecond, 0, setUp);
    }

    @Override
    public String toString() {
      return title;
    }
  }

  static Stream<Row> rows() {
    return Stream.of(
        new Row("equal, 0.1 % failures", false, 100, all -> failing(all, 0.1, 0.1)),
        new Row("equal, 2 % failures", false, 100, all -> failing(all, 2, 2)),
        new Row(
            "equal, each fails on another 2 % of the inputs",
            false,
            20,
            all ->
                all.onCall =
                    (node, word, input) -> failIf(input % 50 == (word.equals("two") ? 1 : 0))),
        new Row(
            "equal, one replica fails 30 %",
            false,
            100,
            all ->
                all.onCall =
                    (node, word, input) -> failIf(node.equals("b") && all.random.nextInt(10) < 3)),
        new Row(
            "equal, one replica pauses for 0.7 s every 5 s",
            false,
            100,
            all -> {
              taking(all, (word, input) -> 5);
              all.sim.every(
                  Duration.ofSeconds(5), () -> all.node("b").pause(Duration.ofMillis(700)));
            }),
        new Row("equal, 2 % failures, one call a second", false, 1, all -> failing(all, 2, 2)),
        new Row("equal, one user's inputs fail on both", false, 100, ReleaseTableTest::oddUser),
        new Row(
            "equal, 4 % of the calls take 300 ms",
            false, 20, all -> taking(all, (word, input) -> all.random.nextInt(25) == 0 ? 300 : 5)),
        new Row(
            "equal, the traffic rises to 1.5 times the capacity",
            false,
            15,
            2,
            all -> {
              taking(all, (word, input) -> 50);
              whenReleased(all, () -> all.traffic(45));
            }),
        new Row(
            "1.5 times as slow, at 40 % of its capacity",
            false, 25, 2, all -> taking(all, (word, input) -> word.equals("two") ? 30 : 20)),
        new Row(
            "equal, the first three batches are six times as slow",
            false,
            40,
            40,
            all ->
                all.onBatch =
                    (word, earlier) -> all.sim.takeTime(Duration.ofMillis(earlier < 3 ? 30 : 5))),
        new Row(
            "equal, a random replica is killed every 15 min on average",
            false,
            20,
            8,
            ReleaseTableTest::killLater),
        new Row(
            "equal, a machine with two replicas is lost",
            false,
            20,
            8,
            all -> whenReleased(all, () -> all.pods().subList(0, 2).forEach(all::kill))),
        new Row(
            "equal, no replica reaches the members for 30 s",
            false,
            20,
            6,
            all ->
                whenReleased(
                    all,
                    () -> {
                      all.cutOff(all.pods());
                      all.sim.at(Duration.ofSeconds(30), all.sim.network()::heal);
                    })),
        new Row(
            "equal, a candidate of another model crashes its pilots",
            false,
            20,
            6,
            all -> {
              all.release("tagger", "one");
              all.await(all.first().publish("tagger", "deadly", Replicas.content("deadly", 100)));
              all.traffic("tagger", 5);
              whenReleased(all, () -> all.first().release("tagger", "deadly"));
            }),
        new Row("5 % failures against none", true, 100, all -> failing(all, 5, 0)),
        new Row("5 % failures against 1 %", true, 100, all -> failing(all, 5, 1)),
        new Row("5 % failures against 2 %", true, 100, all -> failing(all, 5, 2)),
        new Row("1 % failures against none", true, 100, all -> failing(all, 1, 0)),
        new Row("0.3 % failures against none", true, 100, all -> failing(all, 0.3, 0)),
        new Row("all calls fail, one call in 20 s", true, 0.05, all -> failing(all, 100, 0)),
        new Row(
            "30 ms against 10",
            true,
            50,
            all -> taking(all, (word, input) -> word.equals("two") ? 30 : 10)),
        new Row(
            "12 ms against 4",
            true,
            50,
            all -> taking(all, (word, input) -> word.equals("two") ? 12 : 4)),
        new Row(
            "4 % of the inputs take 300 ms against 5",
            true,
            20,
            all -> taking(all, (word, input) -> word.equals("two") && input < 40 ? 300 : 5)),
        new Row(
            "1.7 times as slow, beyond its capacity; callers wait a minute",
            true,
            72,
            2,
            all -> saturating(all, Duration.ofMinutes(1))),
        new Row(
            "the same; callers wait 200 ms",
            true,
            72,
            2,
            all -> saturating(all, Duration.ofMillis(200))),
        new Row("one call in 5,000 ends the process", true, 100, ReleaseTableTest::crashingRarely),
        new Row(
            "one call in 5,000 ends the process", true, 100, 8, ReleaseTableTest::crashingRarely));
  }

  private static void crashingRarely(Replicas all) {
    all.onCall =
        (node, word, input) -> {
          if (word.equals("two") && all.random.nextInt(5_000) == 0) {
            all.die(node);
          }
        };
  }

  private static void saturating(Replicas all, Duration deadline) {
    all.deadline = deadline;
    taking(all, (word, input) -> word.equals("two") ? 34 : 20);
  }

  private static void killLater(Replicas all) {
    all.sim.at(
        Duration.ofMillis(1 + (long) (all.random.nextExponential() * 900_000)),
        () -> {
          all.kill(all.pods().get(all.random.nextInt(all.pods().size())));
          killLater(all);
        });
  }

  /** Runs {@code action} a few seconds after the candidate has got all users. */
  private static void whenReleased(Replicas all, Runnable action) {
    all.sim.at(
        Duration.ofSeconds(10),
        () -> {
          if (all.first().models().get(0).main().equals(Optional.of("two"))) {
            action.run();
          } else {
            whenReleased(all, action);
          }
        });
  }

  private static void failing(Replicas all, double percent, double mainPercent) {
    all.onCall =
        (node, word, input) ->
            failIf(all.random.nextDouble(100) < (word.equals("two") ? percent : mainPercent));
  }

  private static void failIf(boolean fails) {
    if (fails) {
      throw new IllegalStateException("the model fails");
    }
  }

  private static void taking(Replicas all, ToIntBiFunction<String, Integer> millis) {
    all.onCall =
        (node, word, input) -> all.sim.takeTime(Duration.ofMillis(millis.applyAsInt(word, input)));
  }

  /** The user is among the first to get the candidate. */
  private static void oddUser(Replicas all) {
    Split split = Split.all("one").withSalt(MODEL + "/two").with("two", 5);
    String user =
        IntStream.range(0, 1_000)
            .mapToObj(i -> "user " + i)
            .filter(name -> split.versionOf(name).equals("two"))
            .findFirst()
            .orElseThrow();
    all.onCall = (node, word, input) -> failIf(input < 0);
    all.sim.every(
        Duration.ofSeconds(1), () -> all.on("b").predict(MODEL, user, -1, Deadline.none()));
  }

  @ParameterizedTest
  @MethodSource("rows")
  void equal_versions_stay_and_harmful_ones_are_rolled_back(Row row) {
    long[] seeds = Scale.seeds(1, 100).toArray();
    List<CompletableFuture<OptionalInt>> runs =
        LongStream.of(seeds).mapToObj(seed -> start(row, seed)).toList();
    int[] seconds =
        runs.stream()
            .map(CompletableFuture::join)
            .flatMapToInt(OptionalInt::stream)
            .sorted()
            .toArray();
    System.out.printf(
        "| %s | %s | %s | %d of %d | %s |%n",
        row,
        row.remoteReplicas == 0 ? "3 members" : row.remoteReplicas + " remote",
        VersionRollout.text(row.callsPerSecond),
        seconds.length,
        seeds.length,
        seconds.length == 0 ? "" : seconds[seconds.length / 2] + " s");
    assertThat(100.0 * seconds.length / seeds.length)
        .isBetween(row.isHarmful ? 95.0 : 0, row.isHarmful ? 100.0 : 1);
  }

  private CompletableFuture<OptionalInt> start(Row row, long seed) {
    return CompletableFuture.supplyAsync(
        () -> Scale.get(seed, each -> secondsUntilRollback(row, each)), threads);
  }

  private static OptionalInt secondsUntilRollback(Row row, long seed) {
    try (Replicas all =
        row.remoteReplicas == 0
            ? Replicas.of(seed, "a", "b", "c")
            : Replicas.fleet(seed, row.remoteReplicas).withoutCallsToMembers()) {
      all.release("one");
      row.setUp.accept(all);
      all.traffic(row.callsPerSecond);
      all.publish("two");
      all.await(
          all.first()
              .begin(
                  new ReleaseGateRunner.Request(
                      MODEL, "two", ReleaseOptions.defaults(), false, false)));
      String main = "";
      int probationSeconds = 0;
      for (int second = 1; second <= LONGEST_SECONDS; second++) {
        all.run(1);
        String observer = row.remoteReplicas == 0 ? "a" : all.pods().get(0);
        if (all.isReady(observer) && all.status(observer).candidate().isEmpty()) {
          main = all.status(observer).main().orElseThrow();
          if (main.equals("one")) {
            return OptionalInt.of(second);
          } else if (all.status(observer).loaded().equals(List.of("two"))
              || (!row.isHarmful && ++probationSeconds > EQUAL_PROBATION_SECONDS)) {
            break;
          }
        }
      }
      assertThat(main).as("the release has ended, seed %d", seed).isEqualTo("two");
      return OptionalInt.empty();
    }
  }
}
