package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.admin.Report;
import io.quorate.resilience.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ToDoubleFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class OutcomesTest {
  private final List<String> receipts = new ArrayList<>();
  private int counted;
  private boolean isPaused;

  private static String any(Replicas all, List<String> nodes) {
    return nodes.get(all.random.nextInt(nodes.size()));
  }

  /** Calls one node, and reports each outcome to another after a delay. */
  private void traffic(
      Replicas all, List<String> nodes, int delaySeconds, ToDoubleFunction<String> rate) {
    all.sim.every(
        Duration.ofMillis(20),
        () -> {
          String name = any(all, nodes);
          if (isPaused) {
            return;
          }
          Deadline end =
              Deadline.after(all.deadline, all.node(name).environment().clock()::monotonicNanos);
          all.on(name)
              .answer(MODEL, "user " + all.random.nextInt(100_000), 1, end)
              .thenAccept(answer -> {
                double outcome =
                    all.random.nextDouble() < rate.applyAsDouble(answer.version()) ? 1 : 0;
                receipts.add(answer.receipt());
                all.sim.at(
                    Duration.ofSeconds(delaySeconds),
                    () ->
                        counted +=
                            all.on(any(all, nodes)).reportOutcome(MODEL, answer.receipt(), outcome)
                                ? 1
                                : 0);
              });
        });
  }

  @Test
  void late_outcomes_on_remote_replicas_roll_a_worse_version_back_during_its_probation() {
    try (Replicas all = Replicas.fleet(1, 3)) {
      all.release("one");
      all.publish("two");
      traffic(all, all.pods(), 90, version -> version.equals("one") ? 0.85 : 0.04);

      all.await(all.first().release(MODEL, "two", ReleaseOptions.defaults().withSteps(50)));
      assertThat(counted).isZero();
      assertThat(all.first().models().get(0).main()).contains("two");
      all.until(() -> all.first().models().get(0).main().orElseThrow().equals("one"));

      // The receipts of the former release do not count for the next one.
      isPaused = true;
      all.await(all.first().split(MODEL, "two", 50));
      all.run(1);
      assertThat(receipts).noneMatch(old -> all.on(all.pods().get(0)).reportOutcome(MODEL, old, 0));
    }
  }

  @Test
  void an_equal_version_is_released_and_returns_only_if_its_outcomes_collapse() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.publish("two");
      double[] rate = {0.85};
      traffic(all, all.running(), 2, version -> rate[0]);

      all.await(all.first().release(MODEL, "two"));
      rate[0] = 0.6;
      all.run(10);
      assertThat(all.status("a").main()).contains("two");

      rate[0] = 0.04;
      all.run(60);
      assertThat(all.status("a").main()).contains("one");
    }
  }

  /** Calls a random node ten times a second. */
  private static void visit(
      Replicas all, List<String> nodes, Consumer<ModelRegistry.Answer<String>> then) {
    all.sim.every(
        Duration.ofMillis(100),
        () ->
            all.on(any(all, nodes))
                .answer(MODEL, "user " + all.random.nextInt(100_000), 1, Deadline.none())
                .thenAccept(then));
  }

  private static void reportAfter(
      Replicas all, String node, int seconds, ModelRegistry.Answer<String> answer, double outcome) {
    all.sim.at(
        Duration.ofSeconds(seconds),
        () -> all.on(node).reportOutcome(MODEL, answer.receipt(), outcome));
  }

  /** The default probation outlasts both delays, but ends before the verdict on the longer one. */
  @ParameterizedTest
  @CsvSource({"5, 0.25, 7200, false", "570, 0.6, 1200, true"})
  void a_version_with_lower_optional_ratings_does_not_pass_its_probation(
      int delaySeconds, double ratedShare, int limitSeconds, boolean getsAllUsers) {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.publish("two");
      visit(
          all,
          all.running(),
          answer -> {
            boolean isNew = answer.version().equals("two");
            if (all.random.nextDouble() < (isNew ? ratedShare : 0.6)) {
              reportAfter(all, "a", delaySeconds, answer, (isNew ? 2 : 3) + all.random.nextInt(3));
            }
          });
      ReleaseOptions plan =
          ReleaseOptions.defaults().withSteps(50).withStepTime(Duration.ofSeconds(60));
      var release = all.first().release(MODEL, "two", plan);
      for (int second = 0;
          second < limitSeconds && (!release.isDone() || isMain(all, "two"));
          second += 10) {
        all.run(10);
      }

      assertThat(release).isDone();
      assertThat(release.isCompletedExceptionally()).isEqualTo(!getsAllUsers);
      assertThat(all.status("a").main()).contains("one");
    }
  }

  @ParameterizedTest
  @ValueSource(doubles = {1, 0.8})
  void a_better_version_passes_once_its_late_clicks_have_arrived(double reportedShare) {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.publish("two");
      visit(
          all,
          all.running(),
          answer -> {
            boolean isNew = answer.version().equals("two");
            boolean clicks = all.random.nextDouble() < (isNew ? 0.55 : 0.5);
            if (all.random.nextDouble() < reportedShare) {
              reportAfter(all, "a", !clicks ? 0 : isNew ? 700 : 10, answer, clicks ? 1 : 0);
            }
          });
      ReleaseOptions plan =
          ReleaseOptions.defaults().withSteps(50).withStepTime(Duration.ofSeconds(60));
      var release = all.first().release(MODEL, "two", plan);
      all.run(620);
      assertThat(all.await(all.first().results(MODEL)).outcomes())
          .allMatch(ModelResults.Outcomes::isRunning);
      for (int minute = 0; minute < 120 && !release.isDone(); minute++) {
        all.run(60);
      }
      assertThat(release).isCompleted();
      all.run(1_500);

      assertThat(all.status("a").main()).contains("two");
      assertThat(all.await(all.first().results(MODEL)).outcomes())
          .hasSize(2)
          .noneMatch(ModelResults.Outcomes::isRunning);
    }
  }

  private static boolean isMain(Replicas all, String version) {
    return all.status("a").main().orElseThrow().equals(version);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_better_version_with_later_clicks_stays_if_one_replica_reports_all_outcomes(
      boolean isRemote) {
    try (Replicas all = isRemote ? Replicas.fleet(1, 3) : Replicas.of("a", "b", "c")) {
      all.release("one");
      all.publish("two");
      List<String> nodes = isRemote ? all.pods() : all.running();
      all.await(all.first().split(MODEL, "two", 50));
      visit(
          all,
          nodes.subList(1, 3),
          answer -> {
            boolean isNew = answer.version().equals("two");
            boolean clicks = all.random.nextDouble() < (isNew ? 0.55 : 0.5);
            int seconds = !clicks ? 0 : isNew ? 180 : 10;
            reportAfter(all, nodes.getFirst(), seconds, answer, clicks ? 1 : 0);
          });
      all.run(120);

      assertThat(all.first().models().getFirst().candidate()).contains("two");
    }
  }

  private static List<Report> outcomes(Replicas all) {
    return all.running().stream()
        .flatMap(name -> all.report(name).reports("models").stream())
        .flatMap(model -> model.reports("outcomes").stream())
        .toList();
  }

  @Test
  void a_split_counts_each_outcome_once_even_after_its_replica_or_the_driver_has_gone() {
    try (Replicas all = Replicas.fleet(1, 3)) {
      all.release("one");
      all.publish("two");
      all.await(all.first().split(MODEL, "two", 30));
      traffic(all, all.pods(), 1, version -> version.equals("one") ? 0.3 : 0.6);
      all.run(30);
      isPaused = true;
      // The means cover all answers only once their outcomes have had time to arrive.
      all.run(60);
      List<Report> rows = outcomes(all);

      assertThat(rows).extracting(row -> row.text("version")).containsExactly("one", "two");
      assertThat(rows.get(0).number("count") + rows.get(1).number("count")).isEqualTo(counted);
      assertThat(Double.parseDouble(rows.get(0).text("high")))
          .isLessThan(Double.parseDouble(rows.get(1).text("low")));

      all.node(all.report("eu-member").text("releasing")).kill();
      all.run(30);
      assertThat(outcomes(all)).isEqualTo(rows);

      all.retire(all.pods().get(0));
      all.run(30);
      assertThat(outcomes(all)).isEqualTo(rows);
    }
  }

  @Test
  void an_outcome_outside_a_trial_is_ignored_and_bad_arguments_are_refused() {
    try (Replicas all = Replicas.of("a")) {
      ModelRegistry<Integer, String> registry = all.first();

      assertThat(registry.reportOutcome("deleted", "1-1-1-1", 1)).isFalse();
      assertThat(registry.reportOutcome(MODEL, "", 1)).isFalse();
      assertThatIllegalArgumentException()
          .isThrownBy(() -> registry.reportOutcome(MODEL, "", Double.NaN))
          .withMessageContaining("was NaN");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> registry.reportOutcome(MODEL, "1-1-zz-1", 1))
          .withMessageContaining("1-1-zz-1");
    }
  }
}
