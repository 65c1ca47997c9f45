package io.quorate.replication.training.optimizer;

import io.quorate.core.argument.ArgumentBounds;
import io.quorate.replication.training.RateSchedule;

/** The built-in schedules. Based on StrictMath, so that the bits are the same on all machines. */
public final class BuiltInRateSchedules {
  private BuiltInRateSchedules() {}

  public record Constant(double rate) implements RateSchedule {
    public Constant {
      requireRate("rate", rate);
    }

    @Override
    public String description() {
      return "constant rate=" + rate;
    }

    @Override
    public double rate(long step) {
      return rate;
    }
  }

  public record Cosine(double first, double last, long steps) implements RateSchedule {
    public Cosine {
      requireRate("first", first);
      if (!(last >= 0) || Double.isInfinite(last)) {
        throw new IllegalArgumentException("last must be at least 0 and finite, was " + last);
      }
      requireSteps(steps);
    }

    @Override
    public String description() {
      return "cosine first=" + first + " last=" + last + " steps=" + steps;
    }

    @Override
    public double rate(long step) {
      double way = Math.min(1, (double) step / steps);
      return last + (first - last) * (1 + StrictMath.cos(StrictMath.PI * way)) / 2;
    }
  }

  public record Staircase(double first, double factor, long steps) implements RateSchedule {
    public Staircase {
      requireRate("first", first);
      if (!(factor > 0 && factor <= 1)) {
        throw new IllegalArgumentException("factor must be more than 0 to 1, was " + factor);
      }
      requireSteps(steps);
    }

    @Override
    public String description() {
      return "staircase first=" + first + " factor=" + factor + " steps=" + steps;
    }

    @Override
    public double rate(long step) {
      // The rate never reaches 0, which would be invalid.
      return Math.max(Double.MIN_NORMAL, first * StrictMath.pow(factor, step / steps));
    }
  }

  public record WarmUp(long steps, RateSchedule then) implements RateSchedule {
    public WarmUp {
      requireSteps(steps);
    }

    @Override
    public String description() {
      return "warm-up steps=" + steps + " then " + then.description();
    }

    @Override
    public double rate(long step) {
      return step < steps ? then.rate(0) * (step + 1) / (steps + 1) : then.rate(step - steps);
    }
  }

  static void requireRate(String name, double rate) {
    if (!(rate > 0) || Double.isInfinite(rate)) {
      throw new IllegalArgumentException(name + " must be more than 0 and finite, was " + rate);
    }
  }

  private static void requireSteps(long steps) {
    ArgumentBounds.requireAtLeast("steps", steps, 1);
  }
}
