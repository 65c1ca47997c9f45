package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.JavaProcess;
import io.quorate.examples.readme.Readme.Block;
import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the server of the guide as a process. */
@Tag("campaign")
class ServerTest {
  private static final int ENDED_BY_SIGTERM = 128 + 15;

  @TempDir private Path directory;

  @Test
  void the_server_runs_until_a_signal_and_can_still_write_while_it_stops() throws Exception {
    Block block =
        Readme.read(Readme.ROOT.resolve("examples/GUIDE.md")).blocks().stream()
            .filter(each -> each.text().contains("class Server"))
            .findFirst()
            .orElseThrow();
    assertThat(new Snippet(block).compile(directory)).isEmpty();

    assertThat(startAndStop()).isEqualTo("ready after 0 clean stops");
    assertThat(startAndStop()).isEqualTo("ready after 1 clean stops");
  }

  /** Returns the first line that the server prints. */
  private String startAndStop() throws Exception {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(JavaProcess.QUICK);
    command.add("-cp");
    command.add(directory + File.pathSeparator + System.getProperty("java.class.path"));
    command.addAll(List.of("Server", "127.0.0.1:0", directory.resolve("data").toString()));
    Process server =
        new ProcessBuilder(command).redirectError(directory.resolve("errors").toFile()).start();
    try {
      String line = server.inputReader().readLine();
      server.toHandle().destroy();
      assertThat(server.waitFor())
          .as(() -> Readme.text(directory.resolve("errors")))
          .isEqualTo(ENDED_BY_SIGTERM);
      return line;
    } finally {
      server.destroyForcibly();
    }
  }
}
