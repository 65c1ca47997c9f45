package io.quorate.consensus.store.access;

import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.codec.block.BlockStream;
import io.quorate.core.future.FailureInspector;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes a store to a stream and restores it, using only the public operations.
 *
 * <pre>
 * a {@link BlockStream} of magic "QRS1", of which the last block is empty, in each block:
 * for each item the key and the value as blocks, and the milliseconds that it has left to live as a
 * varint, 0 for ever
 *
 * or of magic "QRS2", with a further first block: the wall time of the capture in milliseconds (8)
 * </pre>
 *
 * <p>A store without expiring values needs no time, and is written in the first form, which 0.3.0
 * can read. A restore deducts the age of the backup from each time to live.
 */
public final class StoreBackupStream {
  private static final Logger log = LoggerFactory.getLogger(StoreBackupStream.class);
  private static final int MAGIC = 0x51525331;
  private static final int MAGIC_WITH_TIME = 0x51525332;
  private static final int BLOCK_BYTES = 128 << 10;
  private static final int MAX_BLOCK_BYTES = 64 << 20;

  private final StoreAccess access;
  private final BackupExecutorPool threads;

  public StoreBackupStream(StoreAccess access) {
    this.access = access;
    this.threads = BackupExecutorPool.of(access.environment());
  }

  /**
   * A store at one moment.
   *
   * @param nowMillis the log time from which remaining lifetimes are computed
   * @param wallMillis the wall time at that log time
   */
  public record Capture(StoreAccess.Moment moment, long nowMillis, long wallMillis) {}

  public CompletableFuture<Long> write(OutputStream out) {
    return write(UnaryOperator.identity(), out);
  }

  /** Writes each key as {@code keys} returns it, and leaves it out if that is null. */
  public CompletableFuture<Long> write(UnaryOperator<byte[]> keys, OutputStream out) {
    return ReplyFuture.of(
        access.environment(), capture().thenCompose(now -> write(List.of(now), keys, out)));
  }

  /** As above, for several stores of this node in one stream; closes the captures. */
  public CompletableFuture<Long> write(
      List<Capture> captures, UnaryOperator<byte[]> keys, OutputStream out) {
    return snapshot(captures, keys).writeAndRelease(out);
  }

  /** Keeps {@code captures} for a backup. No key has a version above the described index. */
  public Recoverable.Snapshot snapshot(List<Capture> captures, UnaryOperator<byte[]> keys) {
    long index = captures.stream().mapToLong(each -> each.moment().index()).max().orElse(0);
    return Recoverable.Snapshot.of(
        Report.of("index", index),
        out ->
            threads.use(blocking ->
                CompletableFuture.completedFuture(captures)
                    .thenApplyAsync(contained(all -> writeAll(all, keys, out)), blocking)),
        () -> captures.forEach(each -> each.moment().close()));
  }

  /** The store as it is now. Write the result, or close its moment. */
  public CompletableFuture<Capture> capture() {
    return access
        .freeze()
        .thenCompose(now ->
            presentMillis(now)
                .thenApply(
                    millis -> new Capture(now, millis, access.environment().clock().wallMillis())));
  }

  private CompletableFuture<Long> presentMillis(StoreAccess.Moment now) {
    if (!now.expiring()) {
      return CompletableFuture.completedFuture(now.timeMillis());
    }
    return StoreQueries.timeMillis(access)
        .handle((present, error) -> {
          if (error == null) {
            return present.timeMillis();
          }
          // A store that accepts no writes, for example because of a full disk, must still be
          // backed up.
          log.warn("backup has no log time: values with a time to live may expire late", error);
          return now.timeMillis();
        });
  }

  private static long writeAll(List<Capture> captures, UnaryOperator<byte[]> keys, OutputStream out)
      throws IOException {
    OptionalLong wallMillis =
        captures.stream()
            .filter(each -> each.moment().expiring())
            .mapToLong(Capture::wallMillis)
            .max();
    BlockStream.Writer blocks =
        new BlockStream.Writer(out, wallMillis.isPresent() ? MAGIC_WITH_TIME : MAGIC);
    if (wallMillis.isPresent()) {
      blocks.write(new ByteWriter().int64(wallMillis.getAsLong()));
    }
    long count = 0;
    for (Capture each : captures) {
      count += write(each.moment(), each.nowMillis(), keys, blocks);
    }
    blocks.write(new ByteWriter());
    out.flush();
    return count;
  }

  private static long write(
      StoreAccess.Moment now, long nowMillis, UnaryOperator<byte[]> keys, BlockStream.Writer blocks)
      throws IOException {
    ByteWriter block = new ByteWriter();
    long[] count = new long[1];
    List<IOException> failed = new ArrayList<>();
    byte[] prefix = now.prefix();
    now.records()
        .visit(
            prefix,
            ScanRange.endOf(prefix),
            (key, record) -> {
              byte[] written = keys.apply(Arrays.copyOfRange(key, prefix.length, key.length));
              if (written == null) {
                return true;
              }
              block.block(written).block(record.value());
              // An item that is about to expire keeps one millisecond: 0 would mean no expiry.
              block.varint(
                  record.expiryMillis() == 0 ? 0 : Math.max(1, record.expiryMillis() - nowMillis));
              count[0]++;
              if (block.size() >= BLOCK_BYTES) {
                try {
                  write(blocks, block);
                } catch (IOException e) {
                  failed.add(e);
                }
              }
              return failed.isEmpty();
            });
    if (!failed.isEmpty()) {
      throw failed.get(0);
    }
    if (block.size() > 0) {
      write(blocks, block);
    }
    return count[0];
  }

  private static void write(BlockStream.Writer blocks, ByteWriter block) throws IOException {
    blocks.write(block);
    block.clear();
  }

  public CompletableFuture<Long> read(InputStream in) {
    return read(in, key -> true);
  }

  /** Restores the items whose keys are {@code wanted}; completes with the number of all items. */
  public CompletableFuture<Long> read(InputStream in, Predicate<byte[]> wanted) {
    return read(in, wanted, this::isAgreed);
  }

  /** As above; a key that {@code stays} is written only if it is absent. */
  CompletableFuture<Long> read(InputStream in, Predicate<byte[]> wanted, Predicate<byte[]> stays) {
    return read(
        access.environment(),
        in,
        block -> restore(block.stream().filter(item -> wanted.test(item.key())).toList(), stays));
  }

  /** A value on which the nodes agree, such as a placement, describes the present and must stay. */
  boolean isAgreed(byte[] key) {
    return access instanceof LocalAccess own && own.isAgreed(key);
  }

  private CompletableFuture<Void> restore(List<StoreMutation> items, Predicate<byte[]> stays) {
    List<StoreMutation> others = new ArrayList<>();
    CompletableFuture<Void> agreed = CompletableFuture.completedFuture(null);
    for (StoreMutation item : items) {
      if (stays.test(item.key())) {
        List<KeyCondition> absent =
            List.of(new KeyCondition(item.key(), KeyCondition.Kind.ABSENT, 0));
        StoreCommand command = new StoreCommand(absent, List.of(item), List.of());
        agreed = agreed.thenCompose(before -> submit(command));
      } else {
        others.add(item);
      }
    }
    return others.isEmpty() ? agreed : agreed.thenCompose(done -> put(others));
  }

  /**
   * Passes the items of a backup that have not expired to {@code put}, block by block. Completes
   * with the number of all items.
   */
  public static CompletableFuture<Long> read(
      Environment environment,
      InputStream in,
      Function<List<StoreMutation>, CompletableFuture<Void>> put) {
    BackupBlocks blocks = new BackupBlocks(in);
    CompletableFuture<Long> restored =
        read(
            environment,
            blocks,
            items -> put.apply(blocks.unexpired(items, environment.clock().wallMillis())));
    return ReplyFuture.of(environment, restored.whenComplete((count, why) -> blocks.logExpired()));
  }

  /** As {@link #read(Environment, InputStream, Function)}, with all items as they were saved. */
  static CompletableFuture<Long> readAsSaved(
      Environment environment,
      InputStream in,
      Function<List<StoreMutation>, CompletableFuture<Void>> visitor) {
    return read(environment, new BackupBlocks(in), visitor);
  }

  /** The blocks of items in a backup, and their age. Used by one thread at a time. */
  private static final class BackupBlocks {
    private final BlockStream.Reader stream;
    private OptionalLong savedMillis = OptionalLong.empty();
    private long expired;

    BackupBlocks(InputStream in) {
      this.stream =
          new BlockStream.Reader(in, MAGIC_WITH_TIME, "backup", MAX_BLOCK_BYTES).orOlder();
    }

    byte[] next() throws IOException {
      byte[] block = stream.next();
      if (stream.magic() == MAGIC_WITH_TIME && savedMillis.isEmpty()) {
        savedMillis = OptionalLong.of(new ByteReader(block).int64());
        return stream.next();
      }
      return block;
    }

    List<StoreMutation> unexpired(List<StoreMutation> items, long nowMillis) {
      long ageMillis = Math.max(0, nowMillis - savedMillis.orElse(nowMillis));
      List<StoreMutation> alive = new ArrayList<>(items.size());
      for (StoreMutation item : items) {
        if (item.ttlMillis() == 0) {
          alive.add(item);
        } else if (item.ttlMillis() > ageMillis) {
          alive.add(new StoreMutation(item.key(), item.value(), item.ttlMillis() - ageMillis));
        } else {
          expired++;
        }
      }
      return alive;
    }

    void logExpired() {
      if (expired > 0) {
        log.warn(
            "values that have expired since the backup were not restored count={} saved={}",
            expired,
            Instant.ofEpochMilli(savedMillis.orElseThrow()));
      }
    }
  }

  private static CompletableFuture<Long> read(
      Environment environment,
      BackupBlocks blocks,
      Function<List<StoreMutation>, CompletableFuture<Void>> put) {
    return ReplyFuture.of(
        environment,
        BackupExecutorPool.of(environment).use(blocking -> putAll(blocks, 0, put, blocking)));
  }

  /** Restores block by block: the next one is read after this one is stored. */
  private static CompletableFuture<Long> putAll(
      BackupBlocks blocks,
      long before,
      Function<List<StoreMutation>, CompletableFuture<Void>> put,
      Executor blocking) {
    return CompletableFuture.supplyAsync(
            () -> contained(any -> readBlock(blocks, before)).apply(null), blocking)
        .thenCompose(changes ->
            changes.isEmpty()
                ? CompletableFuture.completedFuture(before)
                : put.apply(changes)
                    .exceptionallyCompose(
                        error -> interrupted(before, FailureInspector.cause(error)))
                    .thenCompose(done -> putAll(blocks, before + changes.size(), put, blocking)));
  }

  /** Adds to {@code cause} that earlier blocks have taken effect. */
  private static CompletableFuture<Void> interrupted(long before, Throwable cause) {
    return CompletableFuture.failedFuture(
        before > 0 && cause instanceof OperationException
            ? new IndeterminateException(
                cause.getMessage() + "; at least " + before + " items were restored", cause)
            : cause);
  }

  private static List<StoreMutation> readBlock(BackupBlocks blocks, long before)
      throws IOException {
    List<StoreMutation> changes = new ArrayList<>();
    try {
      ByteReader items = new ByteReader(blocks.next());
      while (items.remaining() > 0) {
        changes.add(new StoreMutation(items.block(), items.block(), items.varint()));
      }
      return changes;
    } catch (MalformedException e) {
      throw behind(before, blocks.stream.damaged(e.getMessage(), e));
    } catch (IOException e) {
      throw behind(before, e);
    }
  }

  private static IOException behind(long before, IOException problem) {
    return new IOException(
        problem.getMessage() + "; the " + before + " items before it were restored", problem);
  }

  /** Writes all items together if possible: the store may accept only smaller commands. */
  CompletableFuture<Void> put(List<StoreMutation> changes) {
    try {
      return submit(new StoreCommand(List.of(), changes, List.of()));
    } catch (IllegalArgumentException e) {
      if (changes.size() == 1) {
        throw e;
      }
      int half = changes.size() / 2;
      return put(changes.subList(0, half))
          .thenCompose(done -> put(changes.subList(half, changes.size())));
    }
  }

  private CompletableFuture<Void> submit(StoreCommand command) {
    return RestoreWrites.retrying(() -> access.submitInternally(command)).thenRun(() -> {});
  }

  private interface Work<T, R> {
    R run(T input) throws IOException;
  }

  /** Converts an exception to the failure of the future, unchanged. */
  private static <T, R> Function<T, R> contained(Work<T, R> work) {
    return input -> {
      try {
        return work.run(input);
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    };
  }
}
