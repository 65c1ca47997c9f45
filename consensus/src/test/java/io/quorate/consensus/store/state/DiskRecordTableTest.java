package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.replica.FileBackedFrozenState;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.lsm.RunReaderPool;
import io.quorate.core.storage.Storage;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.ref.WeakReference;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** The heap that records on disk use. */
class DiskRecordTableTest {
  private static final byte[] KEY = {1};
  private static final int VALUE_BYTES = 64 << 10;

  private final SplittableRandom names = new SplittableRandom(1);
  private final Storage storage = Storage.inMemory();
  private final DiskRecordTable records =
      new DiskRecordTable(
          new RunFolder(storage, "state", Runnable::run, Runnable::run, names::nextLong),
          new RunReaderPool(name -> Runnable::run, () -> 0));

  @Test
  void a_waiting_cleanup_keeps_no_flushed_value_in_the_heap() throws IOException {
    storage.createDirectories("state");
    WeakReference<byte[]> value = put();
    System.gc();
    assertThat(value.refersTo(null)).as("collected before the snapshot").isFalse();

    Runnable cleanup = writeSnapshot();
    System.gc();

    assertThat(value.refersTo(null)).as("collected after the snapshot").isTrue();
    cleanup.run();
    assertThat(records.get(KEY).value()).hasSize(VALUE_BYTES);
  }

  private WeakReference<byte[]> put() {
    byte[] value = new byte[VALUE_BYTES];
    records.put(KEY, new StoreRecord(value, 1, 0));
    return new WeakReference<>(value);
  }

  private Runnable writeSnapshot() throws IOException {
    FileBackedFrozenState frozen =
        (FileBackedFrozenState) records.snapshot(new SnapshotHeader(1, false));
    frozen.writeTo(OutputStream.nullOutputStream());
    return frozen.cleanup();
  }
}
