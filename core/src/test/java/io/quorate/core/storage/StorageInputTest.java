package io.quorate.core.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.io.StorageInput;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class StorageInputTest {
  @Test
  void it_reads_the_part_that_was_asked_for() throws Exception {
    byte[] bytes = new byte[200_000];
    new Random(1).nextBytes(bytes);
    try (Storage storage = new MemoryStorage();
        StorageFile file = storage.create("f")) {
      file.write(0, ByteBuffer.wrap(bytes));

      assertThat(new StorageInput(file, 10, 150_000).readAllBytes())
          .isEqualTo(Arrays.copyOfRange(bytes, 10, 150_000));
      assertThat(new StorageInput(file, 199_999).readAllBytes()).containsExactly(bytes[199_999]);
      assertThat(new StorageInput(file, 200_000).read()).isEqualTo(-1);
    }
  }
}
