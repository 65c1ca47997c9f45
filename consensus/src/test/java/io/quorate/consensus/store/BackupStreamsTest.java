package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.core.Environment;
import io.quorate.core.codec.Codec;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests backups with real threads and files. */
@Timeout(60)
class BackupStreamsTest {
  private static final int ITEMS = 30;

  private Environment environment;
  private ConsistentStore<String, byte[]> store;

  @BeforeEach
  void fill(@TempDir Path directory) {
    environment = Environment.local(directory, "a").get(0);
    store = open("source");
    IntStream.range(0, ITEMS)
        .mapToObj(i -> store.put("key-" + i, new byte[20_000]))
        .toList()
        .forEach(CompletableFuture::join);
    store.node().snapshot().join();
  }

  private ConsistentStore<String, byte[]> open(String name) {
    ConsistentStore<String, byte[]> opened =
        ConsistentStore.open(
            Raft.open(environment),
            name,
            List.of(environment.self()),
            Codec.STRING,
            Codec.BYTES,
            StoreOptions.defaults().withOnDisk(true));
    opened.ready().join();
    return opened;
  }

  @AfterEach
  void close() {
    environment.close();
  }

  @Test
  void a_backup_that_waits_for_its_stream_delays_no_other() throws Exception {
    CompletableFuture<Void> writing = new CompletableFuture<>();
    CompletableFuture<Void> release = new CompletableFuture<>();
    CompletableFuture<Long> waiting =
        store.backup(
            stream(() -> {
              writing.complete(null);
              release.join();
            }));
    writing.get();

    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    assertThat(store.backup(bytes).get()).isEqualTo(ITEMS);
    assertThat(open("target").restore(new ByteArrayInputStream(bytes.toByteArray())).get())
        .isEqualTo(ITEMS);

    release.complete(null);
    assertThat(waiting.get()).isEqualTo(ITEMS);
  }

  @Test
  void a_stream_that_sets_the_interrupt_flag_closes_no_file_of_the_store() {
    assertThat(store.backup(stream(() -> Thread.currentThread().interrupt())).join())
        .isEqualTo(ITEMS);

    assertThat(store.get("key-1").join()).isPresent();
  }

  private static OutputStream stream(Runnable write) {
    return new OutputStream() {
      @Override
      public void write(int b) {
        write.run();
      }

      @Override
      public void write(byte[] bytes, int from, int length) {
        write.run();
      }
    };
  }
}
