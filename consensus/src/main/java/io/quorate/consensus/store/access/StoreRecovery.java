package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.core.Environment;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import java.io.InputStream;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;

/** Secures, compares and replaces the users' keys in a store of this node. */
public final class StoreRecovery implements Recoverable {
  private static final int PAGE_ITEMS = 256;

  private final StoreAccess access;
  private final Function<Report, Predicate<byte[]>> selection;
  private final Predicate<byte[]> stays;

  /** Creates the recovery of the keys that {@code selection} chooses for an action's arguments. */
  public StoreRecovery(StoreAccess access, Function<Report, Predicate<byte[]>> selection) {
    this(access, selection, key -> false);
  }

  /** As above. Agreed values survive a replacement, unless their keys {@code describeData}. */
  public StoreRecovery(
      StoreAccess access,
      Function<Report, Predicate<byte[]>> selection,
      Predicate<byte[]> describeData) {
    StoreBackupStream backup = new StoreBackupStream(access);
    this.stays = key -> backup.isAgreed(key) && !describeData.test(key);
    this.access = access;
    this.selection = selection;
  }

  @Override
  public CompletableFuture<Snapshot> secure(Report arguments) {
    Predicate<byte[]> chosen = selection.apply(arguments);
    StoreBackupStream backup = new StoreBackupStream(access);
    return backup
        .capture()
        .thenApply(now -> backup.snapshot(List.of(now), key -> chosen.test(key) ? key : null));
  }

  @Override
  public CompletableFuture<Long> count(Report arguments) {
    AtomicLong count = new AtomicLong();
    return forEachPage(
            arguments, page -> CompletableFuture.completedFuture(count.addAndGet(page.size())))
        .thenApply(done -> count.get());
  }

  private CompletableFuture<Void> forEachPage(
      Report arguments, Function<List<KeyedRecord>, CompletableFuture<?>> visitor) {
    Predicate<byte[]> chosen = selection.apply(arguments);
    return AsyncStepLoops.repeat(
        access.environment().callbackExecutor(),
        new byte[0],
        from ->
            access
                .scan(
                    new ScanRange(from, null, PAGE_ITEMS, true),
                    Read.LINEARIZABLE,
                    StoreAccess.Stretch::found)
                .thenCompose(page ->
                    visitor
                        .apply(page.stream().filter(item -> chosen.test(item.key())).toList())
                        .thenApply(done -> after(page))));
  }

  private static Optional<byte[]> after(List<KeyedRecord> page) {
    return page.stream()
        .reduce((earlier, later) -> later)
        .map(last -> Arrays.copyOf(last.key(), last.key().length + 1));
  }

  @Override
  public CompletableFuture<Comparison> compare(InputStream in, Report arguments) {
    return compare(
        access.environment(),
        in,
        selection.apply(arguments),
        key ->
            access.get(
                key,
                Read.LINEARIZABLE,
                found -> Optional.ofNullable(found).map(StoreRecord::value)));
  }

  /**
   * Compares the {@code chosen} items of a {@link StoreBackupStream} with the values that {@code
   * get} finds.
   */
  public static CompletableFuture<Comparison> compare(
      Environment environment,
      InputStream in,
      Predicate<byte[]> chosen,
      Function<byte[], CompletableFuture<Optional<byte[]>>> get) {
    AtomicReference<Comparison> sum = new AtomicReference<>(Comparison.NONE);
    Function<StoreMutation, CompletableFuture<?>> compareItem =
        item ->
            get.apply(item.key())
                .thenAccept(
                    present -> sum.accumulateAndGet(comparisonOf(item, present), Comparison::plus));
    return StoreBackupStream.readAsSaved(
            environment,
            in,
            block ->
                AsyncStepLoops.each(
                    environment.callbackExecutor(),
                    AsyncStepLoops.batches(
                        block.stream().filter(item -> chosen.test(item.key())).toList(),
                        PAGE_ITEMS),
                    batch -> FutureCombinators.each(batch, compareItem)))
        .thenApply(count -> sum.get());
  }

  private static Comparison comparisonOf(StoreMutation saved, Optional<byte[]> present) {
    return present
        .map(value -> Comparison.ofPresent(Arrays.equals(value, saved.value())))
        .orElse(Comparison.ofAbsent(saved.ttlMillis() != 0));
  }

  @Override
  public CompletableFuture<?> clear(Report arguments) {
    return deleteUpTo(Long.MAX_VALUE, arguments);
  }

  /** Deletes the other keys last, so that no key of the backup is absent in between. */
  @Override
  public CompletableFuture<Long> replace(InputStream in, Report arguments) {
    return access
        .scan(
            new ScanRange(new byte[0], null, 1, true),
            Read.LINEARIZABLE,
            StoreAccess.Stretch::index)
        .thenCompose(before ->
            new StoreBackupStream(access)
                .read(in, selection.apply(arguments), stays)
                .thenCompose(count -> deleteUpTo(before, arguments).thenApply(done -> count)));
  }

  private CompletableFuture<Void> deleteUpTo(long version, Report arguments) {
    return forEachPage(
        arguments,
        page -> {
          List<StoreMutation> deletions =
              page.stream()
                  .filter(item -> item.record().version() <= version && !stays.test(item.key()))
                  .map(item -> new StoreMutation(item.key(), null, 0))
                  .toList();
          return deletions.isEmpty()
              ? CompletableFuture.allOf()
              : new StoreBackupStream(access).put(deletions);
        });
  }
}
