package io.quorate.benchmarks;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.rocksdb.BlockBasedTableConfig;
import org.rocksdb.BloomFilter;
import org.rocksdb.CompressionType;
import org.rocksdb.FlushOptions;
import org.rocksdb.LRUCache;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.WriteOptions;

/**
 * Random reads of ten million keys from one store on disk. Quorate has a heap of 512 MB and RocksDB
 * a block cache of that size; both use the page cache. Later runs reuse the files.
 */
final class DiskReadWorkload {
  private static final long KEYS = 10_000_000;
  private static final long CACHE_BYTES = 512L << 20;
  private static final String FILLED = "filled";

  private DiskReadWorkload() {}

  static WorkloadFactory.Workload quorate(Path directory, byte[] value) throws Exception {
    ConsistentStore<byte[], byte[]> store =
        ConsistentStore.open(
            Raft.open(Environment.local(directory, "a").get(0)),
            "large",
            List.of(NodeId.of("a")),
            Codec.BYTES,
            Codec.BYTES,
            StoreOptions.defaults().withOnDisk(true));
    store.ready().get(5, TimeUnit.MINUTES);
    if (!Files.exists(directory.resolve(FILLED))) {
      WorkloadFactory.fill(KEYS, 4096, number -> store.put(WorkloadFactory.key(number), value));
      Files.createFile(directory.resolve(FILLED));
    }
    cache(directory);
    return (row, seconds) ->
        ClosedLoop.run(
            1,
            row.depth(),
            seconds,
            () -> store.get(randomKey(), Read.LINEARIZABLE).thenApply(Optional::orElseThrow));
  }

  /** RocksDB's reads block, so one thread for each processor calls it directly. */
  static WorkloadFactory.Workload rocksDb(Path directory, byte[] value) throws Exception {
    RocksDB.loadLibrary();
    Options options =
        new Options()
            .setCreateIfMissing(true)
            .setCompressionType(CompressionType.NO_COMPRESSION)
            .setTableFormatConfig(
                new BlockBasedTableConfig()
                    .setFilterPolicy(new BloomFilter(10))
                    .setBlockCache(new LRUCache(CACHE_BYTES)));
    RocksDB database = RocksDB.open(options, directory.toString());
    if (!Files.exists(directory.resolve(FILLED))) {
      try (WriteOptions writes = new WriteOptions().setDisableWAL(true);
          FlushOptions flush = new FlushOptions().setWaitForFlush(true)) {
        for (long number = 0; number < KEYS; number++) {
          database.put(writes, WorkloadFactory.key(number), value);
        }
        database.flush(flush);
      }
      Files.createFile(directory.resolve(FILLED));
    }
    cache(directory);
    int callers = Runtime.getRuntime().availableProcessors();
    return (row, seconds) -> ClosedLoop.run(callers, 1, seconds, () -> read(database));
  }

  private static CompletableFuture<byte[]> read(RocksDB database) {
    try {
      return CompletableFuture.completedFuture(
          Optional.ofNullable(database.get(randomKey())).orElseThrow());
    } catch (RocksDBException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Reads the sorted files once, so that both products begin with them in the page cache. */
  private static void cache(Path directory) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocateDirect(1 << 20);
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path file : paths.filter(DiskReadWorkload::isSorted).toList()) {
        try (FileChannel channel = FileChannel.open(file)) {
          while (channel.read(buffer) >= 0) {
            buffer.clear();
          }
        } catch (NoSuchFileException e) {
          System.err.println("merged meanwhile: " + file);
        }
      }
    }
  }

  private static boolean isSorted(Path file) {
    return file.getFileName().toString().matches("run-.*|.*\\.sst");
  }

  private static byte[] randomKey() {
    return WorkloadFactory.key(ThreadLocalRandom.current().nextLong(KEYS));
  }
}
