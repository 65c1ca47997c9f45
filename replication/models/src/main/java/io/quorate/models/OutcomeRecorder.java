package io.quorate.models;

import io.quorate.models.core.OutcomeSpread;
import io.quorate.models.core.OutcomeTally;
import io.quorate.models.core.OutcomeTally.Cell;
import io.quorate.models.core.OutcomeTally.Sum;
import io.quorate.models.core.TrialId;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Issues the receipts of one trial on one replica, and sums its answers and outcomes until they are
 * uploaded. Thread-safe.
 */
final class OutcomeRecorder {
  /** Merging the periods leaves fewer than half as many cells. */
  private static final int MAX_CELLS = 10_000;

  final String name;
  final TrialId id;
  private final long digest;
  private final List<Double> steps;
  private final AtomicInteger anonymous = new AtomicInteger();

  // Guarded by this.
  private SortedMap<Cell, Sum> cells = new TreeMap<>();
  private OutcomeSpread stable = OutcomeSpread.NONE;
  private OutcomeSpread onTrial = OutcomeSpread.NONE;
  private boolean trialHasOutcomes;
  private boolean isClosed;

  OutcomeRecorder(String name, TrialId id, ReleaseOptions options) {
    this.name = name;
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

  /** Counts an answer that a caller has got, if the receipt belongs to this trial. */
  synchronized void answered(OutcomeReceipt receipt) {
    if (receipt.trial() == digest) {
      count(receipt, new Sum(1, 0, 0), receipt.wallSeconds());
    }
  }

  /** Counts an outcome; returns false if the receipt belongs to another trial, or after the end. */
  synchronized boolean add(OutcomeReceipt receipt, double outcome, long wallMillis) {
    if (receipt.trial() != digest || isClosed) {
      return false;
    }
    long nowSeconds = Math.max(0, wallMillis / 1_000);
    OutcomeSpread one = OutcomeSpread.of(outcome, Math.max(0, nowSeconds - receipt.wallSeconds()));
    if (count(receipt, new Sum(0, 1, outcome), nowSeconds).isOnTrial()) {
      onTrial = onTrial.plus(one);
    } else {
      stable = stable.plus(one);
    }
    trialHasOutcomes = true;
    return true;
  }

  private Cell count(OutcomeReceipt receipt, Sum sum, long nowSeconds) {
    Cell cell = Cell.of(receipt.cell(), Math.min(receipt.wallSeconds(), nowSeconds), nowSeconds);
    cells.merge(cell, sum, Sum::plus);
    if (cells.size() > MAX_CELLS) {
      cells = OutcomeTally.merged(cells, nowSeconds);
    }
    return cell;
  }

  /**
   * Removes the sums since the last call; empty if there are none. Answers wait for the trial's
   * first outcome, so that an application without outcomes writes nothing.
   */
  synchronized Optional<OutcomeTally> take() {
    if (!hasUnsentSums()) {
      return Optional.empty();
    }
    OutcomeTally taken = new OutcomeTally(cells, stable, onTrial);
    cells = new TreeMap<>();
    stable = OutcomeSpread.NONE;
    onTrial = OutcomeSpread.NONE;
    return Optional.of(taken);
  }

  synchronized boolean hasUnsentSums() {
    return trialHasOutcomes && !cells.isEmpty();
  }

  /** Returns whether answers are waiting for the trial's first outcome. */
  synchronized boolean holdsAnswers() {
    return !trialHasOutcomes && !cells.isEmpty();
  }

  /** Ends the wait of the answers, because another replica has stored outcomes of this trial. */
  synchronized void releaseAnswers() {
    trialHasOutcomes = true;
  }

  /** Refuses further outcomes. */
  synchronized void close() {
    isClosed = true;
  }
}
