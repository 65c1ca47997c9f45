package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static io.quorate.models.Replicas.content;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.serving.ServingOptions;
import java.util.ArrayList;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ResourcesTest {
  private static final ReleaseOptions AT_ONCE = ReleaseOptions.defaults().withSteps();

  private static Replicas withMemory(long bytes) {
    return new Replicas(
        1, List.of("a"), RegistryOptions.defaults().withServing(ServingOptions.memory(bytes)));
  }

  private static CompletableFuture<Void> install(Replicas all, String model, String word) {
    all.await(all.first().publish(model, word, content(word, 100)));
    return all.first().release(model, word, AT_ONCE);
  }

  @Test
  void a_new_model_takes_the_memory_of_a_previous_version_but_never_that_of_a_serving_one() {
    try (Replicas all = withMemory(2_500)) {
      all.memory = word -> 1_000;
      all.await(install(all, MODEL, "one"));
      all.await(install(all, MODEL, "two"));
      all.traffic(20);
      all.await(install(all, "search", "one"));

      assertThat(all.failureOf(install(all, "trends", "one")))
          .hasMessageContaining("needs 3000 bytes");
      assertThat(all.failureOf(install(all, MODEL, "three")))
          .hasMessageContaining("needs 3000 bytes");
      assertThat(all.status("a").loaded()).containsExactly("two");
      assertThat(all.answers).containsOnlyKeys("two");

      all.await(all.first().rollback(MODEL, "two"));
      assertThat(all.predict("a")).isEqualTo("one");
    }
  }

  @Test
  void a_failing_version_is_rolled_back_even_if_the_previous_one_has_no_room() {
    try (Replicas all = withMemory(150)) {
      all.await(install(all, MODEL, "one"));
      all.await(install(all, MODEL, "NaN"));
      all.traffic(20);
      all.run(10);
      assertThat(all.predict("a")).isEqualTo("one");
    }
  }

  @Test
  void a_model_that_cannot_be_loaded_does_not_keep_the_others_from_serving() {
    try (Replicas all = withMemory(2_500)) {
      all.await(install(all, MODEL, "one"));
      all.await(install(all, "search", "large"));
      all.memory = word -> word.equals("large") ? 3_000 : 0;
      all.node("a").stop();
      all.node("a").restart();
      all.await(all.on("a").ready());
      assertThat(all.predict("a")).isEqualTo("one");
      assertThat(all.report("a").text("problem")).contains("version large of search");
    }
  }

  @Test
  void deleting_frees_memory_files_and_metrics_even_on_a_replica_that_was_absent() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.join(1);
      all.release("one");
      all.publish("two");
      assertThat(all.failureOf(all.first().delete(MODEL, "one"))).hasMessageContaining("in use");
      all.await(all.first().delete(MODEL, "two"));
      assertThat(all.status("a").versions()).containsExactly("one");
      all.node("c").stop();

      all.await(all.first().delete(MODEL));
      all.node("c").restart();
      all.run(65);

      for (String name : all.running()) {
        assertThat(all.on(name).models()).isEmpty();
        assertThat(all.on(name).server().loaded()).isEmpty();
        assertThat(all.node(name).disk().paths())
            .noneMatch(path -> path.matches(".*(/shard-|model.bin).*"));
        assertThat(all.page(name, "/metrics").body()).doesNotContain("version=\"one\"");
        assertThat(all.failureOf(all.call(name, "ann"))).isInstanceOf(NoSuchElementException.class);
      }
      all.release("one");
      assertThat(all.predict(all.pods().get(0))).isEqualTo("one");
    }
  }

  @Test
  void publications_wait_their_turn_and_may_be_repeated_on_all_nodes_at_once() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      List<CompletableFuture<Void>> changes = new ArrayList<>();
      for (int i = 0; i < 24; i++) {
        ModelRegistry<Integer, String> models = all.on(all.running().get(i % 3));
        String name = "shop" + i / 3;
        changes.add(
            models
                .publish(name, "1", content("one", 100))
                .thenCompose(done -> models.release(name, "1")));
      }
      changes.forEach(all::await);
      assertThat(all.first().models()).hasSize(8).allMatch(model -> model.serving().isPresent());
    }
  }
}
