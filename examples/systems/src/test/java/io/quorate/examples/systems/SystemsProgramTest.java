package io.quorate.examples.systems;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.File;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/**
 * Runs the program in both forms: every request is answered, no data is lost, the answers are
 * equal.
 */
class SystemsProgramTest {
  private static final Pattern CHECKSUM = Pattern.compile("checksum ([0-9a-f]{8})");

  /** The output of the embedded form with its default data. */
  private static String embedded;

  @BeforeAll
  static void runEmbedded() {
    embedded = run("--embedded");
  }

  private static String run(String... arguments) {
    StringWriter out = new StringWriter();
    int exit =
        new CommandLine(new SystemsProgram())
            .setOut(new PrintWriter(out))
            .setErr(new PrintWriter(out))
            .execute(arguments);
    assertThat(exit).as(out.toString()).isZero();
    return out.toString();
  }

  private static String checksum(String output) {
    Matcher found = CHECKSUM.matcher(output);
    assertThat(found.find()).as(output).isTrue();
    return found.group(1);
  }

  /** The program provides the other servers. */
  private static void assumeInstalled(String program) {
    boolean installed =
        Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
            .anyMatch(folder -> Files.isExecutable(Path.of(folder, program)));
    assumeTrue(installed, program + " is not installed");
  }

  @Test
  void both_forms_answer_alike_and_lose_nothing() {
    assertThat(embedded).contains("eu is killed", " 0 of them are lost");

    assumeInstalled("redis-server");
    String real = run();
    assertThat(real)
        .containsPattern("Redis \\(process \\d+\\) is killed ")
        .contains("eu is killed", " 0 of them are lost");
    // Only these two servers can store this data.
    assertThat(real)
        .containsPattern("Kafka \\(process \\d+\\) is killed .* refused")
        .containsPattern("Cassandra \\(process \\d+\\) is killed .* 0/ 50 ");
    assertThat(checksum(real)).isEqualTo(checksum(embedded));
  }

  @Test
  void other_visits_have_other_answers() throws Exception {
    Path visits = Files.createTempFile("visits", ".csv");
    StringBuilder text = new StringBuilder("user,item\n");
    for (int user = 1; user <= 400; user++) {
      for (int i = 0; i < 3; i++) {
        text.append(user).append(',').append((user * 7 + i * i) % 50 + 1).append('\n');
      }
    }
    Files.writeString(visits, text);

    String other = run("--embedded", "--data", visits.toString());

    assertThat(checksum(other)).isNotEqualTo(checksum(embedded));
    Files.delete(visits);
  }
}
