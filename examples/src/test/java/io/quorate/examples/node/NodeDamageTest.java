package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.examples.Main;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.RandomAccessFile;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How the node program ends when its directory is damaged, or is not its own. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("slow")
class NodeDamageTest {
  private static final int KEYS = 20;

  @TempDir private static Path directory;

  /** Has one node, whose directory each test leaves with all keys but the last. */
  private static NodeCluster cluster;

  @BeforeAll
  static void writeAndKill() throws Exception {
    cluster = new NodeCluster(directory, 1).patient();
    cluster.startAll();
    for (int i = 0; i < KEYS; i++) {
      for (String store : NodeCluster.STORES) {
        assertThat(cluster.send(1, "PUT", "/" + store + "/k" + i, "value " + i).statusCode())
            .isEqualTo(204);
      }
    }
    cluster.kill(1);
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  @Order(1)
  @ParameterizedTest
  @ValueSource(strings = {"raft/log", "quorum", "eventual"})
  void damage_behind_acknowledged_writes_is_exit_code_3_with_file_and_offset(String part)
      throws Exception {
    Place damaged = find(cluster.data(1).resolve(part), "value 10");
    flip(damaged);

    cluster.start(1);

    assertThat(cluster.process(1).waitFor(60, TimeUnit.SECONDS)).isTrue();
    flip(damaged);
    assertThat(cluster.process(1).exitValue()).isEqualTo(3);
    assertThat(cluster.errors("n1"))
        .singleElement()
        .asString()
        .contains(cluster.data(1).relativize(damaged.file()).toString())
        .matches(".* offset \\d+.*");
  }

  @Order(2)
  @Test
  void torn_ends_are_cut_off_and_the_node_goes_on() throws Exception {
    for (String part : List.of("raft/log", "quorum", "eventual")) {
      tear(cluster.data(1).resolve(part), "value " + (KEYS - 1));
    }

    cluster.embed(1, "--cluster", cluster.members(1));

    assertHasKeys();
  }

  @Test
  void the_directory_of_another_node_or_cluster_is_exit_code_3_and_stays_whole() throws Exception {
    try (NodeCluster others = new NodeCluster(directory, 2)) {
      assertRefused("n2", others.direct(2));
      assertRefused("n1", others.direct(1, 2));
    }

    cluster.embed(1, "--cluster", cluster.members(1));
    assertHasKeys();
  }

  @Test
  void a_directory_in_use_is_refused_and_its_user_goes_on() throws Exception {
    cluster.embed(1, "--cluster", cluster.members(1));

    Process second =
        cluster.launch("second", "--id", "n1", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
            "--dir", cluster.data(1).toString(), "--cluster", cluster.members(1));

    assertThat(second.waitFor(60, TimeUnit.SECONDS)).isTrue();
    assertThat(second.exitValue()).isIn(2, 3);
    assertThat(cluster.errors("second")).hasSize(1);
    cluster.awaitStatus(1, "PUT", "/strong/k", "v", 204);
  }

  private void assertRefused(String id, String members) {
    StringWriter err = new StringWriter();

    int code =
        Main.commandLine()
            .setErr(new PrintWriter(err, true))
            .execute("node", "--id", id, "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0",
                "--dir", cluster.data(1).toString(), "--cluster", members);

    assertThat(code).isEqualTo(3);
    assertThat(err.toString().lines())
        .singleElement()
        .asString()
        .matches("file owner at offset \\d+ belongs to node n1 .*");
  }

  private void assertHasKeys() throws Exception {
    for (int i = 0; i < KEYS - 1; i++) {
      for (String store : NodeCluster.STORES) {
        assertThat(cluster.awaitStatus(1, "GET", "/" + store + "/k" + i, "", 200).body())
            .isEqualTo("value " + i);
      }
    }
  }

  private static void flip(Place place) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(place.file().toFile(), "rw")) {
      file.seek(place.offset());
      int old = file.read();
      file.seek(place.offset());
      file.write(old ^ 1);
    }
  }

  /** As a crash would have it: nothing was written from the middle of {@code text} on. */
  private static void tear(Path part, String text) throws IOException {
    Place place = find(part, text);
    try (RandomAccessFile file = new RandomAccessFile(place.file().toFile(), "rw")) {
      long length = file.length();
      file.setLength(place.offset() + 3);
      file.setLength(length);
    }
  }

  private record Place(Path file, long offset) {}

  private static Place find(Path part, String text) throws IOException {
    try (Stream<Path> files = Files.walk(part)) {
      for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
        String content = new String(Files.readAllBytes(file), StandardCharsets.ISO_8859_1);
        if (content.contains(text)) {
          return new Place(file, content.indexOf(text));
        }
      }
    }
    throw new AssertionError("no " + text + " below " + part);
  }
}
