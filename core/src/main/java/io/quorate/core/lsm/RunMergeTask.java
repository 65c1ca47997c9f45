package io.quorate.core.lsm;

import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Merges neighbouring runs into one run, on the executor that writes files. */
final class RunMergeTask<V> {
  private static final Logger log = LoggerFactory.getLogger(LsmTree.class);

  /** Files are merged in slices, so that more urgent files are written in between. */
  private static final long SLICE_BYTES = 1 << 20;

  /** The skipped entries that end a slice although it has written little. */
  private static final int SLICE_ENTRIES = 4_096;

  /** A merge takes at most so many bytes of the disk for each byte that it leaves free. */
  private static final int TAKEN_PER_LEFT = 7;

  private static final byte[] LOWEST = {};

  private final RunFolder folder;
  private final ValueFormat<V> format;
  private final List<SortedRun<V>> inputs;
  private final List<SortedRun<V>> older;
  private final BooleanSupplier cancelled;

  /** The runs whose keys are left out, because they replace those of the inputs. */
  private List<SortedRun<V>> newer = List.of();

  private AtomicLong owedBytes;
  private Consumer<SortedRun<V>> merged;
  private Runnable failed;
  private RunWriter<V> writer;
  private SortedEntryCursor<V> entries;

  /** The entries of {@link #newer}; null after their end. */
  private SortedEntryCursor<V> replacements;

  /** {@code runs} are all runs of the tree, the newest first. */
  RunMergeTask(
      RunFolder folder,
      ValueFormat<V> format,
      List<SortedRun<V>> runs,
      MergePolicy.Window window,
      BooleanSupplier cancelled) {
    this.folder = folder;
    this.format = format;
    this.inputs = List.copyOf(runs.subList(window.from(), window.to()));
    this.older = List.copyOf(runs.subList(window.to(), runs.size()));
    this.cancelled = cancelled;
  }

  /**
   * Returns a merge of {@code run} alone, which also reads the newer runs to find its dead keys.
   */
  static <V> RunMergeTask<V> purging(
      RunFolder folder,
      ValueFormat<V> format,
      List<SortedRun<V>> runs,
      SortedRun<V> run,
      BooleanSupplier cancelled) {
    int at = runs.indexOf(run);
    RunMergeTask<V> merge =
        new RunMergeTask<>(folder, format, runs, new MergePolicy.Window(at, at + 1), cancelled);
    merge.newer = List.copyOf(runs.subList(0, at));
    return merge;
  }

  /** Returns whether a merge may write {@code bytes} to a disk with {@code usableBytes} free. */
  static boolean fits(long bytes, long usableBytes) {
    return usableBytes - bytes >= bytes / TAKEN_PER_LEFT;
  }

  List<SortedRun<V>> inputs() {
    return inputs;
  }

  /**
   * Begins the merge. At its end, the owner of the folder runs {@code merged} or {@code failed}.
   *
   * @param owedBytes while this is positive, slices follow each other without a pause
   */
  void begin(AtomicLong owedBytes, Consumer<SortedRun<V>> merged, Runnable failed) {
    this.owedBytes = owedBytes;
    this.merged = merged;
    this.failed = failed;
    inputs.forEach(SortedRun::retain);
    newer.forEach(SortedRun::retain);
    folder.write(() -> attempt(this::open));
  }

  private void open() {
    long keys = inputs.stream().mapToLong(run -> run.size().keys()).sum();
    writer = new RunWriter<>(folder.storage, folder.directory, folder.newName(), format, keys);
    entries = cursor(inputs);
    if (!newer.isEmpty()) {
      replacements = cursor(newer);
      nextReplacement();
    }
    slice();
  }

  private SortedEntryCursor<V> cursor(List<SortedRun<V>> runs) {
    return new MergeCursor<>(runs.stream().map(run -> run.cursor(LOWEST, null)).toList());
  }

  private void slice() {
    long end = writer.bytes() + SLICE_BYTES;
    int skipped = 0;
    while (!cancelled.getAsBoolean() && entries.next()) {
      byte[] key = entries.key();
      V value = isReplaced(key) ? null : entries.value();
      if (value != null && (value != format.deleted() || SortedRun.mayContain(older, key))) {
        writer.add(key, value);
      } else {
        skipped++;
      }
      if (writer.bytes() >= end || skipped == SLICE_ENTRIES) {
        requireRoom();
        if (owedBytes.addAndGet(-SLICE_BYTES) <= 0) {
          folder.write(() -> attempt(this::slice));
          return;
        }
        end = writer.bytes() + SLICE_BYTES;
        skipped = 0;
      }
    }
    if (cancelled.getAsBoolean()) {
      abandon();
      return;
    }
    SortedRun<V> run = writer.finish();
    release();
    folder.own(() -> merged.accept(run));
  }

  private boolean isReplaced(byte[] key) {
    while (replacements != null && Arrays.compareUnsigned(replacements.key(), key) < 0) {
      nextReplacement();
    }
    return replacements != null && Arrays.equals(replacements.key(), key);
  }

  private void nextReplacement() {
    if (!replacements.next()) {
      replacements = null;
    }
  }

  /** Ends the merge before it fills the disk, which would stop the writes of users. */
  private void requireRoom() {
    long usable = folder.storage.usableBytes();
    if (usable < writer.bytes() / TAKEN_PER_LEFT) {
      throw new StorageException(
          StorageException.Problem.FULL,
          "only " + usable + " bytes are left on the disk: delete data or enlarge the disk");
    }
  }

  private void attempt(Runnable work) {
    try {
      work.run();
    } catch (RuntimeException e) {
      log.warn("files not merged, reading them stays slower directory={}", folder.directory, e);
      if (e instanceof CorruptionException damage) {
        folder.report(damage);
      }
      abandon();
    }
  }

  private void abandon() {
    if (writer != null) {
      writer.abandon();
    }
    release();
    folder.own(failed);
  }

  private void release() {
    inputs.forEach(SortedRun::release);
    newer.forEach(SortedRun::release);
  }
}
