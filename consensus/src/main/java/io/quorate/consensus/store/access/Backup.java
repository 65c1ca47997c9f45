package io.quorate.consensus.store.access;

import io.quorate.consensus.store.state.Change;
import io.quorate.consensus.store.state.Range;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.BlockStream;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes a store to a stream and restores it, using only the public operations.
 *
 * <pre>
 * a {@link BlockStream} of magic "QRS1", of which the last block is empty, in each block:
 * for each item the key and the value as blocks, and the milliseconds that it has left to live as a
 * varint, 0 for ever
 * </pre>
 */
public final class Backup {
  private static final Logger log = LoggerFactory.getLogger(Backup.class);
  private static final int MAGIC = 0x51525331;
  private static final int BLOCK_BYTES = 128 << 10;
  private static final int MAX_BLOCK_BYTES = 64 << 20;

  private final Access access;
  private final StreamThreads threads;

  public Backup(Access access) {
    this.access = access;
    this.threads = StreamThreads.of(access.environment());
  }

  public CompletableFuture<Long> write(OutputStream out) {
    return Reply.of(
        access.environment(),
        access
            .freeze()
            .thenCompose(
                now ->
                    threads
                        .use(
                            blocking ->
                                presentMillis(now)
                                    .thenApplyAsync(
                                        contained(millis -> write(now, millis, out)), blocking))
                        .whenComplete((count, failure) -> now.close())));
  }

  /** The log time from which remaining lifetimes are computed. */
  private CompletableFuture<Long> presentMillis(Access.Moment now) {
    if (!now.expiring()) {
      return CompletableFuture.completedFuture(now.timeMillis());
    }
    return StoreQueries.timeMillis(access)
        .handle(
            (present, error) -> {
              if (error == null) {
                return present.timeMillis();
              }
              // A store that accepts no writes, for example because of a full disk, must still be
              // backed up.
              log.warn("backup has no log time: values with a time to live may expire late", error);
              return now.timeMillis();
            });
  }

  private static long write(Access.Moment now, long nowMillis, OutputStream out)
      throws IOException {
    BlockStream.Writer blocks = new BlockStream.Writer(out, MAGIC);
    ByteWriter block = new ByteWriter();
    long[] count = new long[1];
    List<IOException> failed = new ArrayList<>();
    byte[] prefix = now.prefix();
    now.records()
        .visit(
            prefix,
            Range.endOf(prefix),
            (key, record) -> {
              block.block(Arrays.copyOfRange(key, prefix.length, key.length));
              block.block(record.value());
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
    write(blocks, block);
    out.flush();
    return count[0];
  }

  private static void write(BlockStream.Writer blocks, ByteWriter block) throws IOException {
    blocks.write(block);
    block.clear();
  }

  public CompletableFuture<Long> read(InputStream in) {
    BlockStream.Reader blocks = new BlockStream.Reader(in, MAGIC, "backup", MAX_BLOCK_BYTES);
    return Reply.of(access.environment(), threads.use(blocking -> putAll(blocks, 0, blocking)));
  }

  /** Restores block by block: the next one is read after this one is stored. */
  private CompletableFuture<Long> putAll(
      BlockStream.Reader blocks, long before, Executor blocking) {
    return CompletableFuture.supplyAsync(
            () -> contained(any -> readBlock(blocks, before)).apply(null), blocking)
        .thenCompose(
            changes ->
                changes.isEmpty()
                    ? CompletableFuture.completedFuture(before)
                    : put(changes)
                        .exceptionallyCompose(error -> interrupted(before, Failures.cause(error)))
                        .thenCompose(done -> putAll(blocks, before + changes.size(), blocking)));
  }

  /** Adds to {@code cause} that earlier blocks have taken effect. */
  private static CompletableFuture<Void> interrupted(long before, Throwable cause) {
    return CompletableFuture.failedFuture(
        before > 0 && cause instanceof OperationException
            ? new IndeterminateException(
                cause.getMessage() + "; at least " + before + " items were restored", cause)
            : cause);
  }

  private static List<Change> readBlock(BlockStream.Reader blocks, long before) throws IOException {
    List<Change> changes = new ArrayList<>();
    try {
      ByteReader items = new ByteReader(blocks.next());
      while (items.remaining() > 0) {
        changes.add(new Change(items.block(), items.block(), items.varint()));
      }
      return changes;
    } catch (MalformedException e) {
      throw behind(before, blocks.damaged(e.getMessage(), e));
    } catch (IOException e) {
      throw behind(before, e);
    }
  }

  private static IOException behind(long before, IOException problem) {
    return new IOException(
        problem.getMessage() + "; the " + before + " items before it were restored", problem);
  }

  /** Writes all items together if possible: the store may accept only smaller commands. */
  private CompletableFuture<Void> put(List<Change> changes) {
    try {
      return access
          .submitInternally(new StoreCommand(List.of(), changes, List.of()))
          .thenApply(result -> null);
    } catch (IllegalArgumentException e) {
      if (changes.size() == 1) {
        throw e;
      }
      int half = changes.size() / 2;
      return put(changes.subList(0, half))
          .thenCompose(done -> put(changes.subList(half, changes.size())));
    }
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
