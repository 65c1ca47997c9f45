package io.quorate.core.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClosingDeadlineTest {
  @ParameterizedTest
  @CsvSource({
    "HOOKS, 30000",
    "HOOKS JOBS DELIVERIES, 29000 500 500",
    "HOOKS HOOKS JOBS, 25000 4000 1000"
  })
  void stages_that_hang_share_one_deadline_and_the_first_gets_most_of_it(
      String stages, String millis) {
    OwnedComponents components = new OwnedComponents();
    Stream.of(("NOTICE " + stages).split(" "))
        .map(ClosingStage::valueOf)
        .forEach(
            stage -> components.onClose(new ClosingStage.Staged(stage, CompletableFuture::new)));
    components.waited(components.endNewest().orElseThrow(), 0);
    List<String> timeouts = new ArrayList<>();

    while (!components.isDone()) {
      OwnedComponents.Ending ending = components.endNewest().orElseThrow();
      long nanos = components.workTimeoutNanos();
      components.waited(ending, nanos);
      timeouts.add(Long.toString(nanos / 1_000_000));
    }

    assertThat(String.join(" ", timeouts)).isEqualTo(millis);
  }
}
