package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.Codec;
import io.quorate.replication.eventual.EventualStore;
import java.io.OutputStream;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Scans a store whose first write has found the disk full. */
class FullDiskScanTest {
  @AutoClose private final OperatedStores shop = new OperatedStores(1);

  /** Without a pause, the read begins before the store has found the disk full. */
  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void a_backup_names_the_full_disk_instead_of_waiting_for_room(int pauseSeconds) {
    EventualStore<String, String> store =
        EventualStore.open(shop.cluster("n1"), "clicks", Codec.STRING, Codec.STRING);
    shop.await(store.ready());
    shop.node("n1").disk().freeBytes(0);
    CompletableFuture<?> write = store.put("key", "value");
    shop.run(pauseSeconds);
    assertThat(write).isNotDone();

    CompletableFuture<Long> backup = store.backup(OutputStream.nullOutputStream());
    shop.run(15);

    assertThat(backup).isDone();
    assertThatThrownBy(backup::join).hasMessageContaining("waits for room");
    shop.node("n1").disk().restoreCapacity();
    shop.run(5);
    assertThat(shop.await(store.backup(OutputStream.nullOutputStream()))).isOne();
  }
}
