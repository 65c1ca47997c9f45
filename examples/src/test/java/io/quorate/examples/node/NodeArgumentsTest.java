package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.Main;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Invalid arguments are reported in one line, before the node starts. */
class NodeArgumentsTest {
  @TempDir private Path directory;

  private final StringWriter err = new StringWriter();

  @Test
  void a_directory_that_is_a_file_is_named() throws Exception {
    Path file = Files.writeString(directory.resolve("file"), "");

    assertThat(start("127.0.0.1:0", "127.0.0.1:0", file)).isEqualTo(2);
    assertThat(err.toString().lines()).containsExactly("--dir is not a directory: " + file);
  }

  @Test
  void a_directory_below_a_file_is_named() throws Exception {
    Path file = Files.writeString(directory.resolve("file"), "");

    assertThat(start("127.0.0.1:0", "127.0.0.1:0", file.resolve("below"))).isEqualTo(2);
    assertThat(err.toString().lines())
        .singleElement()
        .asString()
        .startsWith("--dir cannot be created")
        .contains(file.toString());
  }

  @Test
  void an_address_that_is_taken_is_named() throws Exception {
    try (ServerSocket taken = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      String address = "127.0.0.1:" + taken.getLocalPort();

      assertThat(start("127.0.0.1:0", address, directory)).isEqualTo(2);
      assertThat(start(address, "127.0.0.1:0", directory)).isEqualTo(2);
      assertThat(err.toString().lines()).hasSize(2).allMatch(line -> line.contains(address));
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "--id n1 | --listen",
        "--id n1 --listen nonsense --http ANY --dir D --cluster n1=ANY | nonsense",
        "--id n1 --listen 127.0.0.1:99999 --http ANY --dir D --cluster n1=ANY | 99999",
        "--id n1 --listen ANY --http x --dir D --cluster n1=ANY | x",
        "--id n2 --listen ANY --http ANY --dir D --cluster n1=ANY | without --join",
        "--id bad/id --listen ANY --http ANY --dir D --cluster bad/id=ANY | bad/id",
        "--id n1 --listen ANY --http 192.0.2.1:80 --dir D --cluster n1=ANY | 192.0.2.1",
        "--id n1 --listen 192.0.2.1:80 --http ANY --dir D --cluster n1=ANY | 192.0.2.1",
        "USUAL n1,n2 | without --peers",
        "USUAL n1=ANY, | must",
        "USUAL n1=ANY,n1=localhost:0 | the node n1 twice",
        "USUAL n1=ANY,n2=ANY | 127.0.0.1:0 twice",
        "USUAL n1=ANY --timeout 0 | --timeout",
        "USUAL n1=ANY --join ANY | 127.0.0.1:0",
        "USUAL n1=ANY --bogus | --bogus"
      })
  void bad_arguments_are_exit_code_2_and_one_line(String arguments, String named) {
    String whole =
        ("node " + arguments)
            .replace("USUAL", "--id n1 --listen ANY --http ANY --dir D --cluster")
            .replace("ANY", "127.0.0.1:0")
            .replace("--dir D", "--dir " + directory);

    assertThat(Main.commandLine().setErr(new PrintWriter(err, true)).execute(whole.split(" ")))
        .isEqualTo(2);
    assertThat(err.toString().lines()).singleElement().asString().contains(named);
  }

  private int start(String listen, String http, Path data) {
    return Main.commandLine()
        .setErr(new PrintWriter(err, true))
        .execute(
            "node",
            "--id",
            "n1",
            "--listen",
            listen,
            "--http",
            http,
            "--dir",
            data.toString(),
            "--cluster",
            "n1=" + listen);
  }
}
