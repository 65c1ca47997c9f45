package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.resilience.Deadline;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Tests the version that is serving, with a loader whose files are texts. */
class ServingVersionsTest {
  private final ManualTime time = new ManualTime();

  /** The content of each version. A model answers with its content. */
  private final TreeMap<String, String> files = new TreeMap<>();

  private final List<String> loads = new ArrayList<>();
  private Runnable duringLoad = () -> {};
  private boolean isUnreadable;

  private final ModelServer<String, String> server =
      ModelServer.open(
          new ModelServer.Loader<>() {
            @Override
            public Model<String, String> load(String name, String version) throws IOException {
              String content = fingerprint(name, version);
              loads.add(content);
              duringLoad.run();
              if (content.isEmpty() || content.equals("damaged")) {
                throw new NoSuchFileException(version);
              }
              return inputs -> inputs.stream().map(input -> content).toList();
            }

            @Override
            public long bytes(String name, String version) {
              return 1;
            }

            @Override
            public List<String> names() {
              return List.of("ranker");
            }

            @Override
            public List<String> versions(String name) {
              return List.copyOf(files.keySet());
            }

            @Override
            public String fingerprint(String name, String version) throws IOException {
              if (isUnreadable) {
                throw new IOException("not mounted");
              }
              return name.equals("ranker") ? files.getOrDefault(version, "") : "";
            }
          },
          ServingOptions.memory(100),
          time,
          time);

  private String answer() {
    return answer(server.serving("ranker"));
  }

  private String answer(CompletableFuture<String> version) {
    return now(
        version
            .thenCompose(known -> server.predict("ranker", known, "x", Deadline.none()))
            .exceptionally(failure -> "failed"));
  }

  private <V> V now(CompletableFuture<V> future) {
    time.run();
    assertThat(future).isDone();
    return future.join();
  }

  private void pass(int seconds) {
    for (int i = 0; i < seconds; i++) {
      time.pass(1_000_000_000);
      time.run();
    }
  }

  @Test
  void the_old_version_serves_until_the_new_one_is_loaded() {
    files.put("1", "old");
    assertThat(answer()).isEqualTo("old");
    List<String> meanwhile = new ArrayList<>();
    duringLoad = () -> meanwhile.add(server.serving("ranker").getNow("waiting"));

    files.put("2", "new");
    pass(1);

    assertThat(meanwhile).containsExactly("1");
    assertThat(answer()).isEqualTo("new");
  }

  @Test
  void a_version_that_the_application_has_loaded_serves_the_first_request() {
    files.put("1", "old");
    now(server.load("ranker", "1"));
    files.put("2", "new");

    assertThat(answer()).isEqualTo("old");
    pass(1);
    assertThat(answer()).isEqualTo("new");
  }

  @Test
  void a_deleted_version_gives_way_and_its_repair_is_served() {
    files.put("1", "old");
    files.put("2", "bad");
    assertThat(answer()).isEqualTo("bad");

    files.remove("2");
    pass(1);
    assertThat(answer()).isEqualTo("old");
    files.put("2", "repaired");
    pass(1);
    assertThat(answer()).isEqualTo("repaired");
    files.clear();
    pass(2);
    assertThat(answer()).isEqualTo("failed");
    assertThat(server.loaded()).isEmpty();
  }

  @Test
  void damaged_files_are_tried_ever_more_rarely_and_changed_ones_at_once() {
    files.put("1", "old");
    assertThat(answer()).isEqualTo("old");

    files.put("2", "damaged");
    pass(60);
    assertThat(answer()).isEqualTo("old");
    assertThat(loads).filteredOn("damaged"::equals).hasSize(4);
    assertThat(now(server.isServing())).isTrue();

    files.put("2", "new");
    pass(1);
    assertThat(answer()).isEqualTo("new");
  }

  @Test
  void a_named_version_follows_its_files_but_survives_damaged_and_unreadable_ones() {
    CompletableFuture<String> named = CompletableFuture.completedFuture("1");
    files.put("1", "old");
    server.follow();
    assertThat(answer(named)).isEqualTo("old");

    files.put("1", "damaged");
    pass(3);
    isUnreadable = true;
    pass(3);
    assertThat(answer(named)).isEqualTo("old");

    isUnreadable = false;
    files.put("1", "new");
    pass(1);
    assertThat(answer(named)).isEqualTo("new");
  }

  @Test
  void a_server_becomes_ready_with_its_first_model_and_stays_so_during_later_loads() {
    files.put("1", "damaged");
    assertThat(now(server.isServing())).isFalse();

    files.put("1", "repaired");
    assertThat(now(server.isServing())).isTrue();
    assertThat(now(server.isServing())).isTrue();

    assertThat(server.load("other", "1")).isNotDone();
    assertThat(now(server.isServing())).isTrue();
    server.close();
    assertThat(now(server.isServing())).isFalse();
  }

  @Test
  void a_server_is_not_ready_without_each_model_that_the_application_has_asked_for() {
    files.put("1", "good");
    now(server.load("ranker", "1"));
    now(server.load("other", "1").exceptionally(failure -> null));
    pass(10);

    assertThat(now(server.isServing())).isFalse();
    now(server.unload("other", "1"));
    assertThat(now(server.isServing())).isTrue();
  }
}
