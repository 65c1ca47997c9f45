package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.examples.readme.Readme.Block;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the server of the guide as a process. */
@Tag("campaign")
class ServerTest {
  private static final String PAGE = "examples/manual/build/without-a-cluster.md";
  private static final int ENDED_BY_SIGTERM = 128 + 15;

  @TempDir private Path directory;

  @Test
  void the_server_runs_until_a_signal_and_can_still_write_while_it_stops() throws Exception {
    Block block =
        Readme.read(Readme.ROOT.resolve(PAGE)).blocks().stream()
            .filter(each -> each.text().contains("class Server"))
            .findFirst()
            .orElseThrow();
    assertThat(new Snippet(block).compile(directory)).isEmpty();

    assertThat(startAndStop()).isEqualTo("ready after 0 clean stops");
    assertThat(startAndStop()).isEqualTo("ready after 1 clean stops");
  }

  /** Returns the first line that the server prints. */
  private String startAndStop() throws Exception {
    Process server =
        Jvm.quick()
            .withClasses(directory)
            .process("Server", "127.0.0.1:0", directory.resolve("data").toString())
            .redirectError(directory.resolve("errors").toFile())
            .start();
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
