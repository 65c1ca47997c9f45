package io.quorate.replication.scan;

import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.KeyTypeCheck;
import io.quorate.core.future.AsyncStepLoops;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.calls.StoreCallRunner;
import io.quorate.replication.clock.TagClock;
import io.quorate.replication.local.store.Key;
import io.quorate.replication.merkle.MerkleTree;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Visits all keys of a store. The next page is fetched after the previous one has been processed,
 * so a slow visitor needs no memory. A key that is written meanwhile is visited once, with its old
 * or its new value. Unreadable keys are left out, and named at the end. Can be started by any
 * thread.
 */
public final class KeyValueScan {
  private static final int MOST_NAMED = 20;

  private final StoreCallRunner calls;
  private final TagClock clock;
  private final KeyPageSource pages;

  public KeyValueScan(StoreCallRunner calls, TagClock clock, KeyPageSource pages) {
    this.calls = calls;
    this.clock = clock;
    this.pages = pages;
  }

  /** Receives the keys. May block and throw: it runs outside the event loop. */
  @FunctionalInterface
  public interface Visitor {
    /**
     * Reads a key and its value.
     *
     * @return passes the key to the user; an exception ends the scan
     * @throws RuntimeException if this key cannot be read; the scan continues
     */
    Telling read(KeyScanPage.Found found);
  }

  /** Passes one key to the user. */
  @FunctionalInterface
  public interface Telling {
    void tell() throws Exception;
  }

  /** One pass from the first leaf to the last. */
  private final class Walk {
    final Visitor visitor;
    final Callable<?> atEnd;
    final CompletableFuture<Long> result;
    final Map<Key, String> unreadable = new TreeMap<>();
    long count;
    long unreadableCount;

    Walk(Visitor visitor, Callable<?> atEnd, CompletableFuture<Long> result) {
      this.visitor = visitor;
      this.atEnd = atEnd;
      this.result = result;
    }

    void from(int leaf) {
      next(leaf, true, result, this::visit);
    }

    private void visit(KeyScanPage page) {
      page.unreadable().forEach(this::leaveOut);
      FutureCombinators.onSuccess(
          calls.aside(StoreCallRunner.NO_LIMIT, "the visitor", () -> visitAll(page)),
          result,
          problems -> visited(page, problems));
    }

    private void visited(KeyScanPage page, Map<Key, String> problems) {
      problems.forEach(this::leaveOut);
      if (page.nextLeaf() < MerkleTree.LEAVES) {
        from(page.nextLeaf());
      } else {
        FutureCombinators.pipe(
            calls.aside(StoreCallRunner.NO_LIMIT, "the stream", atEnd).thenApply(ended -> told()),
            result);
      }
    }

    /** Runs outside the event loop, which waits for the result. */
    private Map<Key, String> visitAll(KeyScanPage page) throws Exception {
      Map<Key, String> problems = new TreeMap<>();
      for (KeyScanPage.Found found : present(page)) {
        Telling telling;
        try {
          telling = visitor.read(found);
        } catch (RuntimeException e) {
          problems.put(found.key(), e.getMessage());
          continue;
        }
        telling.tell();
        count++;
      }
      return problems;
    }

    private void leaveOut(Key key, String problem) {
      unreadableCount++;
      if (unreadable.size() < MOST_NAMED) {
        unreadable.put(key, problem);
      }
    }

    private long told() {
      if (unreadableCount > 0) {
        throw new RefusedException(
            count + " keys were listed, " + unreadableCount + " could not be read: " + unreadable);
      }
      return count;
    }
  }

  /** Passes every key that has a value to {@code visitor}; completes with the number of keys. */
  public CompletableFuture<Long> forEach(Visitor visitor) {
    return calls.begin(
        StoreCallRunner.NO_LIMIT, result -> new Walk(visitor, () -> true, result).from(0));
  }

  /** Writes all keys to {@code out}, which stays open; completes with the number of keys. */
  public CompletableFuture<Long> backup(OutputStream out) {
    KeyValueBackupFormat.Writer writer = new KeyValueBackupFormat.Writer(out);
    Callable<Boolean> end =
        () -> {
          writer.end();
          return true;
        };
    return calls.begin(
        StoreCallRunner.NO_LIMIT,
        result -> new Walk(found -> () -> writer.write(found), end, result).from(0));
  }

  /** A scan of other pages, with the clock of this store. */
  KeyValueScan over(StoreCallRunner runner, KeyPageSource source) {
    return new KeyValueScan(runner, clock, source);
  }

  CompletableFuture<KeyScanPage> pageWithValues(int leaf) {
    return calls.begin(
        StoreCallRunner.NO_LIMIT, result -> next(leaf, true, result, result::complete));
  }

  long wallMillis() {
    return clock.wallMillis();
  }

  /** Runs {@code writes}, during which this node gives only versions above {@code time}. */
  <T> CompletableFuture<T> withVersionsAbove(long time, Supplier<CompletableFuture<T>> writes) {
    return calls
        .<Registration>begin(
            StoreCallRunner.NO_LIMIT, result -> result.complete(clock.keepAbove(time)))
        .thenCompose(bound ->
            FutureCombinators.begun(writes)
                .whenComplete((done, failure) -> calls.execute(bound::close)));
  }

  /** Writes a backup to the scanned store. */
  CompletableFuture<Long> restore(InputStream in, KeyValueRestore.Target target) {
    return new KeyValueRestore(calls, clock, target).from(in);
  }

  List<KeyScanPage.Found> present(KeyScanPage page) {
    long nowMillis = clock.wallMillis();
    List<KeyScanPage.Found> present = new ArrayList<>();
    for (KeyScanPage.Found found : page.found()) {
      if (!found.cell().isAbsentAt(nowMillis)) {
        present.add(found);
      }
    }
    return present;
  }

  /**
   * Passes each page, without values, to {@code visitor}, and waits for it before the next page.
   */
  CompletableFuture<Void> forEachPage(
      Executor executor, Function<KeyScanPage, CompletableFuture<Void>> visitor) {
    return AsyncStepLoops.repeat(
        executor,
        0,
        leaf ->
            calls
                .<KeyScanPage>begin(
                    StoreCallRunner.NO_LIMIT, result -> next(leaf, false, result, result::complete))
                .thenCompose(page ->
                    visitor
                        .apply(page)
                        .thenApply(done ->
                            Optional.of(page.nextLeaf())
                                .filter(next -> next < MerkleTree.LEAVES))));
  }

  /** Counts the keys that have a value. */
  public CompletableFuture<Long> count() {
    return calls.begin(StoreCallRunner.NO_LIMIT, result -> countFrom(0, 0, result));
  }

  private void countFrom(int leaf, long count, CompletableFuture<Long> result) {
    next(
        leaf,
        false,
        result,
        page -> {
          long sofar = count + present(page).size();
          if (page.nextLeaf() >= MerkleTree.LEAVES) {
            result.complete(sofar);
          } else {
            countFrom(page.nextLeaf(), sofar, result);
          }
        });
  }

  /** Continues with the next page unless the caller has cancelled. */
  private void next(
      int leaf, boolean withValues, CompletableFuture<?> result, Consumer<KeyScanPage> then) {
    if (!result.isDone()) {
      FutureCombinators.onSuccess(pages.page(leaf, withValues), result, then);
    }
  }

  /** The objection of a {@link KeyTypeCheck} to {@code keys}, given the first stored keys. */
  public CompletableFuture<Optional<String>> checkKeyType(Codec<?> keys) {
    return KeyTypeCheck.appliesTo(keys)
        ? calls.begin(StoreCallRunner.NO_LIMIT, result -> checkFrom(0, keys, result))
        : CompletableFuture.completedFuture(Optional.empty());
  }

  private void checkFrom(int leaf, Codec<?> keys, CompletableFuture<Optional<String>> result) {
    next(
        leaf,
        false,
        result,
        page -> {
          List<byte[]> stored = present(page).stream().map(found -> found.key().bytes()).toList();
          if (stored.isEmpty() && page.nextLeaf() < MerkleTree.LEAVES) {
            checkFrom(page.nextLeaf(), keys, result);
          } else {
            Callable<Optional<String>> check = () -> KeyTypeCheck.objection(keys, stored);
            FutureCombinators.pipe(
                calls.aside(StoreCallRunner.NO_LIMIT, "the codec", check), result);
          }
        });
  }
}
