package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.state.CounterAddition;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class AdditionBatchTest {
  private final SplittableRandom random = new SplittableRandom(1);

  private record Outcome(long sum, List<Boolean> fitting) {}

  @Test
  void the_range_has_exactly_the_values_for_which_the_same_additions_overflow() {
    for (int i = 0; i < 5_000; i++) {
      long[] amounts = LongStream.generate(this::number).limit(1 + random.nextInt(4)).toArray();
      AdditionBatch batch = new AdditionBatch();
      LongStream.of(amounts).forEach(amount -> batch.add(amount, null));
      long expected = number();
      List<Boolean> fitting = oneByOne(expected, amounts).fitting();

      CounterAddition all = batch.combine(expected);

      for (long before : new long[] {all.lowest(), expected, all.highest()}) {
        assertThat(oneByOne(before, amounts))
            .isEqualTo(new Outcome(before + all.amount(), fitting));
      }
      if (all.lowest() > Long.MIN_VALUE) {
        assertThat(oneByOne(all.lowest() - 1, amounts).fitting()).isNotEqualTo(fitting);
      }
      if (all.highest() < Long.MAX_VALUE) {
        assertThat(oneByOne(all.highest() + 1, amounts).fitting()).isNotEqualTo(fitting);
      }
    }
  }

  private long number() {
    return switch (random.nextInt(4)) {
      case 0 -> Long.MIN_VALUE + random.nextInt(3);
      case 1 -> Long.MAX_VALUE - random.nextInt(3);
      case 2 -> random.nextLong();
      default -> random.nextInt(-2, 3);
    };
  }

  private static Outcome oneByOne(long before, long[] amounts) {
    long sum = before;
    List<Boolean> fitting = new ArrayList<>();
    for (long amount : amounts) {
      boolean fits = BigInteger.valueOf(sum).add(BigInteger.valueOf(amount)).bitLength() < 64;
      fitting.add(fits);
      sum += fits ? amount : 0;
    }
    return new Outcome(sum, fitting);
  }
}
