package io.quorate.examples.services;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.examples.JavaProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ServicesTest {
  @TempDir Path directory;

  @Tag("slow")
  @Test
  void the_scheduler_repeats_the_run_whose_node_has_died() throws Exception {
    List<String> runs = run(Scheduler.class);

    assertThat(runs.stream().distinct())
        .containsExactly("run 1", "run 2", "run 3", "run 4", "run 5");
    assertThat(runs).filteredOn("run 3"::equals).hasSizeGreaterThan(1);
  }

  @Tag("slow")
  @Test
  void the_feature_store_has_the_same_features_for_predictions_and_for_training() throws Exception {
    assertThat(run(FeatureStore.class))
        .containsExactly(
            "for a prediction: Row[values={SPENT=42.0, LARGEST=30.0}, age=Optional[PT1H]]",
            "for training: Row[values={SPENT=0.0, LARGEST=0.0}, age=Optional.empty]",
            "for training: Row[values={SPENT=30.0, LARGEST=30.0}, age=Optional[PT45H]]");
  }

  @Tag("slow")
  @Test
  void the_order_pipeline_charges_each_order_once() throws Exception {
    assertThat(run(OrderPipeline.class))
        .containsExactly(
            "order-3: free, java.lang.NumberFormatException: For input string: \"free\"",
            "ada owes 750");
  }

  @Tag("slow")
  @Test
  void the_model_client_always_has_an_answer() throws Exception {
    assertThat(run(ModelClient.class))
        .containsExactly("books for ada", "books for bob", "books for ada, bestsellers");
  }

  @Tag("slow")
  @Test
  void the_permit_never_has_two_holders() throws Exception {
    assertThat(run(LeaseSimulation.class)).containsExactly("400 handovers, never two holders");
  }

  @ParameterizedTest
  @ValueSource(
      classes = {
        FeatureStore.class,
        LeaseSimulation.class,
        ModelClient.class,
        OrderPipeline.class,
        Scheduler.class
      })
  void each_service_has_less_than_120_lines(Class<?> service) throws IOException {
    assertThat(Files.readAllLines(JavaProcess.sourceOf(service))).hasSizeBetween(10, 119);
  }

  private List<String> run(Class<?> service) throws Exception {
    return JavaProcess.run(directory, Jvm.QUICK, service);
  }
}
