package io.quorate.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.eventual.EventualStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Compares routes, JSON fields and command output with those that release 0f55ed9e has produced.
 * Numbers and node names are masked. Later releases may add forms, but must keep all of these.
 */
@Tag("slow")
class ReleasedFormsTest {
  private final SortedSet<String> forms = new TreeSet<>();

  @Test
  void routes_json_and_command_output_keep_their_released_form() throws IOException {
    try (Simulated cluster =
        new Simulated(
            1,
            3,
            node -> {
              EventualStore.open(node, "clicks", Codec.STRING, Codec.LONG);
              CheckpointStore.open(node, "ranker");
            })) {
      record("healthy", cluster, "status", "doctor", "doctor --json", "remove n3");
      cluster.node(3).kill();
      cluster.run(30);
      record("one down", cluster, "doctor", "doctor --json", "remove n3");
      cluster.node(2).kill();
      cluster.run(60);
      record("two down", cluster, "doctor");
    }

    assertThat(forms)
        .containsAll(Files.readAllLines(Path.of("src/test/resources/released-forms.txt")));
  }

  private void record(String state, Simulated cluster, String... commands) {
    Admin admin = Admin.of(cluster.node(1).environment());
    for (String path : List.of("/ready", "/health", "/report", "/cluster", "/other")) {
      Admin.Page page = cluster.await(admin.page(path));
      String body =
          page.contentType().contains("json") ? "" : page.body().lines().findFirst().orElseThrow();
      // The component that a route names first depends on the order of the checks.
      add(
          state + " " + path + " " + page.status(),
          page.contentType() + " " + body.replaceFirst("^\\S+ \\S+ is not", "KIND NAME is not"));
    }
    addFields("json ", cluster.await(admin.gather(Duration.ofSeconds(2))).toMap());
    List.of(commands).forEach(command -> run(state, cluster, command));
    run(state, cluster, "can-stop n2");
    run(state, cluster, "can-stop n2 --json");
  }

  private void run(String state, Simulated cluster, String command) {
    Output output = cluster.quorate(command);
    output.out().lines().forEach(line -> add(state + " " + command + " " + output.code(), line));
  }

  private void add(String source, String line) {
    // The recorded build had no version.
    String unversioned = line.replaceFirst("^(n\\d +up +- +)\\S+", "$1unknown");
    forms.add(
        (source + ": " + unversioned.replaceAll("\\d+", "#").replaceAll("\\s+", " ")).strip());
  }

  private void addFields(String path, Object value) {
    if (value instanceof Map<?, ?> fields) {
      String kind = fields.containsKey("kind") ? "(" + fields.get("kind") + ")" : "";
      fields.forEach((name, field) -> addFields(path + kind + "." + name, field));
    } else if (value instanceof List<?> items) {
      forms.add(path + ": List");
      items.forEach(item -> addFields(path + "[]", item));
    } else {
      forms.add(path + ": " + value.getClass().getSimpleName());
    }
  }
}
