package io.quorate.s3;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The cache gives the bytes of its source, however small or broken its disk is. */
class RangeCacheTest {
  private static final int MIB = 1 << 20;

  @TempDir Path directory;
  private final byte[] content = new byte[3 * MIB + 17];
  private int requests;
  private final RangeCache.Source source =
      (from, to) -> {
        requests++;
        return Arrays.copyOfRange(content, (int) from, (int) to);
      };

  @ParameterizedTest
  @ValueSource(ints = {0, 70_000, MIB, 16 * MIB})
  void interleaved_streams_read_the_right_bytes(int cacheBytes) throws IOException {
    readAtRandom(new RangeCache(directory, cacheBytes));
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void streams_work_without_a_usable_directory() throws IOException {
    readAtRandom(new RangeCache(directory.resolve("missing"), MIB));
  }

  private void readAtRandom(RangeCache cache) throws IOException {
    SplittableRandom random = new SplittableRandom(1);
    random.nextBytes(content);
    int[] positions = new int[6];
    RangeInput[] streams = new RangeInput[positions.length];
    Arrays.setAll(streams, i -> new RangeInput(cache, source, content.length, 0));
    for (int round = 0; round < 600; round++) {
      int i = random.nextInt(streams.length);
      if (random.nextInt(8) == 0) {
        streams[i].close();
        positions[i] = random.nextInt(content.length);
        streams[i] = new RangeInput(cache, source, content.length, positions[i]);
      }
      int length = random.nextInt(100_000);
      int end = Math.min(content.length, positions[i] + length);
      assertThat(streams[i].readNBytes(length))
          .isEqualTo(Arrays.copyOfRange(content, positions[i], end));
      positions[i] = end;
    }
  }

  @Test
  void a_leased_range_is_fetched_once_and_is_not_evicted() throws IOException {
    RangeCache cache = new RangeCache(directory, MIB);
    RangeCache.Range first = cache.lease(source, 0, MIB).orElseThrow();

    assertThat(first.read(5, 10)).isPresent();
    assertThat(cache.lease(source, MIB, MIB + 1)).isEmpty();
    assertThat(first.read(MIB - 1, 10).orElseThrow()).hasSize(1);
    assertThat(requests).isOne();

    first.release();
    assertThat(cache.lease(source, MIB, MIB + 1)).isPresent();
    assertThat(cache.find(source, 0)).isEmpty();
  }
}
