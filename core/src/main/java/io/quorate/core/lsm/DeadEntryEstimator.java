package io.quorate.core.lsm;

import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.StorageException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Estimates the dead bytes of runs from a sample of their blocks. An entry is dead if a newer run
 * has its key, or if it deletes a key that no older run has. A sample needs no bookkeeping when
 * keys are written, and it is equally right after a restart and for values of any size.
 */
final class DeadEntryEstimator {
  private static final Logger log = LoggerFactory.getLogger(LsmTree.class);

  /** A run is rewritten when this share is dead, so runs take about 1.5 times their live data. */
  private static final double MAX_DEAD_SHARE = 1.0 / 3;

  private static final long MIN_DEAD_BYTES = 16 << 10;
  private static final int MAX_SAMPLES = 48;

  /** Larger entries are looked up, since one error of a filter would distort the estimate. */
  private static final int FILTERED_BYTES = 1 << 10;

  /** Spreads the samples evenly, without a period that the deleted keys could share. */
  private static final double GOLDEN_RATIO = 0.6180339887498949;

  /**
   * The result of a search.
   *
   * @param run the run with the largest dead share, if that is worth a rewrite that fits
   * @param lacksRoom whether a run was passed over because its rest does not fit on the disk
   */
  record Found<V>(List<SortedRun<V>> searched, Optional<SortedRun<V>> run, boolean lacksRoom) {}

  private DeadEntryEstimator() {}

  /** Searches {@code runs} where files are written, then calls {@code then} on the owner. */
  static <V> void search(RunFolder folder, List<SortedRun<V>> runs, Consumer<Found<V>> then) {
    runs.forEach(SortedRun::retain);
    folder.write(() -> {
      Found<V> found = searchNow(folder, runs);
      runs.forEach(SortedRun::release);
      folder.own(() -> then.accept(found));
    });
  }

  private static <V> Found<V> searchNow(RunFolder folder, List<SortedRun<V>> runs) {
    Optional<SortedRun<V>> best = Optional.empty();
    double bestShare = MAX_DEAD_SHARE;
    boolean lacksRoom = false;
    try {
      for (int i = 0; i < runs.size(); i++) {
        long bytes = runs.get(i).size().bytes();
        double share = bytes < MIN_DEAD_BYTES ? 0 : deadShare(runs, i);
        if (share < bestShare) {
          continue;
        }
        if (RunMergeTask.fits((long) (bytes * (1 - share)), folder.storage.usableBytes())) {
          best = Optional.of(runs.get(i));
          bestShare = share;
        } else {
          lacksRoom = true;
        }
      }
    } catch (StorageException e) {
      log.warn("files not searched for deleted data directory={}", folder.directory, e);
      if (e instanceof CorruptionException damage) {
        folder.report(damage);
      }
      return new Found<>(List.of(), Optional.empty(), false);
    }
    return new Found<>(runs, best, lacksRoom);
  }

  private static <V> double deadShare(List<SortedRun<V>> runs, int at) {
    SortedRun<V> run = runs.get(at);
    List<SortedRun<V>> newer = runs.subList(0, at);
    List<SortedRun<V>> older = runs.subList(at + 1, runs.size());
    if (newer.isEmpty() && run.size().deletions() == 0) {
      return 0;
    }
    RunBlock block = new RunBlock();
    RunBlock lookup = new RunBlock();
    SortedMap<Integer, Integer> samples = new TreeMap<>();
    for (int i = 0; i < MAX_SAMPLES; i++) {
      samples.merge(run.blockAt((i + 0.5) * GOLDEN_RATIO % 1), 1, Integer::sum);
    }
    double sum = 0;
    for (Map.Entry<Integer, Integer> sample : samples.entrySet()) {
      run.load(sample.getKey(), block);
      long bytes = 0;
      long dead = 0;
      while (block.next()) {
        bytes += block.entryBytes();
        boolean useless = block.isDeletion() && !SortedRun.mayContain(older, block.key());
        dead += useless || isReplaced(block, newer, lookup) ? block.entryBytes() : 0;
      }
      sum += sample.getValue() * (double) dead / bytes;
    }
    return sum / MAX_SAMPLES;
  }

  private static <V> boolean isReplaced(RunBlock entry, List<SortedRun<V>> newer, RunBlock lookup) {
    byte[] key = entry.key();
    long hash = BloomFilter.hash(key);
    return entry.entryBytes() <= FILTERED_BYTES
        ? SortedRun.mayContain(newer, key)
        : newer.stream().anyMatch(run -> run.get(key, hash, lookup) != null);
  }
}
