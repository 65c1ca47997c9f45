package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The cost of an all-reduce among 128 workers. */
class LargeReductionTest {
  /** All workers share one heap, and 128 need more than a test has. */
  @Tag("campaign")
  @Test
  void a_step_of_128_workers_takes_at_most_two_fifths_longer_than_a_ring() throws Exception {
    Process process = Jvm.of("-Xmx5g").process(ManyWorkers.class).redirectErrorStream(true).start();
    try {
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      System.out.print(output);
      assertThat(process.waitFor()).as(output).isZero();
    } finally {
      process.destroyForcibly();
    }
  }

  static final class ManyWorkers {
    public static void main(String[] arguments) {
      ReductionTest.assertCost(128, 1.4);
    }
  }
}
