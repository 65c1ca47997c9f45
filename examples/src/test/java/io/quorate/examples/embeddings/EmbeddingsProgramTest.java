package io.quorate.examples.embeddings;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EmbeddingsProgramTest {
  @TempDir private Path directory;

  /** Users who visit three to five of the ten areas of one topic. */
  private Path visits(int users) throws Exception {
    SplittableRandom random = new SplittableRandom(1);
    List<String> lines = new ArrayList<>(List.of("user,item"));
    for (int user = 1; user <= users; user++) {
      int topic = random.nextInt(5);
      int first = random.nextInt(10);
      for (int i = 0; i < 3 + user % 3; i++) {
        lines.add(user + "," + (1 + topic * 10 + (first + i) % 10));
      }
    }
    return Files.write(directory.resolve("visits.csv"), lines);
  }

  @Tag("slow")
  @Test
  void a_table_is_learned_and_served_though_a_process_is_killed_and_its_bits_are_the_same()
      throws Exception {
    String data = visits(6_000).toString();

    String killed = run("--data", data);
    String whole = run("--data", data, "--no-kill", "--nodes", "4");

    assertThat(killed).contains("3 workers", "n2 is killed", "each of 2 processes");
    assertThat(Double.parseDouble(Run.find("  HR@10 ([0-9.]+)", killed))).isGreaterThan(0.9);
    assertThat(Run.find("HR@10 (.*)", killed)).isEqualTo(Run.find("HR@10 (.*)", whole));
    assertThat(Run.find("Digest.*: (.*)", killed)).isEqualTo(Run.find("Digest.*: (.*)", whole));
  }

  private static String run(String... arguments) {
    List<String> all = new ArrayList<>(List.of("embeddings", "--nodes", "3", "--heap", "64"));
    for (int i = 0; i < arguments.length; i++) {
      if (arguments[i].equals("--nodes")) {
        all.set(2, arguments[++i]);
      } else {
        all.add(arguments[i]);
      }
    }
    return Run.program(all.toArray(String[]::new)).isOk();
  }

  @Test
  void bad_arguments_are_answered_by_what_is_wrong_with_them() {
    Run.program("embeddings", "--nodes", "2").isRefusedWith("--nodes must be 3 to 16, was 2");
    Run.program("embeddings", "--heap", "8").isRefusedWith("--heap must be 48 to 65536, was 8");
    Run.program("embeddings", "--data", "none.csv").isRefusedWith("none.csv: no such file");
  }
}
