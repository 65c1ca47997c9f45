package io.quorate.examples.platform;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeoutException;

/** Lets faults strike one after the other while users ask, and measures how each is overcome. */
final class Trial {
  /**
   * The result of one fault.
   *
   * @param fault its name
   * @param seconds until it was overcome; infinite if it was not within ten times the limit
   * @param limitSeconds how long it may take
   */
  record Result(String fault, double seconds, double limitSeconds) {}

  private final Chronicle chronicle;
  private final Load load;
  private final List<Result> results = new ArrayList<>();

  Trial(Chronicle chronicle, Load load) {
    this.chronicle = chronicle;
    this.load = load;
  }

  List<Result> results() {
    return results;
  }

  /** Has {@code fault} strike, waits until it is overcome and {@code slot} is over, mends it. */
  void of(Fault fault, Duration slot) throws Exception {
    long beganNanos = System.nanoTime();
    long failedBefore = load.failed();
    load.takeRecent();
    double seconds = Double.POSITIVE_INFINITY;
    try {
      chronicle.event(fault.strike());
      seconds = overcome(fault, beganNanos);
    } catch (Exception e) {
      // A person who uses the controls meanwhile can cause this; the table shows it.
      chronicle.event(fault.name() + ": " + e.getMessage());
    }
    results.add(new Result(fault.name(), seconds, fault.limit().toNanos() / 1e9));
    Waiting.pause(beganNanos + slot.toNanos() * 2 / 3 - System.nanoTime());
    String overcome =
        Double.isInfinite(seconds)
            ? "not recovered"
            : String.format(Locale.ROOT, "recovered in %.3f s", seconds);
    chronicle.event(
        String.format(
            Locale.ROOT,
            "%s; %d requests failed, slowest answer %.0f ms",
            overcome,
            load.failed() - failedBefore,
            load.takeRecent().millis(1)));
    if (load.failed() > failedBefore) {
      chronicle.event("the last failed request: " + load.lastFailure());
    }
    mend(fault);
    Waiting.pause(beganNanos + slot.toNanos() - System.nanoTime());
  }

  private void mend(Fault fault) {
    try {
      chronicle.event(fault.mend());
    } catch (Exception e) {
      chronicle.event("not repaired, " + fault.name() + ": " + e.getMessage());
    }
  }

  private double overcome(Fault fault, long beganNanos) throws Exception {
    try {
      Waiting.until(fault::isOvercome, fault.limit().multipliedBy(10), fault.name());
    } catch (TimeoutException e) {
      chronicle.event(e.getMessage());
      return Double.POSITIVE_INFINITY;
    }
    return (System.nanoTime() - beganNanos) / 1e9;
  }
}
