package io.quorate.examples.distance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Bulk transfers fill a link of any length, and send their data once. */
class TransfersTest {
  @TestFactory
  @Tag("campaign")
  Stream<DynamicTest> each_transfer_uses_most_of_the_link() {
    return Arrays.stream(Subject.values())
        .filter(subject -> subject != Subject.LATENCIES)
        .flatMap(
            subject ->
                IntStream.of(1, 150, 300)
                    .mapToObj(
                        millis ->
                            DynamicTest.dynamicTest(
                                subject.label() + " over " + millis + " ms",
                                () -> check(subject, Layout.link(100, millis)))));
  }

  @Test
  void a_checkpoint_fills_a_long_link() {
    check(Subject.CHECKPOINT, Layout.link(100, 300));
  }

  private static void check(Subject subject, Layout layout) {
    try (World world = new SimulatedWorld(subject, layout)) {
      Measurement measured = Measurement.of(world, subject, layout);

      assertThat(measured.share()).as("%s", measured).isGreaterThan(0.7);
      assertThat(measured.traffic()).as("%s", measured).isLessThan(1.25);
      if (measured.usualMillis() > 100) {
        assertThat(measured.besideMillis()).isPositive().isLessThan(2 * measured.usualMillis());
      }
    }
  }
}
