package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.util.ResourceLeakDetector;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Goal T10: what the exchange of gradients leaves behind, over real sockets. */
@Tag("campaign")
class ExchangeTest {
  private static final int PARAMETERS = 300_000;
  /** Half a vector; four go up and one comes down in each step. */
  private static final int LIMIT_BYTES = 2 * PARAMETERS;

  private final ResourceLeakDetector.Level level = ResourceLeakDetector.getLevel();

  @BeforeEach
  void doNotTrackBuffers() {
    // Tracking each buffer allocates more than everything else together.
    ResourceLeakDetector.setLevel(ResourceLeakDetector.Level.DISABLED);
  }

  @AfterEach
  void trackBuffersAgain() {
    ResourceLeakDetector.setLevel(level);
  }

  @Test
  void a_step_like_the_one_before_allocates_no_vector_anywhere() throws Exception {
    assertThat(lowerQuartileBytes(0)).isLessThan(LIMIT_BYTES);
  }

  @Test
  void control_half_a_vector_more_is_noticed() throws Exception {
    assertThat(lowerQuartileBytes(LIMIT_BYTES / Exchange.SHARDS + 1)).isGreaterThan(LIMIT_BYTES);
  }

  /** A busy machine adds to the allocation of many steps, and a missing reuse to that of all. */
  private static long lowerQuartileBytes(int wastedBytes) throws Exception {
    List<Long> steps = Exchange.run(PARAMETERS, 120, 60, wastedBytes).allocations();
    return steps.stream().sorted().toList().get(steps.size() / 4);
  }
}
