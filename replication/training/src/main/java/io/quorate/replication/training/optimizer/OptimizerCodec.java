package io.quorate.replication.training.optimizer;

import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.replication.training.AdamOptions;
import io.quorate.replication.training.Optimizer;

/**
 * The settings of a built-in optimizer in one step, with the rates that its schedules give there: a
 * kind of one byte, and the fields in their order. A user's optimizer has no such form.
 */
public final class OptimizerCodec {
  private OptimizerCodec() {}

  /** The settings of {@code optimizer} in {@code step}; empty if it contains a user's optimizer. */
  public static byte[] encode(Optimizer optimizer, long step) {
    ByteWriter out = new ByteWriter();
    return write(optimizer, step, out) ? out.toByteArray() : new byte[0];
  }

  static boolean write(Optimizer optimizer, long step, ByteWriter out) {
    Optimizer present = ScheduledRateOptimizer.at(optimizer, step);
    if (present instanceof Momentum own) {
      out.int8(0).float64(own.rate()).float64(own.momentum());
    } else if (present instanceof Nesterov own) {
      out.int8(1).float64(own.rate()).float64(own.momentum());
    } else if (present instanceof Adam own) {
      out.int8(2).float64(own.rate()).float64(own.beta1()).float64(own.beta2());
      out.float64(own.epsilon()).int64(own.firstStep());
    } else if (present instanceof DecayingAdam own) {
      AdamOptions its = own.options();
      out.int8(3).float64(its.rate()).float64(its.beta1()).float64(its.beta2());
      out.float64(its.epsilon()).float64(its.weightDecay()).bool(its.amsGrad());
      out.bool(own.decoupled()).int64(own.firstStep());
    } else if (present instanceof NormClippingOptimizer own) {
      boolean known = write(own.optimizer(), step, out.int8(4));
      out.float64(own.maxNorm());
      return known;
    } else {
      return present instanceof ParameterGroupOptimizer own && own.write(step, out.int8(5));
    }
    return true;
  }

  /** Reads an optimizer, which takes the step with the same bits as the one that was written. */
  public static Optimizer read(ByteReader in) {
    int kind = in.uint8();
    return switch (kind) {
      case 0 -> new Momentum(in.float64(), in.float64());
      case 1 -> new Nesterov(in.float64(), in.float64());
      case 2 -> new Adam(in.float64(), in.float64(), in.float64(), in.float64(), in.int64());
      case 3 ->
          new DecayingAdam(
              new AdamOptions(
                  in.float64(), in.float64(), in.float64(), in.float64(), in.float64(), in.bool()),
              in.bool(),
              in.int64());
      case 4 -> new NormClippingOptimizer(read(in), in.float64());
      case 5 -> ParameterGroupOptimizer.read(in);
      default -> throw in.malformed("optimizer kind " + kind);
    };
  }
}
