package io.quorate.replication.training;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A classifier that is large enough for an all-reduce, trained with and without rounded sums. */
@Tag("slow")
class Bf16AccuracyTest {
  private static final int FEATURES = 1 << 15;
  private static final int CLASSES = 8;
  private static final int BATCH = 64;
  private static final int STEPS = 60;

  /** A text of 20 words, of which about a quarter are typical of its class. */
  private record Text(int[] words, int label) {
    static Text of(SplittableRandom random) {
      int label = random.nextInt(CLASSES);
      IntUnaryOperator word =
          any ->
              random.nextInt(4) == 0
                  ? label + CLASSES * random.nextInt(256)
                  : random.nextInt(random.nextBoolean() ? 2_048 : FEATURES);
      return new Text(IntStream.range(0, 20).map(word).toArray(), label);
    }

    double[] chances(float[] model) {
      double[] odds = new double[CLASSES];
      Arrays.setAll(
          odds,
          c -> Math.exp(Arrays.stream(words).mapToDouble(word -> model[word * CLASSES + c]).sum()));
      double all = Arrays.stream(odds).sum();
      return Arrays.stream(odds).map(own -> own / all).toArray();
    }
  }

  private record Score(double loss, double accuracy, String digest) {}

  private static Loss gradient(float[] model, Integer shard, float[] sum, StepContext context) {
    SplittableRandom random = new SplittableRandom(context.step() * 100 + shard);
    double loss = 0;
    for (int i = 0; i < BATCH; i++) {
      Text text = Text.of(random);
      double[] chances = text.chances(model);
      loss -= Math.log(chances[text.label]);
      for (int word : text.words) {
        for (int c = 0; c < CLASSES; c++) {
          sum[word * CLASSES + c] += (float) (chances[c] - (c == text.label ? 1 : 0));
        }
      }
    }
    return new Loss(loss, BATCH);
  }

  private static Score train(GradientCodec codec) {
    try (Fleet fleet = new Fleet(1, Fleet.job(8).withCodec(codec), FEATURES * CLASSES, 0)) {
      fleet.optimizer = Optimizer.adamW(AdamOptions.of(0.03, 0.01));
      fleet.function = Bf16AccuracyTest::gradient;
      fleet.addWorker();
      fleet.addWorker();
      TrainingReport report = fleet.await(fleet.master(STEPS).open().report());
      float[] model = report.parameters();
      SplittableRandom random = new SplittableRandom(-1);
      int texts = 5_000;
      double loss = 0;
      double right = 0;
      for (int i = 0; i < texts; i++) {
        Text text = Text.of(random);
        double[] chances = text.chances(model);
        loss -= Math.log(chances[text.label]);
        right += chances[text.label] == Arrays.stream(chances).max().orElseThrow() ? 1 : 0;
      }
      return new Score(loss / texts, right / texts, report.digest());
    }
  }

  @Test
  void rounded_gradients_and_sums_change_loss_and_accuracy_by_less_than_a_thousandth() {
    Score dense = train(GradientCodec.dense());
    Score rounded = train(GradientCodec.bf16());
    System.out.println("dense " + dense + ", bf16 " + rounded);

    assertThat(dense.accuracy).isGreaterThan(0.7);
    assertThat(rounded.digest).isNotEqualTo(dense.digest);
    assertThat(Math.abs(rounded.loss / dense.loss - 1)).isLessThan(1e-3);
    assertThat(Math.abs(rounded.accuracy - dense.accuracy)).isLessThan(1e-3);
  }
}
