package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Standardizing, and the selection of an earlier version's features. */
class FeatureScalerTest {
  private static final FeatureScaler SCALER = new FeatureScaler(List.of("time", "flag"));
  private static final Map<String, String> FITTED =
      SCALER.fit(
          List.of(
              List.of(new TorchClassifier.Example(new double[] {1e12 - 2, 1}, 0)),
              List.of(new TorchClassifier.Example(new double[] {1e12 + 2, 1}, 1))));

  @Test
  void large_and_constant_features_get_a_usable_scale() {
    assertThat(SCALER.scale(FITTED).apply(new double[] {1e12 + 6, 0})).containsExactly(3, -1);
  }

  @Test
  void a_feature_that_varies_only_by_rounding_counts_as_constant() {
    Map<String, String> fitted =
        SCALER.fit(
            List.of(
                List.of(new TorchClassifier.Example(new double[] {0.1 + 0.2, 0}, 0)),
                List.of(new TorchClassifier.Example(new double[] {0.3, 1}, 1)),
                List.of(new TorchClassifier.Example(new double[] {0.7 - 0.4, 1}, 1))));

    assertThat(SCALER.scale(fitted).apply(new double[] {0.3f, 1})[0]).isBetween(-1e-6, 1e-6);
  }

  @Test
  void a_version_takes_its_features_by_name() {
    FeatureScaler later = new FeatureScaler(List.of("flag", "added", "time"));

    assertThat(later.scale(FITTED).apply(new double[] {0, 9, 1e12 + 6})).containsExactly(3, -1);
    assertThatThrownBy(() -> new FeatureScaler(List.of("time")).scale(FITTED))
        .hasMessage("features must include the model's [time, flag], were [time]");
  }

  @Test
  void values_without_positions_follow_the_present_features() {
    Map<String, String> own = new TreeMap<>(FITTED);
    own.keySet().removeIf(key -> key.endsWith(".position"));

    assertThat(SCALER.scale(own).apply(new double[] {1e12 + 6, 0})).containsExactly(3, -1);
  }

  @Test
  void bad_features_are_named() {
    assertThatThrownBy(() -> SCALER.scale(FITTED).apply(new double[] {1, Double.NaN}))
        .hasMessage("feature flag must be finite, was NaN");
    assertThatThrownBy(() -> SCALER.scale(FITTED).apply(new double[3]))
        .hasMessageContaining("had 3 values");
  }
}
