package io.quorate.core.wal;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;

class SegmentCleanerTest {
  private static final int SEGMENT_BYTES = 2 << 20;

  private long readBytes;

  private <T> T counting(Class<T> type, T target) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              if (method.getName().equals("read") && arguments[1] instanceof ByteBuffer bytes) {
                readBytes += bytes.remaining();
              }
              try {
                Object result = method.invoke(target, arguments);
                return result instanceof StorageFile file
                    ? counting(StorageFile.class, file)
                    : result;
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }

  @Test
  void a_segment_is_read_only_up_to_its_last_live_entry() {
    WalOptions options =
        WalOptions.of("node").withMaxRecordBytes(16 << 10).withSegmentBytes(SEGMENT_BYTES);
    WalHarness wal = new WalHarness(counting(Storage.class, Storage.inMemory()), options, 0);
    wal.log(1).append("idle".getBytes(StandardCharsets.UTF_8));
    LogicalLog busy = wal.log(2);
    readBytes = 0;
    for (int i = 1; i <= 1_100; i++) {
      busy.append(new byte[10_000]);
      busy.dropPrefix(i);
      wal.settle();
    }

    // The first segment has 1 MiB.
    assertThat(readBytes).isBetween(1L, 512L << 10);
    assertThat(wal.entries(1)).containsExactly("idle");
    wal.close();
  }
}
