package io.quorate.core.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.storage.ForwardingStorage;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.DiskWaitMonitor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MonitoredStorageTest {
  private long nowNanos;
  private final DiskWaitMonitor monitor = new DiskWaitMonitor(() -> nowNanos);
  private final List<Long> overdueMillis = new ArrayList<>();

  /** Each sync takes 12 s, and then fails. */
  private final Storage storage =
      new MonitoredStorage(
          new ForwardingStorage(Storage.inMemory()) {
            @Override
            protected StorageFile wrap(StorageFile file) {
              return new ForwardingFile(file) {
                @Override
                public void force(boolean metadata) {
                  nowNanos += 12_000_000_000L;
                  overdueMillis.add(monitor.overdueMillis());
                  throw new StorageException("detached");
                }
              };
            }
          },
          monitor);

  @ParameterizedTest
  @CsvSource({"0, 12000", "5000000, 7000"})
  void a_sync_is_overdue_until_it_ends_and_a_large_one_gets_more_time(int bytes, long millis) {
    try (StorageFile file = storage.create("log")) {
      file.write(0, ByteBuffer.allocate(bytes));
      assertThatThrownBy(() -> file.force(false)).hasMessage("detached");
    }
    assertThat(overdueMillis).containsExactly(millis);
    assertThat(monitor.overdueMillis()).isZero();
  }

  @Test
  void the_sync_of_a_replaced_file_counts_but_the_time_of_its_writer_does_not() {
    assertThatThrownBy(() ->
            storage.replace(
                "index",
                file -> {
                  file.write(0, ByteBuffer.allocate(1_000_000));
                  nowNanos += 60_000_000_000L;
                }))
        .hasMessage("detached");

    assertThat(overdueMillis).containsExactly(11_000L);
    assertThat(monitor.overdueMillis()).isZero();
  }

  @Test
  void only_the_first_sync_of_an_opened_file_gets_time_for_earlier_writes() {
    try (StorageFile file = storage.create("shard")) {
      file.write(0, ByteBuffer.allocate(1_000_000));
    }
    try (StorageFile file = storage.open("shard")) {
      assertThatThrownBy(() -> file.force(false)).hasMessage("detached");
      assertThatThrownBy(() -> file.force(false)).hasMessage("detached");
    }

    assertThat(overdueMillis).containsExactly(11_000L, 12_000L);
  }
}
