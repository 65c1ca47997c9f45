package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class ArchiveTest {
  private static final ArchiveFormat.Trailer TRAILER =
      new ArchiveFormat.Trailer(
          new TreeMap<>(Map.of("a/b", "no")), new TreeMap<>(Map.of("c/d", 300L)), List.of("x"));

  private static byte[] archive() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    ArchiveFormat.Writer writer =
        new ArchiveFormat.Writer(bytes, new ArchiveFormat.Header("q", 1, "", List.of()));
    writer.beginSection("c/d");
    writer.chunk(new byte[] {7});
    writer.endSection(1);
    writer.end(TRAILER);
    return bytes.toByteArray();
  }

  private static Optional<ArchiveFormat.Trailer> read(byte[] bytes) throws IOException {
    ArchiveFormat.Reader reader = new ArchiveFormat.Reader(new ByteArrayInputStream(bytes));
    while (reader.nextSection().isPresent()) {
      for (var chunk = reader.nextChunk(); chunk.isPresent(); chunk = reader.nextChunk()) {
        assertThat(chunk.get()).containsExactly(7);
      }
    }
    return reader.trailer();
  }

  @Test
  void the_version_and_the_trailer_have_pinned_bytes() throws IOException {
    assertThat(HexFormat.of().formatHex(archive()))
        .startsWith("51524133")
        .endsWith("04040103612f62026e6f0103632f64ac020178");
    assertThat(read(archive())).contains(TRAILER);
  }

  @Test
  void every_truncation_and_every_changed_byte_is_noticed() throws IOException {
    byte[] good = archive();
    for (int i = 0; i < good.length; i++) {
      byte[] cut = Arrays.copyOf(good, i);
      byte[] changed = good.clone();
      changed[i] ^= 0x40;
      assertThatThrownBy(() -> read(cut)).isInstanceOf(IOException.class);
      assertThatThrownBy(() -> read(changed)).isInstanceOf(IOException.class);
    }
  }
}
