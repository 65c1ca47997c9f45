package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.process.Jvm;
import io.quorate.examples.Main;
import io.quorate.examples.Ports;
import io.quorate.examples.readme.OperatingPages;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;

/** Runs the session that the example node's page links to, on ports that are free here. */
class OperatingGuideTest {
  private static final Pattern PORT = Pattern.compile(":([78]1[01]\\d)\\b");
  private static final String JAR = "-jar examples/target/examples.jar";
  private static final String CLI = "-jar consensus/adapters/cli/target/quorate-cli.jar";

  @TempDir private Path directory;

  @Test
  @Tag("campaign")
  void every_command_of_the_guide_works() throws Exception {
    Map<String, Integer> ports = new TreeMap<>();
    int[] free = Ports.free(20);
    String path = String.join(" ", Jvm.QUICK) + " -cp '" + System.getProperty("java.class.path");

    OperatingPages.runScript(
        "examples/src/test/resources/example-node.sh",
        directory,
        text ->
            PORT.matcher(
                    text.replace(JAR, path + "' " + Main.class.getName())
                        .replace(CLI, path + "' io.quorate.cli.Main"))
                .replaceAll(found ->
                    ":" + ports.computeIfAbsent(found.group(1), port -> free[ports.size()])));
  }

  @Test
  void a_command_that_prints_something_else_is_noticed() throws IOException {
    Path page = Files.writeString(directory.resolve("page.md"), "```sh\necho a # prints b\n```\n");

    assertThatThrownBy(() -> OperatingPages.run(page.toString(), directory, text -> text))
        .isInstanceOf(AssertionError.class);
  }

  @Test
  void alarms_and_graphs_ask_for_figures_that_the_guide_s_alarms_name() throws IOException {
    String alerts = Files.readString(OperatingPages.folder().resolve("alerts.yml"));
    String guide = Files.readString(Path.of("manual/operate/nodes.md"));

    assertThat(
            Pattern.compile("alert: (\\w+)").matcher(alerts).results().map(found -> found.group(1)))
        .isNotEmpty()
        .allMatch(alarm -> guide.contains("| `" + alarm + "` |"));
    assertThat(
            JsonMapper.shared()
                .readTree(Files.readString(OperatingPages.folder().resolve("dashboard.json")))
                .get("panels"))
        .isNotEmpty();
  }
}
