package io.quorate.consensus.store;

import io.quorate.consensus.store.state.CounterAddition;
import io.quorate.core.callback.ReplyFuture;
import java.util.ArrayList;
import java.util.List;

/**
 * Additions to a counter that share one command. An addition that would overflow fails, and the
 * others take effect. Not thread-safe.
 */
final class AdditionBatch {
  private record Addition(long amount, ReplyFuture<Long> sum) {}

  private final List<Addition> additions = new ArrayList<>();

  void add(long amount, ReplyFuture<Long> sum) {
    additions.add(new Addition(amount, sum));
  }

  int size() {
    return additions.size();
  }

  /**
   * Combines the additions for a counter with the value {@code expected}. The range of the result
   * has all values for which the same additions overflow.
   */
  CounterAddition combine(long expected) {
    // The distances from the expected value to the ends of the range, without a sign.
    long above = Long.MAX_VALUE - expected;
    long below = expected - Long.MIN_VALUE;
    long sum = expected;
    for (Addition addition : additions) {
      long amount = addition.amount;
      if (fits(sum, amount)) {
        sum += amount;
        above = minUnsigned(above, Long.MAX_VALUE - sum);
        below = minUnsigned(below, sum - Long.MIN_VALUE);
      } else if (amount > 0) {
        below = minUnsigned(below, sum - (Long.MAX_VALUE - amount) - 1);
      } else {
        above = minUnsigned(above, Long.MIN_VALUE - amount - sum - 1);
      }
    }
    return new CounterAddition(sum - expected, expected - below, expected + above);
  }

  private static long minUnsigned(long left, long right) {
    return Long.compareUnsigned(left, right) < 0 ? left : right;
  }

  private static boolean fits(long sum, long amount) {
    return amount > 0 ? sum <= Long.MAX_VALUE - amount : sum >= Long.MIN_VALUE - amount;
  }

  /** Reports the outcomes of the additions, which were applied to the value {@code before}. */
  void settle(long before) {
    long sum = before;
    for (Addition addition : additions) {
      if (fits(sum, addition.amount)) {
        sum += addition.amount;
        addition.sum.settle(sum, null);
      } else {
        String problem = "the sum and " + addition.amount + " does not fit a long";
        addition.sum.settle(null, new ArithmeticException(problem));
      }
    }
  }

  void fail(Throwable failure) {
    additions.forEach(addition -> addition.sum.settle(null, failure));
  }
}
