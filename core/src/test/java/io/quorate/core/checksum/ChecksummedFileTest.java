package io.quorate.core.checksum;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class ChecksummedFileTest {
  private final Storage storage = Storage.inMemory();
  private final ByteWriter content = new ByteWriter().int32(0x01020304);

  @Test
  void the_content_is_followed_by_its_crc32c() {
    assertThat(HexFormat.of().formatHex(ChecksummedFile.encode(content)))
        .isEqualTo("01020304" + "29308cf4");
  }

  @Test
  void a_file_is_missing_until_it_is_written_and_is_read_without_its_checksum() {
    assertThat(ChecksummedFile.find(storage, "file", 8)).isEmpty();

    ChecksummedFile.write(storage, "file", content);

    ByteReader in = ChecksummedFile.find(storage, "file", 8).orElseThrow();
    assertThat(in.int32()).isEqualTo(0x01020304);
    assertThat(in.remaining()).isZero();
  }

  @Test
  void a_changed_shortened_or_oversized_file_is_damaged() {
    byte[] whole = ChecksummedFile.encode(content);
    for (int at = 0; at < whole.length; at++) {
      byte[] changed = whole.clone();
      changed[at] ^= 1;
      assertDamaged(changed, 8);
      assertDamaged(Arrays.copyOf(whole, at), 8);
    }
    assertDamaged(whole, 7);
  }

  private void assertDamaged(byte[] bytes, int maxBytes) {
    storage.replace("state", bytes);
    assertThatThrownBy(() -> ChecksummedFile.find(storage, "state", maxBytes))
        .isInstanceOf(CorruptionException.class)
        .hasMessageContaining("state");
  }
}
