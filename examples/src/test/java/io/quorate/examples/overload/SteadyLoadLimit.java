package io.quorate.examples.overload;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The bounds of the failures that "Limits of flow control" in {@code design/core.md} states. No
 * limit excuses a lost lock or a call with an unknown outcome.
 */
enum SteadyLoadLimit {
  /** Every call succeeds, and the leader stays. */
  NONE(0, 0, 0, 0),

  /** The limit on bytes in flight needs a few round trips to grow. */
  FIRST_CALLS(8, 0, 0, 50),

  /** Training delays the heartbeats of the coordination group. */
  ELECTION(0, 0, 3, 25),

  /** A training step briefly takes more than its share of a link between regions. */
  TRAINING_STEP(1, 1, 0, 25),

  /** A transfer that has filled the link does not always give way to a {@code ConsistentStore}. */
  FILLED_LINK(25, 25, 3, 35);

  /** The time that the limit on bytes in flight gets to grow. */
  static final int START_SECONDS = 6;

  /**
   * The counts of one run.
   *
   * @param failed the calls that have not succeeded
   * @param late the failed calls that began after {@link #START_SECONDS}
   * @param newTerms the terms that the coordination group has begun
   */
  record Outcome(
      int calls, long failed, long unknown, long late, long newTerms, boolean hasKeptLocks) {
    /** Counts calls that were begun at a steady rate for {@code seconds}. */
    static Outcome of(Tally calls, int seconds, long newTerms, boolean hasKeptLocks) {
      int count = calls.calls().size();
      Tally steady = new Tally(calls.calls().subList(count * START_SECONDS / seconds, count));
      long late = steady.calls().size() - steady.succeeded();
      return new Outcome(
          count, count - calls.succeeded(), calls.unknown(), late, newTerms, hasKeptLocks);
    }

    boolean isFlawless() {
      return failed == 0 && newTerms == 0 && hasKeptLocks;
    }
  }

  private final int refusedPercent;
  private final int latePercent;
  private final int newTerms;
  private final int flawedSeedsPercent;

  SteadyLoadLimit(int refusedPercent, int latePercent, int newTerms, int flawedSeedsPercent) {
    this.refusedPercent = refusedPercent;
    this.latePercent = latePercent;
    this.newTerms = newTerms;
    this.flawedSeedsPercent = flawedSeedsPercent;
  }

  /** Fails if one run exceeds this limit. */
  void check(Outcome run) {
    assertThat(run.calls).as("calls").isPositive();
    assertThat(run.hasKeptLocks).as("all locks are kept").isTrue();
    assertThat(run.unknown).as("calls with an unknown outcome").isZero();
    assertThat(run.late)
        .as("calls refused after the start")
        .isLessThanOrEqualTo(run.calls * latePercent / 100);
    assertThat(run.failed)
        .as("refused calls")
        .isLessThanOrEqualTo(run.calls * refusedPercent / 100);
    assertThat(run.newTerms).as("new terms").isLessThanOrEqualTo(newTerms);
  }

  /** Fails if too many seeds had a refusal or an election. */
  void checkSeeds(int flawed, int seeds) {
    assertThat(flawed)
        .as("seeds of %d with a refusal or an election", seeds)
        .isLessThanOrEqualTo(seeds * flawedSeedsPercent / 100);
  }
}
