package io.quorate.models;

import static io.quorate.models.ScoredNode.MODEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.RefusedException;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ReleaseGateTest {
  private static final ReleaseOptions AT_ONCE = ReleaseOptions.defaults().withSteps();

  private final ScoredNode<float[]> node =
      new ScoredNode<>(
          Map.of(
              "good", x -> new float[] {0.85f},
              "equal", x -> new float[] {0.845f},
              "bad", x -> new float[] {0.04f},
              "nan", x -> new float[] {Float.NaN}));
  private final ReleaseGate<Integer, float[]> gate = ReleaseGate.of(this::score);
  private int scores;

  private double score(Model<Integer, float[]> model) {
    scores++;
    return model.predict(List.of(1)).get(0)[0];
  }

  private CompletableFuture<Void> release(String version, ReleaseGate<Integer, float[]> with) {
    return node.registry().release(MODEL, version, AT_ONCE, with);
  }

  @BeforeEach
  void releaseTheFirstVersion() {
    node.await(release("good", gate));
  }

  @AfterEach
  void stop() {
    node.close();
  }

  @Test
  void a_worse_version_is_refused_with_both_scores_and_reaches_no_user() {
    node.traffic();

    assertThat(node.failureOf(release("bad", gate)))
        .isInstanceOf(RolledBackException.class)
        .hasMessageEndingWith("the gate scores it 0.04, against 0.85 of version good");
    assertThat(node.failureOf(release("nan", gate))).hasMessageEndingWith("scores it NaN");
    assertThat(node.answers).isNotEmpty().allMatch(answer -> answer.version().equals("good"));

    // The control: nothing else stops this version.
    node.await(node.registry().overrideGate(MODEL, "bad"));
    node.await(node.registry().release(MODEL, "bad", AT_ONCE));
  }

  @Test
  void the_tolerance_admits_a_small_loss_and_a_rollback_needs_no_score() {
    assertThat(node.failureOf(release("equal", gate.withTolerance(0))))
        .isInstanceOf(RolledBackException.class);
    node.await(release("equal", gate));
    int before = scores;
    node.await(release("equal", gate));
    node.await(node.registry().rollback(MODEL, "equal"));

    assertThat(scores).isEqualTo(before);
    assertThat(gate.admits(-1.005, -1)).isTrue();
    assertThat(gate.admits(-1.02, -1)).isFalse();
    assertThat(gate.admits(0, Double.NaN)).isTrue();
    assertThatIllegalArgumentException().isThrownBy(() -> gate.withTolerance(Double.NaN));
  }

  @Test
  void a_restart_repeats_the_refusal_without_scoring() {
    node.failureOf(node.registry().releaseOnce(MODEL, "bad", AT_ONCE, gate));
    int before = scores;

    assertThat(node.failureOf(node.registry().releaseOnce(MODEL, "bad", AT_ONCE, gate)))
        .hasMessageContaining("0.04");
    assertThat(scores).isEqualTo(before);
  }

  private ReleaseGate<Integer, float[]> taking(Duration time) {
    return ReleaseGate.of(model -> {
      node.sim.takeTime(time);
      return score(model);
    });
  }

  @Test
  void a_slower_gate_does_not_undo_a_rollback() {
    CompletableFuture<Void> slow =
        node.registry().releaseOnce(MODEL, "equal", AT_ONCE, taking(Duration.ofSeconds(30)));
    node.sim.run(Duration.ofSeconds(1));
    node.await(node.registry().release(MODEL, "equal", AT_ONCE));
    node.await(node.registry().rollback(MODEL, "equal"));
    assertThat(slow).isNotDone();

    node.sim.run(Duration.ofSeconds(90));

    assertThat(node.registry().models().get(0).main()).contains("good");
    assertThat(node.failureOf(slow)).isInstanceOf(RolledBackException.class);
  }

  @Test
  void a_gate_that_throws_or_hangs_fails_only_its_release() {
    ReleaseGate<Integer, float[]> throwing =
        ReleaseGate.of(model -> {
          throw new IOException("no data");
        });
    assertThat(node.failureOf(release("equal", throwing)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("no data");
    assertThat(
            node.failureOf(
                release("equal", taking(Duration.ofDays(1)).withTimeout(Duration.ofSeconds(5)))))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("no score after");

    node.await(release("equal", gate));
  }

  @Test
  void scoring_may_outlast_the_patience_of_the_plan() {
    ReleaseOptions impatient = AT_ONCE.withPatience(Duration.ofSeconds(10));

    node.await(node.registry().release(MODEL, "equal", impatient, taking(Duration.ofSeconds(20))));

    assertThat(node.registry().models().get(0).main()).contains("equal");
  }

  @Test
  void scores_against_a_former_main_version_release_nothing() {
    CompletableFuture<Void> slow = release("equal", taking(Duration.ofSeconds(30)));
    node.sim.run(Duration.ofSeconds(1));
    node.await(node.registry().release(MODEL, "bad", AT_ONCE));

    assertThat(node.failureOf(slow)).hasMessageContaining("has changed during the gate");
  }

  @Test
  void a_version_whose_inputs_the_main_one_cannot_take_needs_a_signature_change() {
    ReleaseGate<Integer, float[]> newInputs =
        ReleaseGate.of(model -> {
          if (score(model) > 0.849) {
            throw new IllegalArgumentException("input must be another");
          }
          return 1;
        });

    assertThat(node.failureOf(release("equal", newInputs))).isInstanceOf(RefusedException.class);
    node.await(
        node.registry().release(MODEL, "equal", AT_ONCE.withSignatureChange(true), newInputs));
  }
}
