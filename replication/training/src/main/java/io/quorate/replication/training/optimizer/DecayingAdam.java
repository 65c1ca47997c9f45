package io.quorate.replication.training.optimizer;

import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;

/**
 * Adam with all its settings, in single precision and in PyTorch's order of operations. {@link
 * Adam} rounds differently, and stays for the checkpoints that were made with it.
 *
 * @param decoupled true if the decay shrinks the parameters (AdamW), false if it is added to the
 *     gradient
 * @param firstStep the step of the job in which the state was empty
 */
public record DecayingAdam(AdamOptions options, boolean decoupled, long firstStep)
    implements ElementwiseOptimizer {
  @Override
  public String description() {
    return (decoupled ? "adamw" : "adam")
        + " rate="
        + options.rate()
        + " beta1="
        + options.beta1()
        + " beta2="
        + options.beta2()
        + " epsilon="
        + options.epsilon()
        + " weightDecay="
        + options.weightDecay()
        + (options.amsGrad() ? " amsGrad" : "");
  }

  @Override
  public int slots() {
    return options.amsGrad() ? 3 : 2;
  }

  @Override
  public Optimizer withRateFactor(double factor) {
    return new DecayingAdam(options.withRate(options.rate() * factor), decoupled, firstStep);
  }

  @Override
  public Optimizer startingAt(long step) {
    return new DecayingAdam(options, decoupled, step);
  }

  @Override
  public void apply(Update update, int from, int to) {
    SubnormalFlush.apply(update, from, to);
    if (options.weightDecay() > 0 && decoupled) {
      SubnormalFlush.applyToDecayed(update, from, to);
    } else if (options.weightDecay() > 0) {
      SubnormalFlush.applyToPenalized(update, options.weightDecay(), from, to);
    }
    float[] parameters = update.parameters();
    float[] mean = update.state()[0];
    float[] square = update.state()[1];
    average(update, from, to);
    if (options.amsGrad()) {
      float[] largest = update.state()[2];
      for (int i = from; i < to; i++) {
        largest[i] = Math.max(largest[i], square[i]);
      }
      square = largest;
    }
    long steps = update.step() - firstStep + 1;
    float length = (float) (options.rate() / (1 - StrictMath.pow(options.beta1(), (double) steps)));
    float correction = (float) Math.sqrt(1 - StrictMath.pow(options.beta2(), (double) steps));
    float shrink = decoupled ? (float) (1 - options.rate() * options.weightDecay()) : 1;
    float epsilon = (float) options.epsilon();
    for (int i = from; i < to; i++) {
      float root = (float) Math.sqrt(square[i]) / correction + epsilon;
      parameters[i] = parameters[i] * shrink - length * (mean[i] / root);
    }
  }

  private void average(Update update, int from, int to) {
    float[] parameters = update.parameters();
    float[] gradientSum = update.gradientSum();
    float[] mean = update.state()[0];
    float[] square = update.state()[1];
    float scale = (float) (1 / update.weight());
    float decay = decoupled ? 0 : (float) options.weightDecay();
    float rest1 = (float) (1 - options.beta1());
    float keep2 = (float) options.beta2();
    float rest2 = (float) (1 - options.beta2());
    for (int i = from; i < to; i++) {
      float gradient = gradientSum[i] * scale + decay * parameters[i];
      mean[i] += rest1 * (gradient - mean[i]);
      square[i] = keep2 * square[i] + rest2 * gradient * gradient;
    }
  }
}
