package io.quorate.models;

import static io.quorate.models.Replicas.MEMBERS;
import static io.quorate.models.Replicas.MODEL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.scale.Scale;
import io.quorate.core.sim.SimNode;
import java.time.Duration;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Mixes releases of good and bad versions with crashes, partitions, pauses and autoscaling.
 *
 * <p>Afterwards all replicas must serve one good version, and hold no other. The control releases
 * without steps and probation, and must fail.
 */
class RandomRegistryTest {
  private static final List<String> WORDS =
      List.of("good", "good", "good", "vast", "NaN", "picky", "broken", "fatal", "deadly", "slow");
  private static final ReleaseOptions QUICK =
      ReleaseOptions.defaults()
          .withStepTime(Duration.ofSeconds(2))
          .withMinCalls(20)
          .withProbation(300, Duration.ofSeconds(20));

  @Test
  @Tag("slow")
  void some_seeds() {
    LongStream.of(1, 2, 40).forEach(seed -> live(seed, QUICK));
  }

  @Test
  @Tag("campaign")
  void many_seeds() {
    Scale.seeds(3, 4, 50).forEach(each -> Scale.run(each, seed -> live(seed, QUICK)));
  }

  @Test
  @Tag("slow")
  void releases_without_steps_and_probation_are_found_to_harm_callers() {
    ReleaseOptions careless = QUICK.withSteps().withProbation(0, Duration.ZERO);
    assertThatThrownBy(() -> LongStream.rangeClosed(1, 30).forEach(seed -> live(seed, careless)))
        .hasMessageContaining("a bad version");
  }

  private static void live(long seed, ReleaseOptions plan) {
    RegistryOptions members = RegistryOptions.defaults().withServed(name -> seed % 2 == 0);
    try (Replicas all = new Replicas(seed, MEMBERS, members)) {
      all.join(6);
      all.release("good");
      all.paused = all.random.nextBoolean();
      all.traffic(30);
      for (int step = 0; step < 30; step++) {
        act(all, step, plan);
        all.sim.run(Duration.ofMillis(all.random.nextInt(1, 8_000)));
      }
      all.sim.network().heal();
      all.paused = false;
      all.run(120);
      check(all, "seed " + seed);
    }
  }

  private static void act(Replicas all, int step, ReleaseOptions plan) {
    String member = one(all, MEMBERS);
    String pod = one(all, all.pods());
    SimNode<?> node = all.node(all.random.nextBoolean() ? member : pod);
    Duration length = Duration.ofSeconds(all.random.nextInt(1, 25));
    if (!all.node(member).isRunning() || !all.node(pod).isRunning()) {
      return;
    }
    ModelRegistry<Integer, String> models = all.on(member);
    // Faults may fail any change, so only the final state is judged.
    switch (all.random.nextInt(12)) {
      case 0 -> {
        node.crash();
        all.sim.at(length, node::restart);
      }
      case 1 -> node.pause(length);
      case 2 -> {
        all.sim.network().isolate(node.id());
        all.sim.at(length, all.sim.network()::heal);
      }
      case 3 -> {
        all.retire(pod);
        all.join(1);
      }
      case 4 -> all.paused = !all.paused;
      case 5 ->
          models
              .models()
              .forEach(
                  model -> models.rollback(MODEL, model.candidate().or(model::main).orElseThrow()));
      case 6 -> models.models().forEach(model -> models.delete(MODEL, one(all, model.versions())));
      default -> {
        String word = one(all, WORDS);
        models
            .publish(MODEL, word + step, Replicas.content(word, 100))
            .thenCompose(published -> models.release(MODEL, word + step, plan));
      }
    }
  }

  private static String one(Replicas all, List<String> choices) {
    return choices.get(all.random.nextInt(choices.size()));
  }

  private static void check(Replicas all, String seed) {
    int crashes = all.crashes;
    all.answers.clear();
    all.run(10);
    assertThat(all.crashes).as("%s: a bad version still ends processes", seed).isEqualTo(crashes);
    ModelStatus agreed = all.status(MEMBERS.get(0));
    assertThat(agreed.candidate()).as("%s: a release has not ended", seed).isEmpty();
    String main = agreed.main().orElseThrow();
    assertThat(main).as("%s: a bad version has kept all users", seed).matches("(good|vast)\\d*");
    assertThat(all.answers).as(seed).containsOnlyKeys(main.replaceAll("\\d", ""));
    for (String name : all.pods()) {
      assertThat(all.status(name).loaded())
          .as("%s: loaded on %s", seed, name)
          .containsExactly(main);
      assertThat(all.node(name).environment().storage().list(LocalModelFileStore.folderOf(MODEL)))
          .as(seed)
          .containsExactly(main);
    }
  }
}
