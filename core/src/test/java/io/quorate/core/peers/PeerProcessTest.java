package io.quorate.core.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.process.Jvm;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pods of one headless service: three processes under one name, each with its own address. */
@Tag("slow")
class PeerProcessTest {
  @TempDir Path directory;

  private final List<Process> started = new ArrayList<>();

  @AfterEach
  void end() throws InterruptedException {
    for (Process process : started) {
      process.destroyForcibly().waitFor();
    }
  }

  @Test
  void processes_under_one_name_find_each_other_also_one_that_comes_back_elsewhere()
      throws Exception {
    int port = freePort();
    Path hosts = directory.resolve("hosts");
    Files.writeString(hosts, "127.0.0.1 pods\n127.0.0.2 pods\n127.0.0.3 pods\n");
    Pod a = new Pod("a", "127.0.0.1:" + port, "pods:" + port, hosts);
    Pod b = new Pod("b", "127.0.0.2:" + port, "pods:" + port, hosts);
    Pod c = new Pod("c", "127.0.0.3:" + port, "pods:" + port, hosts);

    assertThat(a.ask("b")).isEqualTo("b answers from 127.0.0.2");
    assertThat(b.ask("c")).isEqualTo("c answers from 127.0.0.3");
    assertThat(c.ask("a")).isEqualTo("a answers from 127.0.0.1");

    // Killed, so the node does not announce its departure; the name still resolves to its old
    // address.
    c.process.destroyForcibly().waitFor();
    Pod moved = new Pod("c", "127.0.0.4:" + port, "pods:" + port, hosts);

    assertThat(a.ask("c")).isEqualTo("c answers from 127.0.0.4");
    assertThat(b.ask("c")).isEqualTo("c answers from 127.0.0.4");
    assertThat(moved.ask("b")).isEqualTo("b answers from 127.0.0.2");
  }

  /** A port that is free at all four addresses. */
  private static int freePort() throws IOException {
    try (ServerSocket first = new ServerSocket()) {
      first.bind(new InetSocketAddress("127.0.0.1", 0));
      for (int i = 2; i <= 4; i++) {
        try (ServerSocket other = new ServerSocket()) {
          other.bind(new InetSocketAddress("127.0.0." + i, first.getLocalPort()));
        } catch (IOException e) {
          assumeTrue(false, "this system has one loopback address: " + e.getMessage());
        }
      }
      return first.getLocalPort();
    }
  }

  private final class Pod {
    private final Process process;
    private final BufferedReader answers;
    private final PrintStream questions;

    private Pod(String id, String listen, String peers, Path hosts) throws IOException {
      process =
          Jvm.quick("-Djdk.net.hosts.file=" + hosts)
              .process(PeerProcessTest.class, id, listen, peers)
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
      started.add(process);
      answers =
          new BufferedReader(
              new InputStreamReader(process.getInputStream(), StandardCharsets.US_ASCII));
      questions = new PrintStream(process.getOutputStream(), true, StandardCharsets.US_ASCII);
    }

    private String ask(String peer) throws IOException {
      questions.println(peer);
      return answers.readLine();
    }
  }

  /** A pod: for each node named on its input, sends requests until that node answers. */
  public static void main(String[] args) throws Exception {
    Address listen = Address.parse(args[1]);
    try (Environment environment =
        Environment.real(
            EnvironmentOptions.of(NodeId.of(args[0]), "pods")
                .withListen(listen)
                .withPeers(Address.parse(args[2])))) {
      byte[] host = listen.host().getBytes(StandardCharsets.US_ASCII);
      Endpoint endpoint =
          environment
              .transport()
              .open(
                  "where",
                  environment.eventLoop("where"),
                  new Handler() {
                    @Override
                    public void onRequest(Request request) {
                      request.respond(host);
                    }
                  });
      BufferedReader questions =
          new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
      for (String peer = questions.readLine(); peer != null; peer = questions.readLine()) {
        System.out.println(peer + " answers from " + askUntilAnswered(endpoint, peer));
      }
    }
  }

  private static String askUntilAnswered(Endpoint endpoint, String peer)
      throws InterruptedException {
    while (true) {
      try {
        byte[] answer = endpoint.request(NodeId.of(peer), new byte[1], Duration.ofSeconds(5)).get();
        return new String(answer, StandardCharsets.US_ASCII);
      } catch (ExecutionException e) {
        // The node is not found yet, or its shutdown cut off the request.
        TimeUnit.MILLISECONDS.sleep(10);
      }
    }
  }
}
