package io.quorate.models;

import io.quorate.core.admin.Report;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Split;
import io.quorate.resilience.serving.SplitRouter;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/** One release on one replica: divides the users, and counts both versions' calls. Thread-safe. */
final class Trial {
  private static final long BURST_NANOS = 1_000_000_000L;
  private static final long LONGEST_NANOS = 10_000_000_000L;

  private final long id;
  private final String main;
  private final String candidate;
  private final SplitRouter router;

  // Owned by the event loop.
  private Split split;
  private double percent;

  // Guarded by this.
  private Tally ofMain = Tally.NONE;
  private Tally ofCandidate = Tally.NONE;
  private boolean isWorse;

  /** The last counted failure of the candidate; empty after an answer. */
  private OptionalLong failedNanos = OptionalLong.empty();

  /** The latency of the main version's slowest answer; decays with each answer. */
  private long slowestNanos;

  Trial(ModelEntry entry, LongSupplier clock, Executor executor) {
    this.id = entry.releases();
    this.main = entry.main().orElseThrow();
    this.candidate = entry.candidate().orElseThrow();
    // Derived from the entry alone, so that all replicas divide the users alike.
    this.split = Split.all(main).withSalt(entry.name() + "/" + candidate);
    this.router = SplitRouter.builder(split).clock(clock).executor(executor).seed(id).build();
    router.onWorse(proposal -> markWorse());
  }

  private synchronized void markWorse() {
    isWorse = true;
  }

  boolean isFor(ModelEntry entry) {
    return id == entry.releases()
        && entry.isMain(main)
        && entry.candidate().equals(Optional.of(candidate));
  }

  SplitRouter router() {
    return router;
  }

  String candidate() {
    return candidate;
  }

  /** Call this on the event loop. It takes milliseconds, for which calls must not wait. */
  void share(double next) {
    if (next != percent) {
      percent = next;
      split = split.with(candidate, next);
      router.adopt(split);
    }
  }

  /** The candidate's time for a call. It leaves time for the main version, unless that is slow. */
  synchronized long limitNanos(Deadline deadline) {
    return Math.max(Math.min(deadline.remainingNanos() / 2, LONGEST_NANOS), 3 * slowestNanos);
  }

  synchronized void answered(String version, long tookNanos) {
    if (version.equals(candidate)) {
      ofCandidate = ofCandidate.plus(Tally.answer(tookNanos));
      failedNanos = OptionalLong.empty();
    } else {
      ofMain = ofMain.plus(Tally.answer(tookNanos));
      slowestNanos = Math.max(tookNanos, slowestNanos - slowestNanos / 64);
    }
  }

  /** A pause or a batch fails calls together, so a run of the candidate counts once a second. */
  synchronized void failed(String version, long nowNanos) {
    if (!version.equals(candidate)) {
      ofMain = ofMain.plus(Tally.FAILURE);
    } else if (failedNanos.isEmpty() || nowNanos - failedNanos.getAsLong() >= BURST_NANOS) {
      ofCandidate = ofCandidate.plus(Tally.FAILURE);
      failedNanos = OptionalLong.of(nowNanos);
    }
  }

  synchronized Report report() {
    return Report.of("mainCalls", ofMain.report())
        .with("candidateCalls", ofCandidate.report())
        .with("worse", isWorse);
  }
}
