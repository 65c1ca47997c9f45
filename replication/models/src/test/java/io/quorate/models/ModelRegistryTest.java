package io.quorate.models;

import static io.quorate.models.Replicas.MODEL;
import static io.quorate.models.Replicas.content;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.RefusedException;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.resilience.serving.ServingOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
class ModelRegistryTest {
  private static final ReleaseOptions AT_ONCE = ReleaseOptions.defaults().withSteps();

  @Test
  void a_version_that_is_published_on_one_node_is_served_by_all() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.publish("one");
      assertThat(all.failureOf(all.call("b", "ann"))).isInstanceOf(NoSuchElementException.class);
      all.await(all.on("c").release(MODEL, "one"));
      assertThat(all.predict("c")).isEqualTo("one");
      all.run(1);
      assertThat(all.running()).allSatisfy(name -> assertThat(all.predict(name)).isEqualTo("one"));
      assertThat(all.page("a", "/metrics").body())
          .containsPattern("model_calls_total\\{.*version=\"one\".*} 1")
          .containsPattern("model_versions_missing.* 0");
    }
  }

  @Test
  void a_version_is_its_content_even_after_its_files_are_deleted() {
    try (Replicas all =
        new Replicas(1, List.of("a", "b", "c"), RegistryOptions.defaults().withKeep(1))) {
      all.release("one");
      all.publish("two");
      all.publish("two");
      all.publish("three");
      assertThat(all.status("a").versions()).containsExactly("one", "three");
      assertThat(all.failureOf(all.on("b").publish(MODEL, "two", content("other", 100))))
          .isInstanceOf(RefusedException.class)
          .hasMessageContaining("other content");
      assertThat(all.failureOf(all.on("b").release(MODEL, "two")))
          .hasMessageContaining("no version two");
      int before = all.shards("a").size();
      all.run(61);
      assertThat(all.shards("a")).hasSize(before - 1);
      all.publish("two");
      all.await(all.on("c").release(MODEL, "two", AT_ONCE));
      assertThat(all.predict("c")).isEqualTo("two");
    }
  }

  @Test
  void refused_publications_do_not_displace_the_files_of_their_version() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.publish("one");
      for (int attempt = 0; attempt < 3; attempt++) {
        assertThat(all.failureOf(all.first().publish(MODEL, "one", content("other", 100))))
            .hasMessageContaining("other content");
      }
      for (String name : all.running()) {
        all.node(name).wipe();
        all.node(name).restart();
        all.await(all.cluster(name).ready());
        all.run(60);
      }

      all.await(all.first().release(MODEL, "one"));

      assertThat(all.predict("a")).isEqualTo("one");
    }
  }

  @Test
  void bad_versions_are_rolled_back_and_fail_no_call() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.traffic(100);
      Map<String, String> reasons = new TreeMap<>();
      for (String word : List.of("broken", "NaN", "picky", "flaky", "slow")) {
        all.publish(word);
        Throwable failure =
            all.failureOf(
                all.on("b").release(MODEL, word, ReleaseOptions.defaults().withSteps(20, 50)));
        assertThat(failure).as(word).isInstanceOf(RolledBackException.class);
        reasons.put(word, failure.getMessage());
      }
      assertThat(reasons.get("broken")).contains("loaded on 0 of 3", "not a model");
      assertThat(reasons.get("slow")).contains("its answers take");
      assertThat(all.answers).containsKey("one").doesNotContainKeys("failed", "NaN", "slow");
      all.run(7);
      assertThat(all.status("c").loaded()).containsExactly("one");
    }
  }

  @Test
  void a_release_continues_when_its_node_dies_and_a_rollback_returns_to_the_previous_version() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.publish("two");
      String elected = all.report("a").text("releasing");
      CompletableFuture<Void> lost = all.on(elected).release(MODEL, "two");
      all.sim.runUntil(() -> all.status(elected).percent() == 25, Replicas.LIMIT);
      assertThat(lost).isNotDone();
      all.node(elected).crash();
      all.run(3);
      all.await(all.first().release(MODEL, "two"));
      assertThat(all.predict(all.running().get(0))).isEqualTo("two");

      all.run(10);
      all.await(all.first().rollback(MODEL, "two"));
      all.await(all.first().rollback(MODEL, "two"));
      assertThat(all.predict(all.running().get(0))).isEqualTo("one");
      assertThat(all.failureOf(all.first().rollback(MODEL, "one")))
          .hasMessageContaining("no previous version");
    }
  }

  @Test
  void a_split_stays_and_gives_a_user_the_same_version_on_every_replica() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.publish("two");
      all.publish("three");
      all.await(all.first().split(MODEL, "two", 30));
      all.node("c").wipe();
      all.node("c").restart();
      all.await(all.cluster("c").ready());
      all.run(30);
      List<String> users = IntStream.range(0, 1_000).mapToObj(user -> "user " + user).toList();
      Function<String, List<String>> tried =
          name ->
              users.stream()
                  .filter(user -> all.on(name).versionOf(MODEL, user).get().equals("two"))
                  .toList();
      List<String> onA = tried.apply("a");
      assertThat(onA).hasSizeBetween(250, 350).isEqualTo(tried.apply("c"));
      assertThat(all.await(all.call("b", onA.get(0)))).isEqualTo("two");
      assertThat(all.failureOf(all.first().release(MODEL, "three")))
          .hasMessageContaining("on trial");

      CompletableFuture<Void> released = all.first().release(MODEL, "two");
      while (!released.isDone()) {
        assertThat(tried.apply("b")).containsAll(onA);
        all.run(1);
      }
      assertThat(all.status("a").main()).contains("two");
    }
  }

  @Test
  void a_restarted_replica_is_ready_once_the_users_of_a_split_get_their_version() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.publish("vast");
      all.await(all.first().split(MODEL, "vast", 100));

      for (int restart = 0; restart < 3; restart++) {
        all.run(1);
        all.node("c").kill();
        all.node("c").restart();
        all.await(all.on("c").ready());

        assertThat(all.predict("c")).isEqualTo("vast");
      }
    }
  }

  @Test
  void a_version_whose_load_ends_the_process_is_rolled_back() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.publish("fatal");

      all.first().release(MODEL, "fatal");
      all.run(40);

      assertThat(all.running()).hasSize(3);
      assertThat(all.status("a").candidate()).isEmpty();
      assertThat(all.predict("a")).isEqualTo("one");
      all.publish("two");
      all.await(all.first().release(MODEL, "two", AT_ONCE));
      assertThat(all.node("a").disk().paths()).noneMatch(path -> path.contains("loading/ranker/"));
    }
  }

  @Test
  void a_version_that_does_not_fit_beside_the_main_one_gets_no_share_of_the_users() {
    RegistryOptions options = RegistryOptions.defaults().withServing(ServingOptions.memory(150));
    try (Replicas all = new Replicas(1, List.of("a"), options)) {
      all.release("one");
      all.publish("two");

      assertThat(all.failureOf(all.first().release(MODEL, "two")))
          .hasMessageContaining("200 bytes together with version one, but the limit is 150");

      all.await(all.first().release(MODEL, "two", AT_ONCE));
      assertThat(all.predict("a")).isEqualTo("two");
    }
  }

  @Test
  void a_replica_that_cannot_load_keeps_its_version_reports_that_and_tries_again() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.unable.add("c");
      all.publish("two");
      all.await(all.first().release(MODEL, "two", AT_ONCE));
      all.run(1);
      assertThat(all.predict("c")).isEqualTo("one");
      assertThat(all.report("c").text("problem")).contains("version two", "not a model");
      assertThat(all.page("c", "/ready").status()).isEqualTo(200);
      assertThat(all.page("c", "/metrics").body()).containsPattern("model_versions_missing.* 1");

      all.node("c").stop();
      all.node("c").restart();
      all.run(40);
      assertThat(all.page("c", "/ready").status()).isEqualTo(503);
      assertThat(all.failureOf(all.call("c", "ann"))).isInstanceOf(RefusedException.class);
      all.unable.clear();
      all.await(all.cluster("c").ready());
      all.run(33);
      assertThat(all.predict("c")).isEqualTo("two");
      assertThat(all.report("c").has("problem")).isFalse();
    }
  }

  @Test
  void a_node_that_is_cut_off_serves_after_a_restart_and_a_damaged_file_is_fetched_again() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.cutOff(List.of("c"));
      all.node("c").crash();
      all.node("c").restart();
      all.await(all.on("c").ready());
      assertThat(all.predict("c")).isEqualTo("one");

      all.sim.network().heal();
      all.node("c").stop();
      all.node("c").disk().flipBit(all.shards("c").get(0), 1);
      all.node("c").restart();
      all.await(all.on("c").ready());
      assertThat(all.predict("c")).isEqualTo("one");
    }
  }

  @Test
  void publishing_again_repairs_a_version_whose_copies_are_all_damaged() {
    try (Replicas all = Replicas.of("a", "b", "c")) {
      all.release("one");
      all.running().forEach(name -> all.node(name).disk().flipBit(all.shards(name).get(0), 1));
      all.running()
          .forEach(name ->
              all.node(name)
                  .disk()
                  .flipBit(LocalModelFileStore.folderOf("ranker/one/model.bin"), 1));
      all.node("b").crash();
      all.node("b").restart();
      all.run(5);
      assertThat(all.report("b").text("problem")).contains("was not fetched");

      all.publish("one");
      all.await(all.on("b").ready());
      assertThat(all.predict("b")).isEqualTo("one");
      all.cutOff(List.of("c"));
      all.node("c").crash();
      all.node("c").restart();
      all.await(all.on("c").ready());
    }
  }

  @Test
  void a_checkpoint_becomes_a_version_on_a_node_that_serves_nothing() {
    RegistryOptions options = RegistryOptions.defaults().withServed(MODEL::equals);
    try (Replicas all = new Replicas(1, List.of("a"), options)) {
      CheckpointStore job = CheckpointStore.open(all.cluster("a"), "job");
      CheckpointInfo saved =
          all.await(job.save(7, Map.of(), content("trained", 100), SaveProgress.NONE));
      all.await(all.first().publish(MODEL, "7", job, saved));
      all.await(all.first().release(MODEL, "7"));
      assertThat(all.predict("a")).isEqualTo("trained");

      all.await(all.first().publish("unserved", "7", job, saved));
      ReleaseOptions brief = AT_ONCE.withPatience(Duration.ofSeconds(5));
      assertThat(all.failureOf(all.first().release("unserved", "7", brief)))
          .hasMessageContaining("0 of 0 replicas");
      assertThat(all.node("a").disk().paths()).noneMatch(path -> path.contains("incoming/"));
    }
  }

  @Test
  void a_release_that_is_repeated_at_each_start_undoes_no_later_decision() {
    try (Replicas all = Replicas.of("a")) {
      for (String word : List.of("one", "two", "three")) {
        all.publish(word);
        all.await(all.first().releaseOnce(MODEL, word, AT_ONCE));
      }
      all.await(all.first().rollback(MODEL, "three"));
      Collections.nCopies(25, "one").forEach(all::publish);

      all.await(all.first().releaseOnce(MODEL, "one"));
      assertThat(all.failureOf(all.first().releaseOnce(MODEL, "three")))
          .isInstanceOf(RolledBackException.class);
      assertThat(all.predict("a")).isEqualTo("two");
    }
  }

  @Test
  void wrong_arguments_are_named() {
    try (Replicas all = Replicas.of("a")) {
      ModelRegistry<Integer, String> models = all.first();
      Map<String, ShardSource> outside = Map.of("../x", ShardSource.of(new byte[1]));
      assertThatIllegalArgumentException()
          .isThrownBy(() -> models.publish("a/b", "1", content("x", 9)))
          .withMessageContaining("name must be");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> models.publish(MODEL, "1", outside))
          .withMessageContaining("../x");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> models.publish(MODEL, "1", Path.of("absent.onnx")))
          .withMessageContaining("absent.onnx");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> models.split(MODEL, "1", Double.NaN))
          .withMessageContaining("percent");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> ReleaseOptions.defaults().withSteps(50, 5))
          .withMessageContaining("ascending");
      assertThat(all.failureOf(models.release(MODEL, "1")))
          .hasMessageContaining("publish it first");
      all.await(models.shutdown());
      assertThat(all.failureOf(models.release(MODEL, "1"))).hasMessageContaining("closed");
    }
  }
}
