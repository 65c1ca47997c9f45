package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.resilience.Deadline;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs a split through restarts, crashes and lost messages, and counts its outcomes. */
@Tag("slow")
class StoredResultsTest {
  private static final int PER_SECOND = 50;

  private long counted;

  private static void split(Replicas all) {
    all.release("one");
    all.publish("two");
    all.await(all.first().split(MODEL, "two", 50));
    all.run(1);
  }

  private void reportOne(Replicas all, String node) {
    ModelRegistry<Integer, String> registry = all.on(node);
    registry
        .answer(MODEL, "user " + all.random.nextInt(100_000), 1, Deadline.none())
        .thenAccept(answer ->
            counted +=
                registry.reportOutcome(MODEL, answer.receipt(), all.random.nextInt(2)) ? 1 : 0);
  }

  /** Reports outcomes on all ready nodes. */
  private void traffic(Replicas all, List<String> nodes) {
    all.sim.every(
        Duration.ofMillis(1_000 / PER_SECOND),
        () -> {
          String node = nodes.get(all.random.nextInt(nodes.size()));
          if (!all.paused && all.isReady(node)) {
            reportOne(all, node);
          }
        });
  }

  private static ModelResults results(Replicas all) {
    return all.await(all.first().results(MODEL));
  }

  private static long stored(Replicas all) {
    all.paused = true;
    all.run(20);
    all.paused = false;
    return results(all).outcomes().stream().mapToLong(ModelResults.Outcomes::count).sum();
  }

  private static void restart(Replicas all, String node) {
    all.node(node).closeGradually();
    all.node(node).stop();
    all.until(() -> !all.node(node).isRunning());
    all.run(1);
    all.node(node).restart();
    all.until(() -> all.isReady(node));
  }

  @Test
  void rolling_restarts_lose_no_outcome_and_a_crash_loses_a_few_seconds() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      split(all);
      traffic(all, all.running());
      for (String node : List.of("a", "b", "c", "a", "b", "c")) {
        all.run(3);
        restart(all, node);
      }
      assertThat(stored(all)).isEqualTo(counted).isGreaterThan(1_000);

      // Past its first minute, a trial is uploaded least often.
      all.run(62);
      all.running().forEach(node -> all.node(node).crash());
      List.of("a", "b", "c").forEach(node -> all.node(node).restart());
      assertThat(counted - stored(all)).isBetween(1L, 10L * PER_SECOND);
    }
  }

  @Test
  void the_only_member_stores_its_last_outcomes_when_it_closes() {
    try (Replicas all = Replicas.of("a")) {
      split(all);
      traffic(all, all.running());
      all.run(2);
      restart(all, "a");

      assertThat(stored(all)).isEqualTo(counted).isGreaterThan(50);
    }
  }

  @Test
  void remote_replicas_count_each_outcome_once_through_lost_answers_and_their_own_stop() {
    try (Replicas all = Replicas.fleet(1, 3)) {
      split(all);
      List<String> pods = all.pods();
      traffic(all, pods);
      for (int round = 0; round < 6; round++) {
        all.sim.run(Duration.ofMillis(1_130));
        // The upload arrives, and its confirmation does not.
        NodeId pod = NodeId.of(pods.get(round % 3));
        Replicas.MEMBERS.forEach(member -> all.sim.network().block(NodeId.of(member), pod));
        all.run(8);
        all.sim.network().heal();
      }
      all.run(10);
      pods.forEach(pod -> all.node(pod).stop());

      assertThat(stored(all)).isEqualTo(counted).isGreaterThan(2_000);
    }
  }

  @Test
  void a_trial_without_outcomes_stores_nothing_and_does_not_delay_a_stop() {
    try (ScoredNode<Integer> node = new ScoredNode<>(Map.of("one", i -> i, "two", i -> i))) {
      node.await(node.registry().release(MODEL, "one"));
      node.await(node.registry().split(MODEL, "two", 50));
      for (int second = 0; second < 10; second++) {
        node.await(node.registry().answer(MODEL, "user " + second, 1, Deadline.none()));
        node.sim.run(Duration.ofSeconds(1));
      }

      assertThat(node.await(node.store().scanPrefix("outcomes/")).items()).isEmpty();
      long beganNanos = node.sim.nowNanos();
      node.await(node.registry().shutdown());
      assertThat(Duration.ofNanos(node.sim.nowNanos() - beganNanos))
          .isLessThan(Duration.ofSeconds(4));
    }
  }

  /** Splits the users, and reports the same outcome for 100 answers. Returns their receipts. */
  private static List<String> splitWithOutcome(ScoredNode<Integer> node, double outcome) {
    ModelRegistry<Integer, Integer> registry = node.registry();
    node.await(registry.split(MODEL, "two", 50));
    List<String> receipts =
        IntStream.range(0, 100)
            .mapToObj(i -> node.await(registry.answer(MODEL, "user " + i, 1, Deadline.none())))
            .map(ModelRegistry.Answer::receipt)
            .toList();
    assertThat(receipts).allMatch(receipt -> registry.reportOutcome(MODEL, receipt, outcome));
    node.sim.run(Duration.ofSeconds(10));
    return receipts;
  }

  @Test
  void a_split_that_is_repeated_after_a_merging_restore_has_only_its_own_outcomes() {
    try (ScoredNode<Integer> node = new ScoredNode<>(Map.of("one", i -> i, "two", i -> i))) {
      node.await(node.registry().release(MODEL, "one"));
      ByteArrayOutputStream archive = new ByteArrayOutputStream();
      node.await(node.store().backup(archive));
      List<String> formerReceipts = splitWithOutcome(node, 0);
      node.await(node.store().restore(new ByteArrayInputStream(archive.toByteArray())));
      node.sim.run(Duration.ofSeconds(10));

      splitWithOutcome(node, 1);

      assertThat(node.await(node.registry().results(MODEL)).outcomes())
          .extracting(
              ModelResults.Outcomes::version,
              ModelResults.Outcomes::isRunning,
              ModelResults.Outcomes::mean)
          .containsExactly(
              tuple("one", false, 0.0),
              tuple("two", false, 0.0),
              tuple("one", true, 1.0),
              tuple("two", true, 1.0));
      assertThat(formerReceipts)
          .noneMatch(receipt -> node.registry().reportOutcome(MODEL, receipt, 0));
    }
  }

  private static String metrics(Replicas all, String node) throws IOException {
    StringBuilder text = new StringBuilder();
    ((MetricsRegistry) all.node(node).environment().metrics()).writePrometheus(text);
    return text.toString();
  }

  @Test
  void the_final_figures_outlive_the_trial_until_the_model_is_deleted() throws IOException {
    try (Replicas all = Replicas.of("a")) {
      split(all);
      traffic(all, all.running());
      all.run(20);
      assertThat(results(all).outcomes()).hasSize(2).allMatch(ModelResults.Outcomes::isRunning);
      assertThat(metrics(all, "a"))
          .containsPattern("model_outcomes\\{.*version=\"two\".* [1-9]\\d\\d")
          .containsPattern("model_outcome_mean\\{.*version=\"one\".* 0\\.[45]");
      all.await(all.first().rollback(MODEL, "two"));

      assertThat(stored(all)).isEqualTo(counted);
      assertThat(results(all).outcomes())
          .allMatch(row -> !row.isRunning() && Math.abs(row.mean() - 0.5) < 0.1)
          .allMatch(row -> row.margin().isPresent())
          .extracting(ModelResults.Outcomes::version)
          .containsExactly("one", "two");
      assertThat(metrics(all, "a")).doesNotContain("model_outcomes{");
      all.paused = true;
      all.await(all.first().delete(MODEL));
      assertThat(results(all).outcomes()).isEmpty();
    }
  }
}
