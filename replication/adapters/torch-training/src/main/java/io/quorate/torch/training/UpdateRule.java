package io.quorate.torch.training;

import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.optimizer.Adam;
import io.quorate.replication.training.optimizer.DecayingAdam;
import io.quorate.replication.training.optimizer.Momentum;
import io.quorate.replication.training.optimizer.Nesterov;

/**
 * The coefficients of one tensor in one step of the exported update, which computes:
 *
 * <pre>
 * g = total / weight * (clips ? clipping factor : 1) + decay * p
 * m = mean.keep * m + mean.gain * g
 * v = square.keep * v + square.gain * g * g
 * p = shrink * p - rate * (byMean * m + byGradient * g) / (byRoot * sqrt(v) + epsilon)
 * </pre>
 */
record UpdateRule(
    boolean clips, double decay, Average mean, Average square, Direction direction, double shrink) {
  static final int COEFFICIENTS = 13;

  /** Keeps a tensor's values. */
  static final UpdateRule FROZEN = plain(false, Average.NONE, new Direction(0, 0, 0, 1, 0));

  /** Takes over the mean change of a statistic, which its part of the total contains. */
  static final UpdateRule STATISTIC = plain(false, Average.NONE, new Direction(0, 1, 0, 1, 1));

  record Average(double keep, double gain) {
    static final Average NONE = new Average(0, 0);
  }

  record Direction(double byMean, double byGradient, double byRoot, double epsilon, double rate) {}

  private static UpdateRule plain(boolean clips, Average mean, Direction direction) {
    return new UpdateRule(clips, 0, mean, Average.NONE, direction, 1);
  }

  /**
   * The rule of an optimizer without schedule, clipping and groups.
   *
   * @throws IllegalArgumentException if the formula does not cover it
   */
  static UpdateRule of(Optimizer optimizer, long step) {
    return switch (optimizer) {
      case Momentum(double rate, double keep) when keep == 0 ->
          plain(true, Average.NONE, new Direction(0, 1, 0, 1, rate));
      case Momentum(double rate, double keep) ->
          plain(true, new Average(keep, 1), new Direction(1, 0, 0, 1, rate));
      case Nesterov(double rate, double keep) ->
          plain(true, new Average(keep, 1), new Direction(keep, 1, 0, 1, rate));
      case Adam(double rate, double beta1, double beta2, double epsilon, long firstStep) ->
          adam(new AdamOptions(rate, beta1, beta2, epsilon, 0, false), false, step - firstStep);
      case DecayingAdam(AdamOptions options, boolean decoupled, long firstStep)
          when !options.amsGrad() ->
          adam(options, decoupled, step - firstStep);
      default ->
          throw new IllegalArgumentException(
              "the optimizer of an exported program must be sgd, momentum, nesterov, or adam or"
                  + " adamW without amsGrad, with any schedules, one level of groups, and one"
                  + " clipping around all of them; was "
                  + optimizer.description());
    };
  }

  private static UpdateRule adam(AdamOptions options, boolean decoupled, long earlierSteps) {
    double correction1 = 1 - StrictMath.pow(options.beta1(), earlierSteps + 1.0);
    double correction2 = 1 - StrictMath.pow(options.beta2(), earlierSteps + 1.0);
    return new UpdateRule(
        true,
        decoupled ? 0 : options.weightDecay(),
        new Average(options.beta1(), 1 - options.beta1()),
        new Average(options.beta2(), 1 - options.beta2()),
        new Direction(
            1, 0, 1 / Math.sqrt(correction2), options.epsilon(), options.rate() / correction1),
        decoupled ? 1 - options.rate() * options.weightDecay() : 1);
  }

  /** The row of this rule in the program's table. */
  double[] coefficients(double weight) {
    return new double[] {
      1 / weight,
      clips ? 1 : 0,
      decay,
      mean.keep(),
      mean.gain(),
      square.keep(),
      square.gain(),
      direction.byMean(),
      direction.byGradient(),
      direction.byRoot(),
      direction.epsilon(),
      direction.rate(),
      shrink
    };
  }
}
