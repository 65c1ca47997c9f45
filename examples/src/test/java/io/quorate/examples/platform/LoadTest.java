package io.quorate.examples.platform;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LoadTest {
  @Test
  void questions_that_a_stalled_sender_has_missed_fail_unsent_and_count_in_the_percentiles()
      throws Exception {
    Front.Answer answer = new Front.Answer(new Prediction(0, 1, 1, true), NodeId.of("eu-1"), true);
    CompletableFuture<Void> stalled = new CompletableFuture<>();
    Load load =
        new Load(
            (region, user, text) -> {
              if (!stalled.isDone()) {
                Waiting.untilNanos(System.nanoTime() + 2 * Front.LOCAL_DEADLINE.toNanos());
                stalled.complete(null);
              }
              return CompletableFuture.completedFuture(answer);
            },
            List.of(new Exam.Question("Ada", 0)),
            1_000);
    stalled.get(1, TimeUnit.MINUTES);
    load.stop();

    long offered = load.answered() + load.failed();
    assertThat(offered - load.sent()).isGreaterThanOrEqualTo(250);
    assertThat((long) load.latencies().count()).isEqualTo(offered);
    assertThat(load.latencies().millis(1)).isGreaterThanOrEqualTo(600);
    assertThat(load.availability()).isEqualTo((double) load.answered() / offered);
  }
}
