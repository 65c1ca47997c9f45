package io.quorate.core.pubsub.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Clock;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class WallTimeConverterTest {
  private static final long HOUR = 3_600_000;

  private long wallMillis = 1_700_000_000_000L;
  private long monotonicMillis = 5_000;

  private final Storage storage = Storage.inMemory();
  private final WallTimeOffsetFile file = new WallTimeOffsetFile(storage, "times", Runnable::run);
  private WallTimeConverter times = start();

  private WallTimeConverter start() {
    Clock clock =
        new Clock() {
          @Override
          public long monotonicNanos() {
            return monotonicMillis * 1_000_000;
          }

          @Override
          public long wallMillis() {
            return wallMillis;
          }
        };
    WallTimeConverter started = new WallTimeConverter(clock, file::write);
    started.restore(file.read());
    return started;
  }

  private void pass(long millis) {
    wallMillis += millis;
    monotonicMillis += millis;
  }

  @Test
  void a_time_without_a_leader_moves_later_entries_only() {
    long first = wallMillis;
    times.applied(1, 0);
    pass(1_000);
    times.applied(1, 1_000);
    pass(8 * HOUR);
    times.applied(1, 1_001);
    pass(500);
    times.applied(1, 1_501);

    assertThat(times.wallMillis(0)).isEqualTo(first);
    assertThat(times.wallMillis(1_000)).isEqualTo(first + 1_000);
    assertThat(times.wallMillis(1_001)).isEqualTo(first + 1_000 + 8 * HOUR);
    assertThat(times.wallMillis(1_501)).isEqualTo(wallMillis);
  }

  @Test
  void entries_that_are_applied_late_or_again_get_their_own_times() {
    for (long logged = 0; logged <= HOUR; logged += 1_000) {
      times.applied(1, logged);
    }

    assertThat(times.wallMillis(HOUR)).isEqualTo(wallMillis);
    assertThat(times.wallMillis(0)).isEqualTo(wallMillis - HOUR);
  }

  @Test
  void a_corrected_clock_corrects_old_times() {
    times.applied(1, 0);
    pass(1_000);
    wallMillis -= 24 * HOUR;
    times.applied(1, 1_000);

    assertThat(times.wallMillis(1_000)).isEqualTo(wallMillis);
    assertThat(times.wallMillis(0)).isEqualTo(wallMillis - 1_000);
  }

  @Test
  void replayed_commands_keep_the_times_that_they_had_before_the_restart() {
    long first = wallMillis;
    times.applied(1, 0);
    pass(HOUR);
    times.applied(1, HOUR);
    pass(8 * HOUR);

    times = start();
    times.applied(1, 0);
    times.applied(1, HOUR);
    times.applied(2, HOUR + 1);

    assertThat(times.wallMillis(0)).isEqualTo(first);
    assertThat(times.wallMillis(HOUR)).isEqualTo(first + HOUR);
    assertThat(times.wallMillis(HOUR + 1)).isEqualTo(wallMillis);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_message_in_the_first_millisecond_after_a_pause_is_new(boolean restarts) {
    long first = wallMillis;
    times.applied(1, 0);
    pass(1_000);
    times.applied(1, 1_000);
    times.store();
    pass(8 * HOUR);

    times = restarts ? start() : times;
    times.applied(2, 1_000);

    assertThat(times.wallMillis(999)).isEqualTo(first + 999);
    assertThat(times.wallMillis(1_000)).isEqualTo(wallMillis);
  }

  @Test
  void the_file_has_these_bytes_and_is_ignored_if_it_is_damaged() {
    file.write(new WallTimeConverter.Observed(3, new TreeMap<>(Map.of(258L, -2L))));
    byte[] bytes = new byte[23];
    try (StorageFile written = storage.open("times")) {
      written.read(0, ByteBuffer.wrap(bytes));
    }
    assertThat(HexFormat.of().formatHex(bytes))
        .isEqualTo("010301" + "0000000000000102" + "fffffffffffffffe" + "52142212");
    assertThat(file.read().offsets()).containsEntry(258L, -2L);

    bytes[10] ^= 1;
    storage.replace("times", bytes);

    assertThat(file.read().offsets()).isEmpty();
  }
}
