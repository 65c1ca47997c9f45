package io.quorate.core.pubsub.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class WallTimeOffsetFileTest {
  @Test
  void the_bytes_of_version_1_never_change() {
    Storage storage = Storage.inMemory();
    WallTimeOffsetFile file = new WallTimeOffsetFile(storage, "times", Runnable::run);
    WallTimeConverter.Observed observed =
        new WallTimeConverter.Observed(7, new TreeMap<>(Map.of(2L, 3L)));

    file.write(observed);

    try (StorageFile stored = storage.openToRead("times")) {
      byte[] bytes = new byte[(int) stored.size()];
      stored.read(0, ByteBuffer.wrap(bytes));
      assertThat(HexFormat.of().formatHex(bytes))
          .isEqualTo("010701" + "0000000000000002" + "0000000000000003" + "8192d8a1");
    }
    assertThat(file.read()).isEqualTo(observed);
  }
}
