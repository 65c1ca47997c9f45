package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.process.Jvm;
import io.quorate.core.storage.StorageException;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Opens directories that the programs {@code node} and {@code member} of 0.4.0 wrote until they
 * were killed. The cluster of {@code node} began with n1 to n3, then gained n4 and lost n3. Each
 * line of the file {@code written} has the path, status, tag and method of a write.
 */
@Tag("slow")
class NodeUpgradeTest {
  @TempDir private Path directory;

  private NodeCluster cluster;

  @BeforeEach
  void unpack() throws IOException {
    try (ZipInputStream zip =
        new ZipInputStream(getClass().getResourceAsStream("/nodes-0.4.0.zip"))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        if (entry.isDirectory()) {
          Files.createDirectories(directory.resolve(entry.getName()));
        } else {
          Files.copy(zip, directory.resolve(entry.getName()));
        }
      }
    }
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
  }

  @Test
  void the_directories_of_node_open_whole_and_a_new_node_takes_over() throws Exception {
    cluster = new NodeCluster(directory.resolve("node"), 5);
    String members = cluster.direct(1, 2, 4);
    // The cluster forms while one member is down.
    for (int node : new int[] {1, 4}) {
      cluster.embed(node, "--cluster", members);
    }
    cluster.awaitStatus(1, "GET", "/ready", "", 200);
    cluster.awaitStatus(1, "GET", "/cluster", "", 200);
    cluster.embed(2, "--cluster", members);
    for (int node : new int[] {1, 2, 4}) {
      assertHasWrites("node", node, 30);
      cluster.awaitStatus(node, "GET", "/ready", "", 200);
    }

    // A start without the flag can be corrected, and keeps its writes.
    cluster.embed(5, "--cluster", members, "--join");
    cluster.awaitStatus(5, "PUT", "/eventual/alone", "v", 204);
    cluster.closeEmbedded(5);
    cluster.embed(5, "--cluster", members, "--join", "--legacy-layout");
    List<String> acknowledged =
        writeDuring(quorate("replace", "n2", "n5", "--patience", "90s", "--execute"));
    cluster.closeEmbedded(2);
    cluster.awaitStatus(1, "GET", "/eventual/alone", "", 200);

    // A new disk, beside a healthy majority.
    cluster.closeEmbedded(4);
    Files.move(cluster.data(4), directory.resolve("lost"));
    cluster.embed(4, "--cluster", members, "--legacy-layout");
    cluster.awaitStatus(4, "GET", "/ready", "", 200);
    assertHasWrites("node", 4, 30);
    assertHasWrites("node", 5, 30);
    for (String path : acknowledged) {
      cluster.awaitStatus(5, "GET", path, "", 200);
    }
    assertThat(LegacyLayout.isIn(cluster.data(5))).isTrue();
  }

  /** Writes until {@code command} has succeeded, and returns the acknowledged paths. */
  private List<String> writeDuring(Process command) throws Exception {
    List<String> acknowledged = new ArrayList<>();
    for (int i = 0; !command.waitFor(20, TimeUnit.MILLISECONDS); i++) {
      String path = "/" + NodeCluster.STORES.get(i % 3) + "/load" + i;
      if (cluster.send(i % 2 == 0 ? 1 : 2, "PUT", path, "v").statusCode() == 204) {
        acknowledged.add(path);
      }
    }
    assertThat(command.exitValue()).as(Files.readString(directory.resolve("output"))).isZero();
    assertThat(acknowledged).isNotEmpty();
    return acknowledged;
  }

  @Test
  void the_first_start_needs_the_present_members_and_the_own_directory() throws Exception {
    cluster = new NodeCluster(directory.resolve("node"), 4);

    assertThatThrownBy(() -> cluster.embed(1, "--cluster", cluster.direct(1, 2, 3)))
        .isInstanceOf(StorageException.class)
        .hasMessageContaining("a cluster of [n1, n2, n4], which --cluster must list");
    Files.move(cluster.data(1), cluster.data(3));
    assertThatThrownBy(() -> cluster.embed(3, "--cluster", cluster.direct(1, 2, 3)))
        .isInstanceOf(StorageException.class)
        .hasMessageMatching("file node at offset \\d+ belongs to another node than n3");

    Files.move(cluster.data(3), cluster.data(1));
    cluster.embed(1, "--cluster", cluster.direct(1, 2, 4));
    cluster.awaitStatus(1, "GET", "/eventual/late1", "", 200);
    assertThat(cluster.send(1, "GET", "/cluster", "").statusCode()).isEqualTo(404);
  }

  @Test
  void the_directories_of_member_open_whole_and_gain_two_stores() throws Exception {
    cluster = new NodeCluster(directory.resolve("member"), 3);
    assertThatThrownBy(
            () -> cluster.embed(1, "--cluster", cluster.direct(1, 2, 3), "--legacy-layout"))
        .hasMessageContaining("must be omitted");
    for (int node = 1; node <= 3; node++) {
      cluster.embed(node, "--cluster", cluster.direct(1, 2, 3));
    }

    assertHasWrites("member", 1, 3);
    cluster.awaitStatus(2, "PUT", "/quorum/k", "v", 204);
    cluster.awaitStatus(3, "PUT", "/eventual/k", "v", 204);
  }

  private void assertHasWrites(String program, int node, int count) throws Exception {
    List<String> lines = Files.readAllLines(directory.resolve(program).resolve("written"));
    assertThat(lines).hasSize(count);
    for (String line : lines) {
      String[] write = line.split(" ");
      if (write[3].equals("DELETE")) {
        cluster.awaitStatus(node, "GET", write[0], "", 404);
        continue;
      }
      HttpResponse<String> read = cluster.awaitStatus(node, "GET", write[0], "", 200);
      assertThat(read.body()).isEqualTo("value of " + write[0].split("/")[2]);
      // The program member sent no tags.
      if (!write[2].isEmpty()) {
        assertThat(read.headers().firstValue("ETag")).hasValue(write[2]);
      }
    }
  }

  private Process quorate(String... arguments) throws Exception {
    ProcessBuilder builder =
        Jvm.quick("-Xmx256m")
            .process(
                io.quorate.cli.Main.class,
                "--node",
                cluster.address(1),
                "--cluster",
                "quorate-example");
    builder.command().addAll(List.of(arguments));
    return builder
        .redirectErrorStream(true)
        .redirectOutput(directory.resolve("output").toFile())
        .start();
  }
}
