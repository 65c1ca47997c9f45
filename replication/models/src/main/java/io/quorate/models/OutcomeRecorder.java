package io.quorate.models;

import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.TrialId;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;

/** Issues the receipts of one trial on one replica, and sums the reported outcomes. Thread-safe. */
final class OutcomeRecorder {
  private final TrialId id;
  private final long digest;
  private final List<Double> steps;
  private final AtomicInteger anonymous = new AtomicInteger();

  // Guarded by this.
  private final SortedMap<Integer, OutcomeTally.Sum> cells = new TreeMap<>();

  OutcomeRecorder(String name, TrialId id, ReleaseOptions options) {
    this.id = id;
    this.digest = OutcomeReceipt.digestOf(name, id);
    List<Double> all = options.steps();
    this.steps = all.subList(Math.max(0, all.size() - OutcomeTally.LAST_STEP), all.size());
  }

  /**
   * The receipt of an answer; empty if the trial does not compare it.
   *
   * @param percent the share of the version on trial when the call began
   * @param version the version that has answered, which need not be the user's
   */
  Optional<OutcomeReceipt> receipt(double percent, String version, String user, long wallMillis) {
    int step = percent == 100 ? OutcomeTally.LAST_STEP : steps.indexOf(percent);
    boolean isOnTrial = version.equals(id.version());
    if (step < 0 || id.stable().isEmpty() || !(isOnTrial || version.equals(id.stable()))) {
      return Optional.empty();
    }
    // Fibonacci hashing spreads names that differ in a few digits.
    int hash = user.isEmpty() ? anonymous.getAndIncrement() : user.hashCode() * 0x9E37_79B9 >>> 27;
    int cell = OutcomeTally.cellOf(step, isOnTrial, Math.floorMod(hash, OutcomeTally.GROUPS));
    return Optional.of(new OutcomeReceipt(digest, cell, Math.max(0, wallMillis / 1_000)));
  }

  /** Counts an outcome; returns false if the receipt belongs to another trial. */
  synchronized boolean add(OutcomeReceipt receipt, double outcome, long wallMillis) {
    if (receipt.trial() != digest) {
      return false;
    }
    long delaySeconds = Math.max(0, wallMillis / 1_000 - receipt.wallSeconds());
    cells.merge(
        receipt.cell(), new OutcomeTally.Sum(1, outcome, delaySeconds), OutcomeTally.Sum::plus);
    return true;
  }

  synchronized OutcomeTally tally() {
    return cells.isEmpty() ? OutcomeTally.NONE : new OutcomeTally(cells);
  }
}
