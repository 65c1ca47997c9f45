package io.quorate.examples.platform;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.readme.ShownOutput;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Runs the whole story. What depends on the speed of the machine (latency, availability, times) is
 * printed and not asserted.
 */
@Tag("alone")
@Tag("slow")
class PlatformProgramTest {
  @TempDir private Path directory;

  /** Trained for too short a time, so that one promise is broken: the exit code must say so. */
  @Test
  void the_story_is_told_to_its_end_nothing_is_lost_and_a_broken_promise_is_not_hidden()
      throws Exception {
    Path json = directory.resolve("score.json");
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(bytes, true, StandardCharsets.UTF_8);

    int exitCode =
        new CommandLine(new PlatformProgram(out))
            .execute(
                "--seconds", "7", "--rate", "60", "--epochs", "1", "--json", json.toString());

    String told = bytes.toString(StandardCharsets.UTF_8);
    assertThat(told)
        .contains(
            "worker w0 is a straggler",
            "is elected and leads the training",
            "worker w1 is killed",
            "which leads the training, is killed",
            "is elected and resumes from the newest checkpoint",
            "model 1 is in the registry, and served by all replicas",
            "first prediction: ",
            "model 2 has gone to 10 %, to 50 % and then to all",
            "version 3 of classifier was not released",
            "the leader of the strong store, is killed",
            "refuses to start: corrupt file features/cells/segment-",
            "has restored all its data from its peers",
            "takes 20 ms longer, more than 10 times its usual latency",
            "fails fast, though its health checks pass",
            "store node ",
            "loses its network",
            "is reachable again",
            "replica ",
            "6 replicas",
            "Some requirements were not met.");
    assertThat(exitCode).as(told).isEqualTo(1);
    Map<String, Boolean> met = met(json);
    assertThat(met)
        .as(told)
        .containsEntry("acknowledged writes lost: 0", true)
        .containsEntry("accuracy on held-out data, at least 0.60", false)
        .containsKeys(
            "latency p99, at most 100 ms",
            "users of a lost region: latency p99",
            "answered within 250 ms, at least 99.99 %",
            "replica killed, recovered in 2 s",
            "replica 10x slow, recovered in 2 s",
            "replica failing fast, recovered in 2 s",
            "store node killed, recovered in 2 s",
            "region cut off, recovered in 2 s",
            "Raft leader killed, recovered in 2 s",
            "bad model released, recovered in 15 s",
            "data file corrupted, recovered in 10 s");
    assertThat(met.keySet()).as("the table in the manual").isEqualTo(shownRequirements());
  }

  @Test
  void with_default_settings_every_requirement_that_does_not_depend_on_time_is_met()
      throws Exception {
    Path json = directory.resolve("score.json");
    ByteArrayOutputStream told = new ByteArrayOutputStream();
    PrintStream out = new PrintStream(told, true, StandardCharsets.UTF_8);

    int exitCode = new CommandLine(new PlatformProgram(out)).execute("--json", json.toString());

    assertThat(met(json))
        .as(told.toString(StandardCharsets.UTF_8))
        .containsEntry("acknowledged writes lost: 0", true)
        .containsEntry("answers of remote replicas, at least 1", true)
        .containsEntry("accuracy on held-out data, at least 0.60", true);
    assertThat(exitCode).isEqualTo(met(json).containsValue(false) ? 1 : 0);
  }

  /** The first column of the table that the manual shows. */
  private static Set<String> shownRequirements() {
    return ShownOutput.in("examples/manual/understand/benchmarks/demo.md", "requirement ")
        .lines()
        .dropWhile(line -> !line.startsWith("requirement "))
        .skip(1)
        .takeWhile(line -> !line.isBlank())
        .map(line -> line.split(" {2,}")[0])
        .collect(Collectors.toCollection(TreeSet::new));
  }

  private static Map<String, Boolean> met(Path json) throws Exception {
    Map<String, Boolean> met = new TreeMap<>();
    for (JsonNode row : JsonMapper.shared().readTree(Files.readString(json))) {
      JsonNode object = row;
      met.put(object.get("requirement").asString(), object.get("met").asBoolean());
    }
    return met;
  }
}
