package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import io.quorate.examples.Main;
import io.quorate.examples.Ports;
import io.quorate.examples.readme.OperatingPages;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the command of kubernetes.yaml as pods would: each process has its own address, and one name
 * resolves to all of them.
 */
class KubernetesTest {
  private static final String PEERS = "7101";
  private static final String HTTP = "8101";

  private final Map<String, Process> pods = new TreeMap<>();
  private final Map<String, String> addresses = new TreeMap<>();
  private final HttpClient client = HttpClient.newHttpClient();

  @TempDir private Path directory;

  private String peerPort;
  private String httpPort;

  @BeforeEach
  void prepare() throws Exception {
    int[] ports = Ports.free(2);
    peerPort = Integer.toString(ports[0]);
    httpPort = Integer.toString(ports[1]);
    Path tls = Files.createDirectory(directory.resolve("tls"));
    OperatingPages.run(
        "examples/manual/operate/kubernetes.md",
        tls,
        text -> OperatingPages.certificateFunctions() + text);
    Files.setPosixFilePermissions(
        tls.resolve("tls.key"), PosixFilePermissions.fromString("r--r-----"));
  }

  @AfterEach
  void killAll() {
    pods.values().forEach(pod -> pod.destroyForcibly().onExit().join());
  }

  @Test
  @Tag("campaign")
  void three_pods_find_each_other_and_one_that_comes_back_elsewhere() throws Exception {
    start("quorate-0", "127.0.0.11");
    start("quorate-1", "127.0.0.12");
    start("quorate-2", "127.0.0.13");
    for (String pod : List.of("quorate-0", "quorate-1", "quorate-2")) {
      awaitReady(pod);
    }
    await("quorate-0", "PUT", "/strong/greeting", "hello", 204);
    assertThat(await("quorate-2", "GET", "/strong/greeting", "", 200)).isEqualTo("hello");

    // As in a rollout: SIGTERM, then the same pod at another address.
    await("quorate-2", "GET", "/pre-stop", "", 200);
    Process leaving = pods.get("quorate-2");
    leaving.destroy();
    assertThat(leaving.waitFor(1, TimeUnit.MINUTES)).isTrue();
    assertThat(leaving.exitValue()).isZero();
    start("quorate-2", "127.0.0.14");
    awaitReady("quorate-2");
    assertThat(await("quorate-2", "GET", "/strong/greeting", "", 200)).isEqualTo("hello");

    // The others can reach the pod there, so another one may end now.
    pods.get("quorate-0").destroyForcibly().waitFor();
    await("quorate-1", "PUT", "/strong/greeting", "again", 204);
    await("quorate-1", "GET", "/can-stop", "", 503);

    // Two pods with empty volumes must not begin a second cluster.
    killAll();
    for (String pod : List.of("quorate-0", "quorate-1")) {
      Files.move(directory.resolve(pod), directory.resolve(pod + "-lost"));
      start(pod, addresses.get(pod));
    }
    await("quorate-0", "GET", "/live", "", 200);
    await("quorate-1", "GET", "/live", "", 200);
    await("quorate-1", "GET", "/strong/greeting", "", 503);
    await("quorate-1", "GET", "/ready", "", 503);
  }

  private void start(String pod, String address) throws IOException {
    addresses.put(pod, address);
    List<String> names = new ArrayList<>();
    addresses.forEach((id, ip) -> names.add(ip + " quorate " + id + ".quorate"));
    Path hosts = Files.write(directory.resolve("hosts"), names);
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(Jvm.QUICK);
    command.addAll(
        List.of(
            "-Djdk.net.hosts.file=" + hosts,
            "-XX:MaxRAM=256m",
            "-XX:ActiveProcessorCount=1",
            "-cp",
            System.getProperty("java.class.path")));
    for (String argument : commandOfPod()) {
      switch (argument) {
        case "java", "-jar" -> {}
        case "/examples.jar" -> command.add(Main.class.getName());
        default -> command.add(argument(argument, pod, address));
      }
    }
    // Options of the JVM come before the main class, as in the file.
    pods.put(
        pod,
        new ProcessBuilder(command)
            .redirectOutput(directory.resolve(pod + ".out").toFile())
            .redirectError(directory.resolve(pod + ".err").toFile())
            .start());
  }

  private String argument(String text, String pod, String address) {
    return text.replace("$(POD_NAME)", pod)
        .replace("$(POD_IP)", address)
        .replace(":" + PEERS, ":" + peerPort)
        .replace(":" + HTTP, ":" + httpPort)
        .replace("=/data", "=" + directory.resolve(pod))
        .replace("=/tls", "=" + directory.resolve("tls"));
  }

  /** The list after {@code command:}. */
  private static List<String> commandOfPod() throws IOException {
    List<String> lines = Files.readAllLines(OperatingPages.folder().resolve("kubernetes.yaml"));
    int begin = lines.indexOf("          command:") + 1;
    assertThat(begin).isPositive();
    return lines.subList(begin, lines.size()).stream()
        .takeWhile(line -> line.startsWith("            "))
        .map(String::strip)
        .filter(line -> line.startsWith("- "))
        .map(line -> line.substring(2))
        .toList();
  }

  private void awaitReady(String pod) throws Exception {
    await(pod, "GET", "/ready", "", 200);
  }

  private String await(String pod, String method, String path, String body, int status)
      throws Exception {
    URI uri = URI.create("http://" + addresses.get(pod) + ":" + httpPort + path);
    HttpRequest request =
        HttpRequest.newBuilder(uri).method(method, BodyPublishers.ofString(body)).build();
    String last = "";
    for (int round = 0; round < 1_200; round++) {
      assertThat(pods.get(pod).isAlive()).as(errors(pod)).isTrue();
      try {
        HttpResponse<String> answer = client.send(request, BodyHandlers.ofString());
        last = answer.statusCode() + " " + answer.body();
        if (answer.statusCode() == status) {
          return answer.body();
        }
      } catch (IOException e) {
        last = e.toString();
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
    }
    throw new AssertionError(pod + path + ": " + last + "\n" + errors(pod));
  }

  private String errors(String pod) throws IOException {
    return Files.readString(directory.resolve(pod + ".err"));
  }
}
