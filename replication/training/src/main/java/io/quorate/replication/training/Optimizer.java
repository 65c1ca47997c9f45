package io.quorate.replication.training;

import io.quorate.replication.training.optimizer.Adam;
import io.quorate.replication.training.optimizer.DecayingAdam;
import io.quorate.replication.training.optimizer.Momentum;
import io.quorate.replication.training.optimizer.Nesterov;
import io.quorate.replication.training.optimizer.NormClippingOptimizer;
import io.quorate.replication.training.optimizer.ParameterGroupOptimizer;
import io.quorate.replication.training.optimizer.ScheduledRateOptimizer;
import java.util.List;
import java.util.Objects;
import java.util.function.DoubleFunction;

/**
 * Turns gradients into new parameters. A pure function: equal arguments give equal bits. Stateless
 * itself; its state is handed in, because it belongs into the checkpoint.
 *
 * <p>Called by one thread of the master at a time, which is not its event loop. What it throws,
 * like parameters that are NaN or infinite afterwards, ends the job; what checkpoints hold is kept.
 * Workers with a replica of a large model apply the built-in optimizers too, but never a user's.
 *
 * <p>Every 32 steps, the built-in optimizers set subnormal moments to zero, because processors are
 * slow with them. Without gradients, a first moment becomes zero below 2<sup>-100</sup>, and so
 * does a parameter that AdamW decays. With Adam's weight decay, such a parameter becomes zero once
 * it is below 2<sup>-30</sup>, and its product with the decay is below 2<sup>-50</sup>.
 */
public interface Optimizer {
  /** Name and settings; a checkpoint of another optimizer is refused. */
  String description();

  /** The number of state vectors, each as long as the parameters and initially zero. */
  int slots();

  /**
   * Updates {@code parameters} and {@code state} in place. Not called for a step without weight.
   * The arrays are for the call alone.
   *
   * @param parameters finite
   * @param gradientSum over all examples of the step, as long as {@code parameters} and finite; may
   *     be used as scratch space
   * @param weight the examples' weight, more than 0: divide by it for the mean
   * @param state {@link #slots} vectors
   * @param step how many steps have been done, from 0 on; without lock step, how many results
   */
  void apply(float[] parameters, float[] gradientSum, double weight, float[][] state, long step);

  /**
   * Stochastic gradient descent; keeps no state.
   *
   * @param rate more than 0 and finite
   * @throws IllegalArgumentException if it is not
   */
  static Optimizer sgd(double rate) {
    return new Momentum(rate, 0);
  }

  /**
   * Gradient descent with heavy-ball momentum; keeps one state vector.
   *
   * @param rate more than 0 and finite
   * @param momentum 0 to less than 1; with 0 it is {@link #sgd}
   * @throws IllegalArgumentException if they are not
   * @see <a href="https://proceedings.mlr.press/v28/sutskever13.html">Sutskever et al. 2013, On the
   *     importance of initialization and momentum, equations 1 and 2, whose rate is outside of the
   *     velocity here</a>
   */
  static Optimizer momentum(double rate, double momentum) {
    return new Momentum(rate, momentum);
  }

  /**
   * Nesterov's momentum: the usual outer optimizer of {@link SyncPolicy.LocalSgd}. Keeps one state
   * vector.
   *
   * @param rate more than 0 and finite
   * @param momentum 0 to less than 1
   * @throws IllegalArgumentException if they are not
   * @see <a href="https://arxiv.org/abs/2311.08105">Douillard et al. 2023, DiLoCo, algorithm 1</a>
   */
  static Optimizer nesterov(double rate, double momentum) {
    return new Nesterov(rate, momentum);
  }

  /**
   * Adam with the usual decay rates 0.9 and 0.999, and 1e-8 beside the root. Keeps two state
   * vectors.
   *
   * @param rate more than 0 and finite
   * @throws IllegalArgumentException if it is not
   * @see <a href="https://arxiv.org/abs/1412.6980">Kingma and Ba 2015, algorithm 1</a>
   */
  static Optimizer adam(double rate) {
    return new Adam(rate, 0.9, 0.999, 1e-8, 0);
  }

  /** Adam whose weight decay is added to the gradient, like {@code torch.optim.Adam}. */
  static Optimizer adam(AdamOptions options) {
    return new DecayingAdam(Objects.requireNonNull(options, "options"), false, 0);
  }

  /**
   * Adam whose weight decay shrinks the parameters directly, like {@code torch.optim.AdamW}.
   *
   * @see <a href="https://arxiv.org/abs/1711.05101">Loshchilov and Hutter 2019</a>
   */
  static Optimizer adamW(AdamOptions options) {
    return new DecayingAdam(Objects.requireNonNull(options, "options"), true, 0);
  }

  /**
   * An optimizer with its own rule for each group of tensors. A tensor belongs to the first group
   * that matches its name.
   *
   * @param others updates the tensors that are in no group
   * @throws IllegalArgumentException if a group matches no tensor
   */
  static Optimizer grouped(ParameterLayout layout, Optimizer others, ParameterGroup... groups) {
    return ParameterGroupOptimizer.of(layout, others, List.of(groups));
  }

  /**
   * This optimizer after clipping: a mean gradient whose Euclidean norm over all parameters exceeds
   * {@code maxNorm} is scaled down to that norm.
   *
   * @throws IllegalArgumentException if {@code maxNorm} is not finite and above 0
   */
  default Optimizer clipped(double maxNorm) {
    return new NormClippingOptimizer(this, maxNorm);
  }

  /**
   * This optimizer with its rates multiplied by {@code factor}, for {@link
   * TrainingMaster#scaleRate}.
   *
   * @throws UnsupportedOperationException unless the optimizer implements this method, as all
   *     built-in ones do
   */
  default Optimizer withRateFactor(double factor) {
    throw new UnsupportedOperationException(
        "optimizer "
            + description()
            + " cannot change its rate: implement withRateFactor, or use Optimizer.scheduled");
  }

  /**
   * This optimizer for a state that was empty at {@code step} of the job, as after a change of the
   * optimizer. Only optimizers that count their own steps, such as Adam, need to implement it.
   */
  default Optimizer startingAt(long step) {
    return this;
  }

  /**
   * An optimizer whose rate follows {@code schedule}, for instance {@code
   * scheduled(RateSchedule.cosine(0.1, 0.001, 10_000), rate -> Optimizer.momentum(rate, 0.9))}.
   *
   * @param optimizer makes one for a rate; called before each step, so cheap; needs as much state
   *     for one rate as for another
   */
  static Optimizer scheduled(RateSchedule schedule, DoubleFunction<Optimizer> optimizer) {
    return new ScheduledRateOptimizer(schedule, optimizer);
  }
}
