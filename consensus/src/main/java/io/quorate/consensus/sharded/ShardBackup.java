package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.access.Backup;
import io.quorate.consensus.store.access.LocalStores;
import io.quorate.consensus.store.state.Change;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Futures;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Backs up a sharded store at one point of its transactions.
 *
 * <ol>
 *   <li>{@link #pause} keeps all shards from deciding transactions over several shards, and
 *       completes those that are decided. The values then contain all or none of each transaction.
 *   <li>{@link #write} captures some shards on each node, and flushes one byte.
 *   <li>{@link #resume} ends the pause, and confirms that it has not expired before.
 * </ol>
 *
 * <p>A stream is {@code int8 version 1}, followed by a {@link Backup} with the keys of users.
 */
final class ShardBackup {
  private static final int VERSION = 1;

  /** Ends the pause of an operator who has gone, before waiting transactions are refused. */
  private static final Duration PAUSE_TTL = Duration.ofSeconds(8);

  /** The round trips from the pause to its end, by which a slow link lengthens the pause. */
  private static final int PAUSE_TRIPS = 10;

  private static final int PAGE_ITEMS = 256;

  private final Environment environment;
  private final String name;
  private final Shards shards;
  private final ShardAccess access;
  private final Supplier<ShardLayout> layout;

  ShardBackup(
      Environment environment,
      String name,
      Shards shards,
      ShardAccess access,
      Supplier<ShardLayout> layout) {
    this.environment = environment;
    this.name = name;
    this.shards = shards;
    this.access = access;
    this.layout = layout;
  }

  /** Returns the arguments for {@link #resume}. */
  CompletableFuture<Report> pause() {
    long askedNanos = environment.clock().monotonicNanos();
    return onAll(shard -> shards.get(shard).get(StoredKey.pause(), Read.LINEARIZABLE))
        .thenApply(answers -> environment.clock().monotonicNanos() - askedNanos)
        .thenCompose(tripNanos -> pause(PAUSE_TTL.plusMillis(PAUSE_TRIPS * tripNanos / 1_000_000)));
  }

  private CompletableFuture<Report> pause(Duration ttl) {
    return onAll(
            shard ->
                shards
                    .get(shard)
                    .transaction()
                    .evenIfFull()
                    .put(StoredKey.pause(), new byte[0], ttl)
                    .commit()
                    .thenApply(written -> Report.of("version", written.version())))
        .thenCompose(
            pauses ->
                onAll(shard -> completeCommits(shard, StoredKey.transactions()))
                    .thenApply(completed -> Report.of("pauses", pauses)));
  }

  private CompletableFuture<Boolean> completeCommits(int home, byte[] from) {
    LockBreaker locks = new LockBreaker(shards);
    return shards
        .get(home)
        .scan(from, StoredKey.afterTransactions(), PAGE_ITEMS, Read.LINEARIZABLE)
        .thenApply(Scan::items)
        .thenCompose(
            verdicts ->
                Futures.values(
                        verdicts.stream()
                            .filter(verdict -> Verdict.isCommit(verdict.value()))
                            .map(verdict -> locks.complete(home, verdict.key()))
                            .toList())
                    .thenCompose(
                        done -> {
                          if (verdicts.size() < PAGE_ITEMS) {
                            return CompletableFuture.completedFuture(true);
                          }
                          byte[] last = verdicts.get(PAGE_ITEMS - 1).key();
                          return completeCommits(home, Arrays.copyOf(last, last.length + 1));
                        }));
  }

  CompletableFuture<Report> resume(Report paused) {
    List<Report> pauses = paused.reports("pauses");
    return onAll(
            shard ->
                shards.get(shard).delete(StoredKey.pause(), pauses.get(shard).number("version")))
        .thenApply(
            deletions -> {
              if (deletions.contains(Optional.<Long>empty())) {
                throw new RefusedException(
                    "the pause of store " + name + " has expired, or another backup has begun");
              }
              return Report.EMPTY;
            });
  }

  /** Writes the values of the shards with the names {@code groups}, which this node must have. */
  CompletableFuture<Long> write(List<String> groups, OutputStream out) {
    if (groups.isEmpty() || !groups.stream().allMatch(group -> group.startsWith(name + "."))) {
      throw new IllegalArgumentException("groups must be shards of " + name + ", were " + groups);
    }
    List<Backup> backups =
        groups.stream().map(LocalStores.of(environment)::get).map(Backup::new).toList();
    List<CompletableFuture<Backup.Capture>> captures =
        backups.stream().map(Backup::capture).toList();
    return Futures.values(captures)
        .thenApplyAsync(captured -> announce(captured, out), environment.callbackExecutor())
        .whenComplete(
            (captured, failure) -> {
              if (failure != null) {
                captures.stream()
                    .filter(capture -> !capture.isCompletedExceptionally())
                    .forEach(capture -> capture.join().moment().close());
              }
            })
        .thenCompose(captured -> backups.get(0).write(captured, ShardBackup::usersKey, out));
  }

  private static byte[] usersKey(byte[] stored) {
    return StoredKey.isValue(stored) ? StoredKey.key(stored) : null;
  }

  private static <T> T announce(T captured, OutputStream out) {
    try {
      out.write(VERSION);
      out.flush();
      return captured;
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  /** Blocks for the first byte. */
  CompletableFuture<Long> read(InputStream in) {
    try {
      int version = in.read();
      if (version != VERSION) {
        throw new IOException("a backup of shards of version " + version + ", not " + VERSION);
      }
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
    return Backup.read(environment, in, this::put);
  }

  private CompletableFuture<Void> put(List<Change> items) {
    CompletableFuture<?> written = CompletableFuture.completedFuture(null);
    for (int from = 0; from < items.size(); from += PAGE_ITEMS) {
      List<Change> some = items.subList(from, Math.min(items.size(), from + PAGE_ITEMS));
      written =
          written.thenCompose(before -> Futures.values(some.stream().map(this::put).toList()));
    }
    return written.thenRun(() -> {});
  }

  private CompletableFuture<Optional<Long>> put(Change item) {
    Write write = new Write(Optional.of(item.value()), Duration.ofMillis(item.ttlMillis()));
    return access.write(shards.shardOf(item.key()), item.key(), write, Expected.ANYTHING);
  }

  private <T> CompletableFuture<List<T>> onAll(IntFunction<CompletableFuture<T>> step) {
    return Futures.values(IntStream.range(0, layout.get().shards()).mapToObj(step).toList());
  }
}
