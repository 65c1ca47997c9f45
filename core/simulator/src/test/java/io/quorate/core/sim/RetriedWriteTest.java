package io.quorate.core.sim;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RetriedWriteTest {
  @Test
  void retries_on_a_full_disk_are_kept_only_once() {
    Inode file = new Inode(1);
    for (byte attempt = 1; attempt < 100; attempt++) {
      file.write(0, new byte[] {attempt, attempt});
      file.dropSupersededAttempt();
    }

    assertThat(file.pendingBytes()).isEqualTo(2);
    file.sync(true);
    assertThat(file.durableBytes()).containsExactly(99, 99);
  }
}
