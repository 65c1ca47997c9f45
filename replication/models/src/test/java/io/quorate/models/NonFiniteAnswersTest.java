package io.quorate.models;

import static java.lang.Float.NEGATIVE_INFINITY;
import static java.lang.Float.NaN;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.time.Duration;
import java.util.AbstractList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class NonFiniteAnswersTest {
  private static boolean loses(Object own, Object other) {
    return NonFiniteCount.of(own).excessOver(NonFiniteCount.of(other)).isPresent();
  }

  private static Tensors output(String name, float... values) {
    return Tensors.of(name, Tensor.row(values));
  }

  @Test
  void numbers_are_found_in_the_usual_types_of_answers() {
    assertThat(loses(Double.NaN, 1.0)).isTrue();
    assertThat(loses(new double[][] {{NEGATIVE_INFINITY}}, new double[][] {{1}})).isTrue();
    assertThat(loses(List.of(Map.of("a", NaN)), List.of(Map.of("a", 1f)))).isTrue();
    assertThat(loses(output("y", 1, NaN), output("y", 1, NEGATIVE_INFINITY))).isTrue();
    assertThat(
            loses(
                Tensor.typed(Tensor.Type.FP16, new short[] {0x7E00}, 1),
                Tensor.typed(Tensor.Type.FP16, new short[] {0x3C00}, 1)))
        .isTrue();
    assertThat(loses("NaN", "1")).isFalse();
  }

  @Test
  void moved_masks_and_other_outputs_count_against_neither_version() {
    assertThat(loses(output("y", 1, NEGATIVE_INFINITY), output("y", NEGATIVE_INFINITY, 1)))
        .isFalse();
    assertThat(loses(output("y", 1).with("z", Tensor.row(NaN)), output("y", 1))).isFalse();
    assertThat(loses(output("y", 1, NaN), output("y", 1))).isFalse();
  }

  @Test
  void an_answer_without_any_number_loses_whatever_its_size_or_name() {
    assertThat(loses(new float[] {NaN, NaN, NaN}, new float[] {1, 2})).isTrue();
    assertThat(loses(output("y", NaN, NaN).with("z", Tensor.row(1)), output("y", 1))).isTrue();
    assertThat(loses(output("z", NaN), output("y", 1))).isTrue();
    assertThat(loses(new float[] {NaN, NaN, NaN}, new float[] {1, NaN})).isFalse();
    assertThat(loses(new float[0], new float[] {1})).isFalse();
    assertThat(NonFiniteCount.of(NaN).excessOver(NonFiniteCount.NONE)).isEmpty();
  }

  @Test
  void a_version_may_mask_more_logits_but_not_all() {
    float[] masked = {1, NEGATIVE_INFINITY};
    Tensor halves = Tensor.typed(Tensor.Type.FP16, new short[] {0, (short) 0xFC00}, 2);

    assertThat(loses(masked, new float[] {1, -1e9f})).isFalse();
    assertThat(NonFiniteCount.of(halves).hasInfinity()).isFalse();
    assertThat(loses(new float[] {NEGATIVE_INFINITY, NEGATIVE_INFINITY}, masked)).isTrue();
    assertThat(loses(new float[] {1, Float.POSITIVE_INFINITY}, masked)).isTrue();
  }

  private record Scored(String label, float score) {}

  @Test
  void numbers_are_found_in_records_optionals_and_lists_of_tensors() {
    assertThat(loses(List.of(new Scored(null, NaN)), List.of(new Scored("a", 1)))).isTrue();
    assertThat(loses(Optional.of(NaN), Optional.of(1f))).isTrue();
    assertThat(loses(List.of(output("y", NaN)), List.of(output("y", 1)))).isTrue();
  }

  private static class Answer {
    double score = 0.7;
  }

  private static final class Ranking extends Answer {
    float[] scores = {1, 2};
    Double latency = 3.0;
    Object state;

    static Ranking with(Consumer<Ranking> change) {
      Ranking ranking = new Ranking();
      change.accept(ranking);
      return ranking;
    }

    @Override
    public String toString() {
      return List.of(score, Arrays.toString(scores), String.valueOf(latency), state != null)
          .toString();
    }
  }

  @Test
  void numbers_are_found_in_the_fields_of_other_classes() {
    for (Ranking bad :
        List.of(
            Ranking.with(each -> each.score = NaN),
            Ranking.with(each -> each.latency = Double.POSITIVE_INFINITY),
            Ranking.with(each -> each.scores = new float[] {NaN, NaN, NaN}))) {
      assertThat(loses(bad, new Ranking())).isTrue();
      assertThat(loses(bad, bad)).isFalse();
    }
    assertThat(loses(Ranking.with(each -> each.latency = null), new Ranking())).isFalse();
  }

  @Test
  void a_list_of_items_loses_if_a_field_has_no_finite_value_in_any_item() {
    record Page(List<Ranking> items) {}
    Ranking bad = Ranking.with(each -> each.score = NaN);
    List<Ranking> good = List.of(new Ranking(), new Ranking());

    assertThat(loses(List.of(bad, bad), good)).isTrue();
    assertThat(loses(new Page(List.of(bad, bad, bad)), new Page(good))).isTrue();
    assertThat(loses(List.of(bad, new Ranking()), good)).isFalse();
    assertThat(loses(List.of(), good)).isFalse();
  }

  @Test
  void state_that_an_answer_refers_to_does_not_count_against_it() {
    Ranking unset = Ranking.with(each -> each.score = NaN);

    assertThat(loses(Ranking.with(each -> each.state = unset), new Ranking())).isFalse();
    assertThat(loses(Ranking.with(each -> each.scores[0] = NaN), new Ranking())).isFalse();
  }

  @Test
  void other_objects_do_not_hide_a_record_of_nans() {
    record Prediction(float[] scores, Ranking vocabulary) {}
    Ranking grown = Ranking.with(each -> each.scores = new float[3]);

    assertThat(
            loses(
                new Prediction(new float[] {NaN}, grown),
                new Prediction(new float[] {1}, new Ranking())))
        .isTrue();
  }

  /** Throws as a list does that needs a library which is not deployed. */
  private static List<Float> unreadableList() {
    return new AbstractList<>() {
      @Override
      public Float get(int index) {
        throw new NoClassDefFoundError("Chart");
      }

      @Override
      public int size() {
        return 1;
      }
    };
  }

  @Test
  void a_lazy_list_in_a_field_is_not_read() {
    Ranking lazy =
        Ranking.with(each -> each.state = Collections.unmodifiableList(unreadableList()));

    assertThat(NonFiniteCount.of(lazy).hasNan()).isFalse();
  }

  @Test
  @Tag("slow")
  void an_answer_that_cannot_be_searched_reaches_its_caller() {
    try (ScoredNode<List<Float>> node = serving(x -> unreadableList(), x -> unreadableList())) {
      node.await(node.registry().release(ScoredNode.MODEL, "2"));

      assertThat(node.answers.stream().map(ModelRegistry.Answer::version)).contains("2");
    }
  }

  private static <T> ScoredNode<T> serving(IntFunction<T> stable, IntFunction<T> next) {
    ScoredNode<T> node = new ScoredNode<>(Map.of("1", stable, "2", next));
    node.await(node.registry().release(ScoredNode.MODEL, "1"));
    node.traffic();
    return node;
  }

  @Test
  void a_first_version_of_nans_fails_its_calls_and_is_reported() {
    try (ScoredNode<float[]> node = serving(_ -> new float[] {NaN}, x -> new float[] {x})) {
      node.sim.run(Duration.ofSeconds(3));

      assertThat(node.answers).hasSize(NanAnswerMonitor.TOLERATED_INPUTS);
      assertThat(node.registry().models().getFirst().problem().orElseThrow())
          .contains("rejected an answer");
    }
  }

  /** Returns whether a version that gives {@code answer} to all inputs ends up rejected. */
  private static boolean rejectsAll(
      NanAnswerMonitor monitor, IntFunction<Object> inputs, Object answer) {
    for (int i = 0; i < NanAnswerMonitor.TOLERATED_INPUTS; i++) {
      assertThat(monitor.rejects(inputs.apply(i), answer)).isFalse();
    }
    return monitor.rejects(inputs.apply(-1), answer);
  }

  @Test
  void a_version_may_answer_nan_for_unknown_users_for_nan_and_beside_a_label() {
    NanAnswerMonitor monitor = new NanAnswerMonitor();
    assertThat(rejectsAll(monitor, i -> "user " + i, Map.of("score", NaN))).isTrue();
    assertThat(monitor.rejects("ada", Map.of("score", 1f))).isFalse();
    assertThat(rejectsAll(monitor, i -> "user " + i, Map.of("score", NaN))).isFalse();

    assertThat(rejectsAll(new NanAnswerMonitor(), i -> output("x", i), output("y", NaN))).isTrue();
    assertThat(rejectsAll(new NanAnswerMonitor(), i -> output("x", i, NaN), NaN)).isFalse();
    assertThat(rejectsAll(new NanAnswerMonitor(), i -> i, output("y", 1, NaN))).isFalse();
    assertThat(rejectsAll(new NanAnswerMonitor(), i -> i, new Scored("cat", NaN))).isFalse();
  }

  @Test
  void a_probe_may_repeat_an_input_whose_answer_is_nan() {
    assertThat(rejectsAll(new NanAnswerMonitor(), _ -> output("x", 0), NaN)).isFalse();
    assertThat(rejectsAll(new NanAnswerMonitor(), _ -> new float[] {0}, NaN)).isFalse();
  }

  @Test
  @Tag("slow")
  void a_version_of_nans_is_rolled_back_before_it_has_users_even_without_steps() {
    try (ScoredNode<float[]> node = serving(x -> new float[] {x}, x -> new float[] {NaN})) {
      ReleaseOptions atOnce = ReleaseOptions.defaults().withSteps();

      assertThat(node.failureOf(node.registry().release(ScoredNode.MODEL, "2", atOnce)))
          .isInstanceOf(RolledBackException.class)
          .hasMessageContaining("has NaN");
      assertThat(node.answers).isNotEmpty().allMatch(answer -> answer.version().equals("1"));
    }
  }

  @Test
  @Tag("slow")
  void the_stable_version_replaces_a_nan_that_begins_during_the_probation() {
    boolean[] isBroken = {false};
    try (ScoredNode<float[]> node =
        serving(x -> new float[] {x}, x -> new float[] {isBroken[0] ? NaN : x})) {
      node.await(node.registry().release(ScoredNode.MODEL, "2"));
      isBroken[0] = true;
      node.sim.run(Duration.ofSeconds(10));

      assertThat(node.registry().models().get(0).main()).contains("1");
      assertThat(node.answers).noneMatch(answer -> Float.isNaN(answer.value()[0]));
    }
  }

  @Test
  @Tag("slow")
  void masks_that_move_nans_of_the_input_and_a_repair_are_released() {
    List<List<IntFunction<float[]>>> versions =
        List.of(
            List.of(
                x -> new float[] {x, NEGATIVE_INFINITY}, x -> new float[] {NEGATIVE_INFINITY, x}),
            List.of(
                x -> new float[] {x % 9 == 0 ? NaN : 1}, x -> new float[] {x % 9 == 0 ? NaN : 2}),
            List.of(x -> new float[] {NaN}, x -> new float[] {x}));
    for (List<IntFunction<float[]>> pair : versions) {
      try (ScoredNode<float[]> node = serving(pair.get(0), pair.get(1))) {
        node.await(node.registry().release(ScoredNode.MODEL, "2"));
        node.sim.run(Duration.ofSeconds(10));

        assertThat(node.answers.get(node.answers.size() - 1).version()).isEqualTo("2");
      }
    }
  }
}
