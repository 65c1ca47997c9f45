package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

/** The digests in the names of models. */
class ModelNameDigestTest {
  @Test
  void the_digest_of_a_gradient_keeps_its_value_and_needs_no_copy() {
    float[] gradient = new float[4_000_003];
    for (int i = 0; i < gradient.length; i++) {
      gradient[i] = i;
    }
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();

    String digest = ModelNameDigest.of(gradient, 2);

    long allocated = threads.getCurrentThreadAllocatedBytes() - before;
    assertThat(digest).isEqualTo("c4b10d82f1da");
    assertThat(allocated).isLessThan(gradient.length);
  }
}
