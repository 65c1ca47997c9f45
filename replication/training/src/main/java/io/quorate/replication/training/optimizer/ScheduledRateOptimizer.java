package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.RateSchedule;
import java.util.function.DoubleFunction;

/** Creates the optimizer again with the rate of each step; the optimizer's state is kept. */
public final class ScheduledRateOptimizer implements Optimizer {
  private final RateSchedule schedule;
  private final DoubleFunction<Optimizer> optimizer;
  private final String description;
  private final int slots;

  public ScheduledRateOptimizer(RateSchedule schedule, DoubleFunction<Optimizer> optimizer) {
    this.schedule = schedule;
    this.optimizer = optimizer;
    // The description contains the schedule's initial rate.
    Optimizer first = optimizerOf(0);
    this.description = "scheduled by " + schedule.description() + ": " + first.description();
    this.slots = first.slots();
  }

  /** Optimizers refuse the rate 0. The smallest rate moves no float either, and updates moments. */
  private Optimizer optimizerOf(long step) {
    double rate = schedule.rate(step);
    return optimizer.apply(rate == 0 ? Double.MIN_NORMAL : rate);
  }

  @Override
  public String description() {
    return description;
  }

  @Override
  public int slots() {
    return slots;
  }

  @Override
  public void apply(
      float[] parameters, float[] gradientSum, double weight, float[][] state, long step) {
    at(this, step).apply(parameters, gradientSum, weight, state, step);
  }

  /** The optimizer that {@code any} uses in {@code step}. */
  public static Optimizer at(Optimizer any, long step) {
    return any instanceof ScheduledRateOptimizer own ? at(own.optimizerOf(step), step) : any;
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return new ScheduledRateOptimizer(schedule, rate -> optimizer.apply(rate * factor));
  }

  @Override
  public Optimizer startingAt(long step) {
    return new ScheduledRateOptimizer(schedule, rate -> optimizer.apply(rate).startingAt(step));
  }
}
