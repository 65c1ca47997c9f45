package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class ProbationTest {
  private static final ReleaseOptions AT_ONCE = ReleaseOptions.defaults().withSteps();

  private static void release(Replicas all, String word, ReleaseOptions plan) {
    all.publish(word);
    all.await(all.first().release(MODEL, word, plan));
  }

  @Test
  void untried_versions_give_way_to_the_last_good_one_and_fail_no_call() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      List.of("one", "NaN", "picky").forEach(word -> release(all, word, AT_ONCE));
      all.traffic(20);
      all.run(10);
      assertThat(all.status("a").main()).contains("one");
      assertThat(all.answers).containsOnlyKeys("one");
    }
  }

  @Test
  void a_version_that_has_answered_is_the_fallback_of_the_next_one() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      release(all, "two", AT_ONCE);
      all.predict("a");
      all.run(5);
      release(all, "three", AT_ONCE);
      all.run(10);
      assertThat(all.status("a").loaded()).containsExactly("three", "two");
    }
  }

  @Test
  void a_release_of_the_main_version_without_a_probation_ends_the_running_one() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      release(all, "two", AT_ONCE);
      release(all, "two", AT_ONCE);
      assertThat(all.failureOf(all.first().delete(MODEL, "one"))).hasMessageContaining("probation");

      release(all, "two", AT_ONCE.withProbation(0, Duration.ZERO));
      all.await(all.first().delete(MODEL, "one"));
      assertThat(all.predict("a")).isEqualTo("two");
    }
  }

  @Test
  void a_fatal_first_version_is_withdrawn_and_another_model_keeps_serving() {
    try (Replicas all = Replicas.fleet(1, 4)) {
      all.release("one");
      all.release("tagger", "deadly");
      all.traffic(10);
      all.traffic("tagger", 5);
      all.run(60);
      int crashes = all.crashes;
      all.run(20);

      assertThat(all.first().models().get(1).main()).isEmpty();
      assertThat(all.crashes).isEqualTo(crashes).isBetween(3, 20);
      assertThat(all.pods()).hasSize(4).allMatch(pod -> all.predict(pod).equals("one"));
    }
  }

  @Test
  void the_crash_marks_of_a_withdrawn_version_do_not_stop_another_model_on_the_node() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.release("tagger", "deadly");
      all.traffic(50);
      all.traffic("tagger", 2);
      all.run(60);

      assertThat(all.first().models().get(1).main()).isEmpty();
      assertThat(all.status("a").serving()).contains("one");
    }
  }

  @Test
  void a_first_version_that_fails_calls_or_is_killed_twice_keeps_serving() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.onCall = (node, word, input) -> assertThat(input).isLessThan(200);
      all.traffic(50);
      for (int kill = 0; kill < 2; kill++) {
        all.run(10);
        all.node("a").kill();
        all.node("a").restart();
      }
      all.run(20);
      assertThat(all.status("a").serving()).contains("one");
    }
  }

  @Test
  void a_first_version_that_answers_stays_while_its_replicas_are_killed_one_by_one() {
    try (Replicas all = Replicas.fleet(1, 4).withoutCallsToMembers()) {
      all.release("one");
      all.traffic(20);
      for (String pod : all.pods()) {
        all.run(12);
        all.kill(pod);
      }
      all.run(20);
      assertThat(all.first().models().get(0).main()).contains("one");
    }
  }

  @Test
  void a_rollback_quotes_a_failure() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.traffic(100);
      all.publish("flaky");
      assertThat(all.failureOf(all.first().release(MODEL, "flaky")))
          .hasMessageContainingAll("calls failed", "one input in twenty fails");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void the_text_of_a_models_exception_reaches_the_log_and_no_report(boolean isOnTrial) {
    PrintStream errors = System.err;
    ByteArrayOutputStream log = new ByteArrayOutputStream();
    System.setErr(new PrintStream(log, true, StandardCharsets.UTF_8));
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.onCall =
          (node, word, input) -> {
            if (word.equals(isOnTrial ? "two" : "one")) {
              throw new IllegalStateException("cannot parse customer-4711");
            }
          };
      all.traffic(20);
      if (isOnTrial) {
        all.publish("two");
        assertThat(all.first().release(MODEL, "two")).isNotDone();
      }
      StringBuilder reports = new StringBuilder();
      for (int second = 0; second < 20; second++) {
        all.run(1);
        reports.append(all.report("a").toJson());
      }

      assertThat(reports).doesNotContain("customer-4711");
      assertThat(log.toString(StandardCharsets.UTF_8)).contains("cannot parse customer-4711");
      if (!isOnTrial) {
        assertThat(reports).contains("of its calls: java.lang.IllegalStateException");
      }
    } finally {
      System.setErr(errors);
    }
  }

  @Test
  void a_simulated_model_answers_no_more_calls_than_its_time_allows() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.onCall = (node, word, input) -> all.sim.takeTime(Duration.ofMillis(10));
      all.traffic(400);
      all.run(5);
      assertThat(all.answers.get("one")).isBetween(450, 505);
    }
  }

  @Test
  void without_a_probation_callers_see_the_failures_and_so_do_operators() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      release(all, "NaN", AT_ONCE.withProbation(0, Duration.ZERO));
      all.traffic(20);
      all.run(10);
      assertThat(all.answers).containsOnlyKeys("failed");
      assertThat(all.status("a").problem().orElseThrow()).contains("fails 100 % of its calls");
      assertThat(all.page("a", "/metrics").body()).containsPattern("model_failing.* 1");
    }
  }

  @Test
  void the_previous_version_stays_loaded_until_calls_end_the_probation_and_none_names_it() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      release(all, "two", AT_ONCE.withProbation(100, Duration.ofSeconds(10)));
      all.run(60);
      assertThat(all.status("a").loaded()).containsExactly("one", "two");
      assertThat(all.on("b").retain(MODEL, "one")).isTrue();
      all.traffic(20);
      all.run(15);
      assertThat(all.status("a").loaded()).containsExactly("two");
      assertThat(all.status("b").loaded()).containsExactly("one", "two");

      all.await(all.on("b").rollback(MODEL, "two"));
      assertThat(all.on("b").retain(MODEL, "two")).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "a b c"})
  void a_version_that_stops_all_members_at_once_is_rolled_back(String names) {
    try (Replicas all = Replicas.of(names.split(" "))) {
      all.release("one");
      release(all, "deadly", AT_ONCE);
      all.traffic(100);
      all.run(40);
      assertThat(all.status("a").main()).contains("one");
      assertThat(all.crashes).isBetween(2, 2 * all.running().size());
    }
  }

  @Test
  void orderly_restarts_under_load_and_a_power_failure_at_rest_roll_nothing_back() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      release(all, "two", AT_ONCE);
      all.traffic(50);
      List<String> names = all.running();
      for (String name : names) {
        all.run(10);
        all.node(name).stop();
        all.node(name).restart();
      }
      all.run(10);
      all.paused = true;
      all.run(10);
      names.forEach(name -> all.node(name).crash());
      names.forEach(name -> all.node(name).restart());
      all.run(30);
      assertThat(all.predict("a")).isEqualTo("two");
    }
  }

  @Test
  void a_replica_protects_its_users_while_it_is_cut_off() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      release(all, "slow", AT_ONCE);
      all.run(1);
      all.running().forEach(name -> all.sim.network().isolate(NodeId.of(name)));
      all.traffic(20);
      all.run(20);
      assertThat(all.status("a").main()).contains("slow");
      assertThat(all.predict("a")).isEqualTo("one");
    }
  }

  @Test
  void a_replica_that_was_down_during_a_rollback_never_serves_the_bad_version() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("vast");
      release(all, "two", AT_ONCE.withProbation(0, Duration.ZERO));
      all.run(10);
      all.node("c").stop();
      all.await(all.first().rollback(MODEL, "two"));
      all.node("c").restart();
      all.await(all.on("c").ready());
      assertThat(all.predict("c")).isEqualTo("vast");
    }
  }

  @Test
  void another_signature_reaches_no_user_unless_it_is_allowed() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.signatures =
          word ->
              Optional.of(
                  new Signature(
                      "test",
                      List.of(),
                      List.of(new Signature.Port(word, Tensor.Type.FP32, List.of(1L)))));
      all.release("one");
      all.traffic(20);
      all.publish("two");
      assertThat(all.failureOf(all.first().release(MODEL, "two", AT_ONCE)))
          .hasMessageContaining("the outputs [two] instead of [one]");
      assertThat(all.answers).containsOnlyKeys("one");

      all.await(all.first().release(MODEL, "two", AT_ONCE.withSignatureChange(true)));
      assertThat(all.predict("a")).isEqualTo("two");
    }
  }

  @Test
  void a_version_that_fails_the_inputs_of_its_new_signature_is_rolled_back() {
    try (Replicas all = Replicas.of("a")) {
      all.release("picky");
      release(all, "NaN", AT_ONCE.withSignatureChange(true));
      assertThat(all.failureOf(all.call("a", "ann"))).hasMessageContaining("rejected an answer");
      all.traffic(20);
      all.run(5);
      assertThat(all.status("a").main()).contains("picky");
    }
  }

  @Test
  void a_first_version_with_20_answers_survives_any_later_crashes() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      for (int call = 0; call < 20; call++) {
        all.predict("a");
      }
      all.run(2);
      all.onCall = (node, word, input) -> all.die(node);
      all.traffic(5);
      all.until(() -> all.crashes == 6);
      all.onCall = (node, word, input) -> {};
      all.run(15);

      all.await(all.first().releaseOnce(MODEL, "one"));
      assertThat(all.predict("a")).isEqualTo("one");
    }
  }

  @Test
  void operators_learn_of_a_withdrawn_model_and_of_the_release_that_restores_it() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.onCall = (node, word, input) -> all.die(node);
      all.traffic(5);
      all.run(60);
      assertThat(all.report("a").reports("problems").toString())
          .contains(
              "Model ranker was withdrawn",
              "3 processes ended",
              "quorate release ranker one --execute");
      assertThat(all.failureOf(all.first().releaseOnce(MODEL, "one")))
          .isInstanceOf(RolledBackException.class);

      all.onCall = (node, word, input) -> {};
      all.release("one");
      assertThat(all.predict("a")).isEqualTo("one");
      assertThat(all.report("a").reports("problems")).isEmpty();
    }
  }

  @Test
  void release_once_repeats_a_release_that_no_replica_has_tried() {
    try (Replicas all = Replicas.fleet(1, 0)) {
      all.publish("one");
      ReleaseOptions hasty = AT_ONCE.withPatience(Duration.ofSeconds(20));
      assertThat(all.failureOf(all.first().releaseOnce(MODEL, "one", hasty)))
          .hasMessageContaining("start a replica");

      all.join(1);
      all.await(all.first().releaseOnce(MODEL, "one"));
      assertThat(all.first().models().get(0).main()).contains("one");
    }
  }

  @Test
  void a_version_that_tests_each_larger_batch_at_a_high_cost_stays() {
    try (Replicas all = Replicas.fleet(1, 6).withoutCallsToMembers()) {
      all.release("one");
      Map<String, Integer> testedRows = new TreeMap<>();
      AtomicInteger rows = new AtomicInteger();
      all.onBatch =
          (word, earlier) -> {
            rows.set(0);
            all.sim.takeTime(Duration.ofMillis(10));
          };
      all.onCall =
          (node, word, input) -> {
            if (word.equals("two") && rows.incrementAndGet() > testedRows.getOrDefault(node, 1)) {
              testedRows.put(node, rows.get());
              all.sim.takeTime(Duration.ofMillis(80));
            }
          };
      IntStream.range(0, 40).forEach(callerOfBurst -> all.traffic(2));
      all.release("two");
      all.run(30);

      assertThat(testedRows.values()).hasSize(6).allMatch(largest -> largest > 4);
      assertThat(all.first().models().get(0).main()).contains("two");
    }
  }
}
