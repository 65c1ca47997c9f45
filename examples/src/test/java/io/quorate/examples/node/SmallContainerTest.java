package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.quorate.core.process.Jvm;
import io.quorate.examples.Main;
import io.quorate.examples.Ports;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A container with one CPU and 256 MB can run a node with all stores. */
@Tag("slow")
class SmallContainerTest {
  private static final int MEMORY_KIB = 256 << 10;

  /** For the heap of 128 MiB that such a container gets. */
  private static final int MAX_CONNECTIONS = 1_024;

  private static final int VALUES = 150;
  private static final byte[] VALUE = new byte[50_000];

  @TempDir Path directory;

  private final HttpClient client = HttpClient.newHttpClient();

  @Test
  void a_node_with_all_stores_stays_within_256_megabytes() throws Exception {
    int[] ports = Ports.free(2);
    Process node = start(ports[0], ports[1]);
    try (BufferedReader output =
        new BufferedReader(
            new InputStreamReader(node.getInputStream(), StandardCharsets.US_ASCII))) {
      assertThat(output.readLine()).startsWith("ready");
      for (String store : NodeCluster.STORES) {
        awaitFirst(ports[1], store);
        for (int i = 0; i < VALUES; i++) {
          assertThat(put(ports[1], store, "k" + i)).isEqualTo(204);
        }
      }

      assertThat(peakKib(node)).isLessThan(MEMORY_KIB);
    } finally {
      node.destroyForcibly().waitFor();
    }
  }

  @Test
  void at_its_limit_a_node_refuses_new_connections_and_keeps_the_idle_ones() throws Exception {
    int[] ports = Ports.free(2);
    Process node = start(ports[0], ports[1]);
    List<HttpConnection> idle = new ArrayList<>();
    try (BufferedReader output = node.inputReader()) {
      assertThat(output.readLine()).startsWith("ready");
      while (idle.size() <= MAX_CONNECTIONS && connect(ports[1], idle)) {
        continue;
      }

      // Some collectors keep a part of the heap for themselves.
      assertThat(idle.size()).isBetween(MAX_CONNECTIONS * 9 / 10, MAX_CONNECTIONS);
      for (HttpConnection connection : idle) {
        assertThat(connection.send("GET", "/no-page", "").status()).isEqualTo(404);
      }

      idle.removeLast().close();
      long endNanos = System.nanoTime() + Duration.ofMinutes(1).toNanos();
      while (!connect(ports[1], idle)) {
        assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      }
    } finally {
      node.destroyForcibly().waitFor();
      for (HttpConnection connection : idle) {
        connection.close();
      }
    }
  }

  /** Adds a connection that has had an answer. Returns false if the node has closed it instead. */
  private static boolean connect(int port, List<HttpConnection> idle) throws IOException {
    HttpConnection connection = new HttpConnection(port);
    try {
      connection.send("GET", "/no-page", "");
      return idle.add(connection);
    } catch (EOFException | SocketException _) {
      connection.close();
      return false;
    }
  }

  /** Uses the heap size that Java selects in such a container. */
  private Process start(int peerPort, int httpPort) throws IOException {
    return Jvm.of("-XX:MaxRAM=256m", "-XX:ActiveProcessorCount=1")
        .process(
            Main.class,
            "node",
            "--id",
            "n1",
            "--listen",
            "127.0.0.1:" + peerPort,
            "--http",
            "127.0.0.1:" + httpPort,
            "--dir",
            directory.resolve("n1").toString(),
            "--timeout",
            "120",
            "--cluster",
            "n1=127.0.0.1:" + peerPort)
        .redirectError(directory.resolve("errors").toFile())
        .start();
  }

  private void awaitFirst(int port, String store) throws Exception {
    long endNanos = System.nanoTime() + Duration.ofMinutes(3).toNanos();
    while (put(port, store, "first") != 204) {
      assertThat(endNanos - System.nanoTime()).as("time left to wait").isPositive();
      Thread.onSpinWait();
    }
  }

  private int put(int port, String store, String key) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/" + store + "/" + key))
            .PUT(BodyPublishers.ofByteArray(VALUE))
            .build();
    return client.send(request, BodyHandlers.discarding()).statusCode();
  }

  /** The highest resident memory, according to Linux. */
  private static int peakKib(Process process) throws IOException {
    Path status = Path.of("/proc/" + process.pid() + "/status");
    assumeTrue(Files.exists(status), "only Linux tells how much was resident");
    List<String> lines = Files.readAllLines(status);
    String peak = lines.stream().filter(line -> line.startsWith("VmHWM:")).findAny().orElseThrow();
    return Integer.parseInt(peak.replaceAll("\\D+", ""));
  }
}
