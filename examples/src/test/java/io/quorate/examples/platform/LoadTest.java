package io.quorate.examples.platform;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LoadTest {
  private final Front.Answer answer =
      new Front.Answer(new Prediction(0, 1, 1, true), NodeId.of("eu-1"), true);

  @Test
  void questions_that_a_stalled_sender_has_missed_fail_unsent_and_count_in_the_percentiles()
      throws Exception {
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

  @Test
  void the_count_of_failures_never_falls_while_answers_arrive() throws Exception {
    Load load =
        new Load(
            (region, user, text) -> CompletableFuture.completedFuture(answer),
            List.of(new Exam.Question("Ada", 0)),
            100_000);
    long highest = 0;
    long largestFall = 0;
    while (load.sent() < 50_000) {
      long failed = load.failed();
      highest = Math.max(highest, failed);
      largestFall = Math.max(largestFall, highest - failed);
    }
    load.stop();

    assertThat(largestFall).isZero();
  }
}
