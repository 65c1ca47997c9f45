package io.quorate.consensus.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class DeletionsFormatTest {
  @Test
  void the_bytes_of_version_1_never_change() {
    Storage storage = Storage.inMemory();

    new GroupDeletionMarkers(storage).add("g", 5);

    try (StorageFile file = storage.openToRead("raft-premises/deleted-g")) {
      byte[] bytes = new byte[(int) file.size()];
      file.read(0, ByteBuffer.wrap(bytes));
      assertThat(HexFormat.of().formatHex(bytes)).isEqualTo("01" + "00000005" + "48920d85");
    }
    assertThat(new GroupDeletionMarkers(storage).birth("g", 1)).isEqualTo(5L << 32 | 1);
  }
}
