package io.quorate.consensus.sharded;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.store.Versioned;
import io.quorate.consensus.store.access.LocalStores;
import io.quorate.consensus.store.access.RestoreWrites;
import io.quorate.consensus.store.access.StoreBackupStream;
import io.quorate.consensus.store.access.StoreRecovery;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Backs up a sharded store at one point of its transactions.
 *
 * <ol>
 *   <li>{@link #pause} keeps all shards from deciding transactions over several shards, and
 *       completes those that are decided. The values then contain all or none of each transaction.
 *   <li>{@link #secure} captures some shards on each node. The command of 0f55ed9e calls {@link
 *       #write} instead, and waits for its first byte.
 *   <li>{@link #resume} ends the pause, and confirms that it has not expired before.
 * </ol>
 *
 * <p>A stream is {@code int8 version 1}, followed by a {@link StoreBackupStream} with the keys of
 * users.
 */
final class ShardBackup implements Recoverable {
  private static final int VERSION = 1;

  /** Ends a pause that the operator has abandoned, before waiting transactions are refused. */
  private static final Duration PAUSE_TTL = Duration.ofSeconds(8);

  /** The round trips from the pause to its end, by which a slow link lengthens the pause. */
  private static final int PAUSE_TRIPS = 10;

  private static final int PAGE_ITEMS = 256;

  private final Environment environment;
  private final String name;
  private final ShardContext shards;
  private final ShardAccess access;
  private final Supplier<ShardLayout> layout;

  ShardBackup(
      Environment environment,
      String name,
      ShardContext shards,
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
    return onAll(shard -> shards.get(shard).get(ShardKeyFormat.pause(), Read.LINEARIZABLE))
        .thenApply(answers -> environment.clock().monotonicNanos() - askedNanos)
        .thenCompose(tripNanos -> pause(PAUSE_TTL.plusMillis(PAUSE_TRIPS * tripNanos / 1_000_000)));
  }

  private CompletableFuture<Report> pause(Duration ttl) {
    return onAll(shard ->
            shards
                .get(shard)
                .transaction()
                .evenIfFull()
                .put(ShardKeyFormat.pause(), new byte[0], ttl)
                .commit()
                .thenApply(written -> Report.of("version", written.version())))
        .thenCompose(pauses ->
            onAll(shard -> completeCommits(shard, ShardKeyFormat.transactions()))
                .thenApply(completed -> Report.of("pauses", pauses)));
  }

  private CompletableFuture<Boolean> completeCommits(int home, byte[] from) {
    TransactionLockResolver locks = new TransactionLockResolver(shards);
    return shards
        .get(home)
        .scan(from, ShardKeyFormat.afterTransactions(), PAGE_ITEMS, Read.LINEARIZABLE)
        .thenApply(Scan::items)
        .thenCompose(verdicts ->
            FutureCombinators.values(
                    verdicts.stream()
                        .filter(verdict -> TransactionVerdict.isCommit(verdict.value()))
                        .map(verdict -> locks.complete(home, verdict.key()))
                        .toList())
                .thenCompose(done -> {
                  if (verdicts.size() < PAGE_ITEMS) {
                    return CompletableFuture.completedFuture(true);
                  }
                  byte[] last = verdicts.get(PAGE_ITEMS - 1).key();
                  return completeCommits(home, Arrays.copyOf(last, last.length + 1));
                }));
  }

  CompletableFuture<Report> resume(Report paused) {
    List<Report> pauses = paused.reports("pauses");
    return onAll(shard ->
            shards.get(shard).delete(ShardKeyFormat.pause(), pauses.get(shard).number("version")))
        .thenApply(deletions -> {
          if (deletions.contains(Optional.<Long>empty())) {
            throw new RefusedException(
                "the pause of store " + name + " has expired, or another backup has begun");
          }
          return Report.EMPTY;
        });
  }

  CompletableFuture<Long> write(Report arguments, OutputStream out) {
    return secure(arguments)
        .thenComposeAsync(
            snapshot -> snapshot.writeAndRelease(out), environment.callbackExecutor());
  }

  /** Captures the shards in the argument {@code groups}, which this node must have. */
  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    List<String> groups = arguments.texts("groups");
    if (groups.isEmpty() || !groups.stream().allMatch(group -> group.startsWith(name + "."))) {
      throw new IllegalArgumentException("groups must be shards of " + name + ", were " + groups);
    }
    List<StoreBackupStream> backups =
        groups.stream().map(LocalStores.of(environment)::get).map(StoreBackupStream::new).toList();
    List<CompletableFuture<StoreBackupStream.Capture>> captures =
        backups.stream().map(StoreBackupStream::capture).toList();
    return FutureCombinators.values(captures)
        .whenComplete((captured, failure) -> {
          if (failure != null) {
            captures.stream()
                .filter(capture -> !capture.isCompletedExceptionally())
                .forEach(capture -> capture.join().moment().close());
          }
        })
        .thenApply(captured -> backups.get(0).snapshot(captured, ShardBackup::usersKey))
        .thenApply(values ->
            Snapshot.of(
                values.description(), out -> values.writeTo(afterVersion(out)), values::release));
  }

  private static byte[] usersKey(byte[] stored) {
    return ShardKeyFormat.isValue(stored) ? ShardKeyFormat.key(stored) : null;
  }

  private static OutputStream afterVersion(OutputStream out) {
    try {
      out.write(VERSION);
      out.flush();
      return out;
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }

  CompletableFuture<Long> read(InputStream in) {
    return skipVersion(in).thenCompose(known -> StoreBackupStream.read(environment, in, this::put));
  }

  private CompletableFuture<Void> skipVersion(InputStream stream) {
    return AsyncStepLoops.then(
        environment.callbackExecutor(),
        CompletableFuture.completedFuture(stream),
        in -> {
          int version = in.read();
          if (version != VERSION) {
            throw new IOException("a backup of shards of version " + version + ", not " + VERSION);
          }
          return CompletableFuture.allOf();
        });
  }

  @Override
  public CompletableFuture<Long> count(Report arguments) {
    AtomicLong count = new AtomicLong();
    return forEachPage(keys -> CompletableFuture.completedFuture(count.addAndGet(keys.size())))
        .thenApply(done -> count.get());
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    return skipVersion(in)
        .thenCompose(known -> StoreRecovery.compare(environment, in, key -> true, this::get));
  }

  private CompletableFuture<Optional<byte[]>> get(byte[] key) {
    return access
        .get(shards.shardOf(key), key, Read.LINEARIZABLE)
        .thenApply(found -> found.map(Versioned::value));
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    return forEachPage(
        keys -> put(keys.stream().map(key -> new StoreMutation(key, null, 0)).toList()));
  }

  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return clear(arguments).thenCompose(empty -> read(in));
  }

  /** Passes the keys of users to {@code visitor}, one shard and one page after another. */
  private CompletableFuture<Void> forEachPage(
      Function<List<byte[]>, CompletableFuture<?>> visitor) {
    Executor executor = environment.callbackExecutor();
    return AsyncStepLoops.each(
        executor,
        IntStream.range(0, layout.get().shards()).boxed().toList(),
        shard ->
            AsyncStepLoops.repeat(
                executor,
                new byte[0],
                last -> access.pageAfter(shard, last).thenCompose(page -> visit(page, visitor))));
  }

  private static CompletableFuture<Optional<byte[]>> visit(
      Scan<byte[], byte[]> page, Function<List<byte[]>, CompletableFuture<?>> visitor) {
    List<byte[]> stored = page.items().stream().map(Scan.Item::key).toList();
    return visitor
        .apply(stored.stream().filter(ShardKeyFormat::isValue).map(ShardKeyFormat::key).toList())
        .thenApply(done -> stored.stream().reduce((earlier, later) -> later));
  }

  private CompletableFuture<Void> put(List<StoreMutation> items) {
    return AsyncStepLoops.each(
        environment.callbackExecutor(),
        AsyncStepLoops.batches(items, PAGE_ITEMS),
        batch -> FutureCombinators.each(batch, this::apply));
  }

  private CompletableFuture<Optional<Long>> apply(StoreMutation item) {
    ShardWrite write =
        new ShardWrite(Optional.ofNullable(item.value()), Duration.ofMillis(item.ttlMillis()));
    return RestoreWrites.retrying(
        () -> access.write(shards.shardOf(item.key()), item.key(), write, KeyExpectation.ANYTHING));
  }

  private <T> CompletableFuture<List<T>> onAll(IntFunction<CompletableFuture<T>> step) {
    return FutureCombinators.values(
        IntStream.range(0, layout.get().shards()).mapToObj(step).toList());
  }
}
