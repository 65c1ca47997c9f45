package io.quorate.replication.training;

import io.quorate.replication.training.optimizer.BuiltInRateSchedules;

/**
 * The learning rate of each step, for {@link Optimizer#scheduled}. A pure function of the step, so
 * that a job that resumes from a checkpoint uses the right rate.
 */
public interface RateSchedule {
  /** The name and the settings, which become part of the optimizer's description. */
  String description();

  /**
   * Returns the rate of a step.
   *
   * @param step the number of completed steps, from 0 on; without lock step, the number of results
   * @return a finite number, at least 0; at 0, the parameters stay as they are
   */
  double rate(long step);

  /**
   * The same rate in all steps.
   *
   * @throws IllegalArgumentException if {@code rate} is not finite and above 0
   */
  static RateSchedule constant(double rate) {
    return new BuiltInRateSchedules.Constant(rate);
  }

  /**
   * Decreases along half a cosine wave from {@code first} to {@code last} within {@code steps}
   * steps, then stays constant.
   *
   * @param first finite, above 0
   * @param last finite, at least 0
   * @param steps at least 1
   * @throws IllegalArgumentException if an argument is out of its range
   * @see <a href="https://arxiv.org/abs/1608.03983">Loshchilov and Hutter 2017, SGDR, equation
   *     5</a>
   */
  static RateSchedule cosine(double first, double last, long steps) {
    return new BuiltInRateSchedules.Cosine(first, last, steps);
  }

  /**
   * Starts with {@code first}, and multiplies the rate by {@code factor} after every {@code steps}
   * steps.
   *
   * @param first finite, above 0
   * @param factor above 0, at most 1
   * @param steps at least 1
   * @throws IllegalArgumentException if an argument is out of its range
   */
  static RateSchedule staircase(double first, double factor, long steps) {
    return new BuiltInRateSchedules.Staircase(first, factor, steps);
  }

  /**
   * This schedule after a warm-up of {@code steps} steps, in which the rate increases linearly to
   * its first value.
   *
   * @param steps at least 1
   * @throws IllegalArgumentException if {@code steps} is less than 1
   * @see <a href="https://arxiv.org/abs/1706.02677">Goyal et al. 2017, section 2.2</a>
   */
  default RateSchedule afterWarmUp(long steps) {
    return new BuiltInRateSchedules.WarmUp(steps, this);
  }
}
