package io.quorate.core.pubsub.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.pubsub.host.BlockRecipe.Part;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class BlockRecipeTest {
  private static final byte[] BLOCK = bytes("123456789");
  private static final List<Part> PARTS =
      List.of(new Part(1, 2, 0, 1), new Part(3, 1, 0, 4), new Part(5, 3, 1, 0));
  private static final byte[] RECIPE =
      HexFormat.of().parseHex("0109e306928303" + "0131000102" + "00000401" + "0135010003" + "39");

  private final Storage storage = Storage.inMemory();

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  private StorageFile file(String name, String content) {
    StorageFile file = storage.create(name);
    file.write(0, ByteBuffer.wrap(bytes(content)));
    return file;
  }

  @Test
  void the_format_keeps_its_bytes() {
    assertThat(BlockRecipe.encode(BLOCK, BLOCK.length, PARTS)).isEqualTo(RECIPE);
    assertThat(BlockRecipe.assemble(RECIPE, List.of(file("a", "-23-4"), file("b", "678-"))))
        .isEqualTo(BLOCK);
  }

  @Test
  void a_part_that_was_cut_off_is_reported_with_its_file() {
    List<StorageFile> files = List.of(file("first", "-23-4"), file("second", "67"));

    assertThatThrownBy(() -> BlockRecipe.assemble(RECIPE, files))
        .isInstanceOf(CorruptionException.class)
        .hasMessageContainingAll("first", "second");
  }

  @Test
  void the_messages_of_one_of_very_many_partitions_are_too_scattered_to_be_read_in_place() {
    assertThat(BlockRecipe.areScattered(everyKibibyteOf(16), 64 << 10)).isFalse();
    assertThat(BlockRecipe.areScattered(everyKibibyteOf(32), 64 << 10)).isTrue();
    assertThat(BlockRecipe.areScattered(everyKibibyteOf(1_000), 64 << 10)).isTrue();
  }

  private static List<Part> everyKibibyteOf(long partitions) {
    return IntStream.range(0, 64)
        .mapToObj(i -> new Part(i << 10, 1 << 10, 0, i * partitions << 10))
        .toList();
  }
}
