package io.quorate.examples.platform;

import java.time.Duration;
import java.util.Locale;

/**
 * Searches for the highest rate of questions that is served well: answered in time, as many as are
 * asked, 99 % of them within 100 ms. Doubles while that goes well, then halves the interval. A rate
 * that fails is tried once more: the machine may have had other things to do.
 */
final class RateSearch {
  private static final double FIRST = 500;
  private static final double MOST = 1_000_000;
  private static final Duration WARM_UP = Duration.ofSeconds(12);
  private static final Duration QUICK_LIMIT = Duration.ofSeconds(20);
  private static final int HALVINGS = 3;
  private static final long PAUSE_NANOS = 10_000_000;
  private static final Duration SETTLING = Duration.ofSeconds(20);
  private static final long STEP_NANOS = 2_000_000_000;
  private static final double P99_MILLIS = 100;
  private static final double AVAILABILITY = 0.9999;
  private static final double KEPT_UP = 0.97;
  /** Of the highest rate: what the faults are then served at, for there must be room for them. */
  private static final double ROOM = 0.25;

  private final Scene scene;

  RateSearch(Scene scene) {
    this.scene = scene;
  }

  /** Tells of the highest rate in {@code score}; returns the one to go on with. */
  double find(Scorecard score) {
    warmUp();
    double good = 0;
    double bad = FIRST;
    while (bad < MOST && isServedWell(bad)) {
      good = bad;
      bad *= 2;
    }
    for (int i = 0; i < HALVINGS && good > 0; i++) {
      double middle = (good + bad) / 2;
      if (isServedWell(middle)) {
        good = middle;
      } else {
        bad = middle;
      }
    }
    tell(score, good);
    return ROOM * Math.max(FIRST, good);
  }

  /** As {@link #find}, but searches within {@link #QUICK_LIMIT} and without second tries. */
  void findQuickly(Scorecard score) {
    double rate = Math.max(FIRST, warmUp() / 2);
    long endNanos = System.nanoTime() + QUICK_LIMIT.toNanos();
    double good = 0;
    double bad = MOST;
    // A step needs time for its last answers too.
    while (endNanos - System.nanoTime() > 2 * STEP_NANOS) {
      if (isServedWellNow(rate, Duration.ofNanos(endNanos - System.nanoTime() - 2 * STEP_NANOS))) {
        good = rate;
      } else {
        bad = rate;
      }
      rate = Math.min(2 * rate, (good + bad) / 2);
    }
    tell(score, good);
  }

  /** Lets the JVM compile its code and grow its heap; returns the answers a second meanwhile. */
  private double warmUp() {
    double rate = WarmUp.saturate(scene.platform().front(), scene.exam.heldOut(), WARM_UP);
    scene.chronicle.event(
        String.format(Locale.ROOT, "warm-up under full load: %,.0f answers per second", rate));
    return rate;
  }

  private static void tell(Scorecard score, double rate) {
    score.tell("highest rate within the limits, per second", rate, "");
    score.tell("per day", rate * 86_400, "");
  }

  private boolean isServedWell(double rate) {
    return isServedWellNow(rate, SETTLING) || isServedWellNow(rate, SETTLING);
  }

  private boolean isServedWellNow(double rate, Duration settling) {
    Load load = new Load(scene.platform().front()::predict, scene.exam.heldOut(), rate);
    scene.load(load);
    try {
      Waiting.pause(STEP_NANOS);
      load.stop();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted", e);
    }
    double p99 = load.latencies().millis(0.99);
    boolean isWell =
        p99 <= P99_MILLIS
            && load.availability() >= AVAILABILITY
            && load.remoteAnswers() <= load.answered() / 100
            && load.answeredPerSecond() >= KEPT_UP * rate;
    scene.chronicle.event(
        String.format(
            Locale.ROOT,
            "%,.0f requests per second: %,.0f sent, %,.0f answered, p99 %.1f ms,"
                + " %.3f %% in time: %s",
            rate, load.sentPerSecond(), load.answeredPerSecond(), p99, 100 * load.availability(),
            isWell ? "passed" : "overloaded"));
    if (!isWell) {
      settle(settling);
    }
    return isWell;
  }

  /** Waits until what was too much is forgotten: all users are served in their own region again. */
  private void settle(Duration limit) {
    Front front = scene.platform().front();
    Exam.Question question = scene.exam.heldOut().get(0);
    try {
      Waiting.until(
          () -> {
            for (String region : Platform.REGIONS) {
              front.predict(region, Users.who(question.label(), 0), question.text());
            }
            Waiting.pause(PAUSE_NANOS);
            return front.routers().values().stream()
                .allMatch(router -> router.stats().get(0).share() > 0.99);
          },
          limit,
          "the recovery of all regions");
    } catch (Exception e) {
      scene.chronicle.event(e.getMessage());
    }
  }
}
