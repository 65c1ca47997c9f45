package io.quorate.models;

import static io.quorate.models.ScoredNode.MODEL;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.MetricsRegistry;
import io.quorate.core.RefusedException;
import io.quorate.models.ModelResults.Decision;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tries every way of giving users a version that has failed its gate. */
@Tag("slow")
class RefusedVersionTest {
  private static final ReleaseOptions AT_ONCE = ReleaseOptions.defaults().withSteps();
  private static final Map<String, IntFunction<Double>> VERSIONS =
      Map.of("good", _ -> 0.75, "equal", _ -> 0.75, "bad", _ -> 0.25);

  private int scores;
  private final ReleaseGate<Integer, Double> gate =
      ReleaseGate.of(model -> {
        scores++;
        return model.predict(List.of(1)).getFirst();
      });

  private ScoredNode<Double> withRefusal() {
    ScoredNode<Double> node = new ScoredNode<>(VERSIONS);
    node.await(node.registry().release(MODEL, "good", AT_ONCE));
    assertThat(node.failureOf(node.registry().release(MODEL, "bad", AT_ONCE, gate)))
        .isInstanceOf(RolledBackException.class);
    return node;
  }

  private static void assertRefused(ScoredNode<Double> node) {
    ModelRegistry<Integer, Double> registry = node.registry();
    assertThat(
            List.of(
                node.failureOf(registry.release(MODEL, "bad")),
                node.failureOf(registry.releaseOnce(MODEL, "bad")),
                node.failureOf(registry.split(MODEL, "bad", 1))))
        .allSatisfy(failure ->
            assertThat(failure)
                .hasMessageContaining("scores it 0.25, against 0.75 of version good"));
    assertThat(node.failureOf(registry.release(MODEL, "bad")))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("--override-gate");
    assertThat(registry.models().getFirst().candidate()).isEmpty();
  }

  private static void publish(ScoredNode<Double> node, String version) {
    node.await(
        node.registry().publish(MODEL, version, Map.of("file", ShardSource.of(new byte[1]))));
  }

  private static void fillHistory(ScoredNode<Double> node) {
    for (int i = 0; i < 21; i++) {
      publish(node, "night" + i);
    }
    publish(node, "bad");
  }

  private static ModelResults.Gate verdict(ScoredNode<Double> node, String version) {
    return node.await(node.registry().results(MODEL)).gates().stream()
        .filter(found -> found.version().equals(version))
        .findAny()
        .orElseThrow();
  }

  @Test
  void a_refusal_outlives_the_history_the_files_and_the_model() {
    try (ScoredNode<Double> node = withRefusal()) {
      assertRefused(node);
      fillHistory(node);
      assertRefused(node);
      node.await(node.registry().delete(MODEL));
      publish(node, "good");
      publish(node, "bad");
      node.await(node.registry().release(MODEL, "good", AT_ONCE));
      assertRefused(node);
    }
  }

  @Test
  void a_refusal_that_0_4_0_has_only_noted_in_the_history_lasts_too() {
    try (ScoredNode<Double> node = withRefusal()) {
      node.await(node.store().delete("verdict/ranker/bad"));
      assertThat(verdict(node, "bad").score()).isEmpty();

      assertRefused(node);
      fillHistory(node);
      assertRefused(node);
    }
  }

  @Test
  void an_override_lifts_the_refusal_until_a_gate_refuses_the_version_again() {
    try (ScoredNode<Double> node = withRefusal()) {
      node.await(node.registry().overrideGate(MODEL, "bad"));
      assertThat(verdict(node, "bad").decision()).isEqualTo(Decision.OVERRIDDEN);
      assertThat(verdict(node, "bad").score()).hasValue(0.25);
      node.await(node.registry().split(MODEL, "bad", 10));

      node.failureOf(node.registry().release(MODEL, "bad", AT_ONCE, gate));
      assertRefused(node);
      assertThat(node.failureOf(node.registry().overrideGate(MODEL, "absent")))
          .hasMessageContaining("has no version absent");
    }
  }

  @Test
  void a_gate_that_was_wrong_can_be_repeated_and_its_scores_are_kept() throws IOException {
    try (ScoredNode<Double> node = withRefusal()) {
      node.await(node.registry().release(MODEL, "bad", AT_ONCE, gate.withTolerance(1)));
      node.await(node.registry().rollback(MODEL, "bad"));
      node.await(node.registry().release(MODEL, "bad", AT_ONCE));

      ModelResults.Gate passed = verdict(node, "bad");
      assertThat(passed.decision()).isEqualTo(Decision.PASSED);
      assertThat(passed.score()).hasValue(0.25);
      assertThat(passed.mainScore()).hasValue(0.75);
      StringBuilder text = new StringBuilder();
      ((MetricsRegistry) node.registry().environment().metrics()).writePrometheus(text);
      assertThat(text).contains("model_gate_score{model=\"ranker\",version=\"bad\"} 0.25");
    }
  }

  @Test
  void the_scores_of_a_deleted_model_leave_the_metrics() throws IOException {
    try (ScoredNode<Double> node = withRefusal()) {
      node.await(node.registry().delete(MODEL));

      StringBuilder text = new StringBuilder();
      ((MetricsRegistry) node.registry().environment().metrics()).writePrometheus(text);
      assertThat(text).doesNotContain("model_gate_score{");
    }
  }

  @Test
  void a_scorer_gets_the_model_of_the_loader() {
    try (ScoredNode<Double> node = new ScoredNode<>(VERSIONS)) {
      ReleaseGate<Integer, Double> casting =
          ReleaseGate.of(model -> ((ScoredNode.Version<Double>) model).function().apply(1));
      node.await(node.registry().release(MODEL, "good", AT_ONCE, casting));

      assertThat(verdict(node, "good").score()).hasValue(0.75);
    }
  }

  @Test
  void a_rollback_returns_even_to_a_refused_version() {
    try (ScoredNode<Double> node = new ScoredNode<>(VERSIONS)) {
      node.await(node.registry().release(MODEL, "bad", AT_ONCE));
      node.await(node.registry().release(MODEL, "good", AT_ONCE));
      node.failureOf(node.registry().release(MODEL, "bad", AT_ONCE, gate));

      node.await(node.registry().rollback(MODEL, "good"));

      assertThat(node.registry().models().getFirst().main()).contains("bad");
    }
  }

  @Test
  void the_gate_of_a_registry_scores_each_release_and_split_once() {
    try (ScoredNode<Double> node = new ScoredNode<>(VERSIONS, Optional.of(gate))) {
      ModelRegistry<Integer, Double> registry = node.registry();
      node.await(registry.release(MODEL, "good"));
      assertThat(
              List.of(
                  node.failureOf(registry.split(MODEL, "bad", 1)),
                  node.failureOf(registry.release(MODEL, "bad"))))
          .allMatch(RolledBackException.class::isInstance);
      node.await(registry.split(MODEL, "equal", 10));
      assertThat(scores).isEqualTo(7);

      node.await(registry.release(MODEL, "equal", AT_ONCE));
      node.await(registry.overrideGate(MODEL, "bad"));
      node.await(registry.release(MODEL, "bad", AT_ONCE));
      assertThat(scores).isEqualTo(7);
    }
  }
}
