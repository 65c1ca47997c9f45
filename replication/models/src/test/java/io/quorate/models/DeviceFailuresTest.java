package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.RefusedException;
import io.quorate.resilience.serving.BrokenDeviceException;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Releases versions whose computation finds invalid inputs, or breaks its device. */
@Tag("slow")
class DeviceFailuresTest {
  @Test
  void rejected_answers_reach_no_caller_and_do_not_count_against_a_version() {
    try (Replicas all = Replicas.of("a")) {
      all.release("one");
      all.isOutside = input -> input % 5 == 0;
      all.traffic(50);
      all.release("two");

      assertThat(all.status("a").main()).contains("two");
      assertThat(all.status("a").problem()).isEmpty();
      assertThat(all.answers).containsOnlyKeys("one", "two", "failed");
      all.paused = true;
      all.isOutside = input -> true;
      assertThat(all.failureOf(all.call("a", "ann"))).isInstanceOf(IllegalArgumentException.class);
    }
  }

  @Test
  void a_scorer_can_check_the_answers_of_its_model() {
    try (Replicas all = Replicas.of("a")) {
      all.publish("one");
      all.isOutside = input -> input == 5;
      ReleaseOptions plan = ReleaseOptions.defaults();

      assertThat(all.failureOf(all.first().release(MODEL, "one", plan, gateOn(5))))
          .isInstanceOf(RefusedException.class)
          .hasMessageContaining("outside its table");
      all.await(all.first().release(MODEL, "one", plan, gateOn(6)));
    }
  }

  private static ReleaseGate<Integer, String> gateOn(int input) {
    return ReleaseGate.of(model -> {
      model.predict(List.of(input)).forEach(model::checkAnswer);
      return 1;
    });
  }

  /**
   * Releases a version whose first call makes the application close the replica.
   *
   * @param breaks true if that call breaks the device, for both versions
   */
  private static CompletableFuture<Void> releaseClosing(Replicas all, boolean breaks) {
    Set<String> reached = new TreeSet<>();
    all.release("one");
    all.withoutCallsToMembers().traffic(12);
    all.run(10);
    all.onCall =
        (node, word, _) -> {
          if (word.equals("two")) {
            all.closeSoon(node);
            reached.add(node);
          }
          if (breaks && reached.contains(node)) {
            throw new BrokenDeviceException("device-side assert", null);
          }
        };
    all.publish("two");
    return all.first().release(MODEL, "two");
  }

  @Test
  void an_orderly_stop_after_a_broken_device_counts_as_a_crash() {
    try (Replicas all = Replicas.fleet(1, 6)) {
      assertThat(all.failureOf(releaseClosing(all, true)))
          .hasMessageContaining("2 processes ended");
    }
  }

  @Test
  void control_an_orderly_stop_with_a_working_device_is_no_crash() {
    try (Replicas all = Replicas.fleet(1, 6)) {
      CompletableFuture<Void> release = releaseClosing(all, false);
      all.until(() -> all.crashes > 4 || release.isDone());

      assertThat(release).isNotCompletedExceptionally();
      assertThat(all.crashes).isGreaterThan(4);
    }
  }
}
