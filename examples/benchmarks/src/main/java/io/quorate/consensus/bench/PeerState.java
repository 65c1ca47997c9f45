package io.quorate.consensus.bench;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.UnaryOperator;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteOptions;

/** The map of one member of a Raft library that leaves the state to its users. Thread-safe. */
record PeerState(BiConsumer<byte[], byte[]> put, UnaryOperator<byte[]> get, Runnable close) {
  static PeerState inHeap(Path unused) {
    Map<ByteBuffer, byte[]> values = new ConcurrentHashMap<>();
    return new PeerState(
        (key, value) -> values.put(ByteBuffer.wrap(key), value),
        key -> values.get(ByteBuffer.wrap(key)),
        values::clear);
  }

  /** RocksDB writes no log of its own, since the Raft log already has each change. */
  static PeerState inRocksDb(Path directory) {
    RocksDB.loadLibrary();
    Options options = new Options().setCreateIfMissing(true);
    WriteOptions writes = new WriteOptions().setDisableWAL(true);
    RocksDB database = unchecked(() -> RocksDB.open(options, directory.toString()));
    return new PeerState(
        (key, value) ->
            unchecked(
                () -> {
                  database.put(writes, key, value);
                  return null;
                }),
        key -> unchecked(() -> database.get(key)),
        () -> {
          database.close();
          writes.close();
          options.close();
        });
  }

  private interface Call<T> {
    T call() throws RocksDBException;
  }

  private static <T> T unchecked(Call<T> call) {
    try {
      return call.call();
    } catch (RocksDBException e) {
      throw new IllegalStateException(e);
    }
  }
}
