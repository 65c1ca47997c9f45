package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Compares the answer with the effect of stopping the node, in seeded states. */
@Tag("slow")
class CanStopTest {
  @Test
  void the_answer_is_yes_exactly_if_all_data_stays_available() {
    List<Boolean> answers = new ArrayList<>();
    for (int seed = 1; seed <= Scale.of(4, 16); seed++) {
      answers.add(compare(seed));
    }
    assertThat(answers).contains(true, false);
  }

  private static boolean compare(int seed) {
    SplittableRandom random = new SplittableRandom(seed);
    int size = random.nextInt(3, 7);
    try (Simulated cluster = new Simulated(seed, size)) {
      int stopped = random.nextInt(2, size + 1);
      int other = 2 + (stopped - 2 + random.nextInt(1, size - 1)) % (size - 1);
      int state = seed % 4;
      if (state == 1) {
        cluster.node(other).kill();
      } else if (state == 2) {
        cluster.node(other).disk().failNextSync();
        isAvailable(cluster);
      } else if (state == 3) {
        cluster.node(other).kill();
        cluster.node(other).wipe();
        cluster.node(other).restart();
        cluster.run(60);
      }
      cluster.run(5);
      assertThat(isAvailable(cluster)).as("seed %s before", seed).isTrue();

      Output answer = cluster.quorate("can-stop n" + stopped);
      cluster.node(stopped).kill();
      cluster.run(5);

      assertThat(answer.code())
          .as("seed %s: %s", seed, answer)
          .isEqualTo(isAvailable(cluster) ? Main.DONE : Main.NO);
      return answer.code() == Main.DONE;
    }
  }

  private static boolean isAvailable(Simulated cluster) {
    Simulated.Service service = cluster.on(1);
    CompletableFuture<?>[] writes =
        IntStream.range(0, 200)
            .mapToObj(i ->
                CompletableFuture.allOf(
                    service.prices().put("key" + i, 1L),
                    service.accounts().put("key" + i, 1L),
                    service.profiles().thenCompose(store -> store.put("key" + i, "value"))))
            .toArray(CompletableFuture<?>[]::new);
    return cluster.await(CompletableFuture.allOf(writes).handle((done, why) -> why == null));
  }
}
