package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.ErrorLogs;
import io.quorate.core.process.Jvm;
import io.quorate.core.process.StablePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Three voters and two trainers run three nights, with real processes, sockets and disks. */
@Tag("slow")
class NightsProcessTest {
  private static final List<String> VOTERS = List.of("n1", "n2", "n3");
  private static final List<String> TRAINERS = List.of("n4", "n5");
  private static final Jvm JVM =
      Jvm.quick("-Xmx128m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn");

  @TempDir Path folder;
  private final Map<String, Process> processes = new TreeMap<>();
  private final Map<String, String> addresses = new TreeMap<>();
  private ErrorLogs errors;
  private Path table;
  private int disks;

  @AfterEach
  void killAll() {
    List.copyOf(processes.keySet()).forEach(this::kill);
  }

  @Test
  @Timeout(900)
  void the_model_survives_a_bad_night_and_the_loss_of_both_trainers() throws Exception {
    errors = new ErrorLogs(folder.resolve("logs"));
    table = Files.createDirectory(folder.resolve("table"));
    bootstrap(Stream.concat(VOTERS.stream(), TRAINERS.stream()).toList());

    export(1);
    TRAINERS.forEach(node -> expect(node, "open 1", "opened"));
    TRAINERS.forEach(node -> expect(node, "model", "1.0"));

    expect("n4", "open 2", "opened");
    export(20);
    expect("n5", "open 2", "opened");
    TRAINERS.forEach(
        node -> assertThat(ask(node, "model")).as(errors::text).containsPattern("failed.*data"));

    export(3);
    TRAINERS.forEach(node -> expect(node, "open 3", "opened"));
    TRAINERS.forEach(node -> expect(node, "model", "3.0"));
    awaitThirdCopy();
    TRAINERS.forEach(this::kill);
    Path archive = folder.resolve("archive");
    quorate("backup", archive.toString());

    startWithEmptyDisks(TRAINERS);
    TRAINERS.forEach(node -> expect(node, "open 3", "opened"));
    TRAINERS.forEach(node -> expect(node, "model", "3.0"));
    TRAINERS.forEach(node -> expect(node, "gradients", "0"));
    expect("n4", "release", "released");
    expect("n1", "predict", "6.0");

    killAll();
    bootstrap(VOTERS);
    quorate("restore", archive.toString(), "--from-cluster", "quorate", "--replace", "--execute");
    expect("n1", "newest", "3.0");
  }

  /** Replaces the table's only file. */
  private void export(int value) throws IOException {
    Files.write(table.resolve("rows.txt"), Collections.nCopies(100, "" + value));
  }

  private void bootstrap(List<String> nodes) throws IOException {
    int[] ports = StablePorts.free(nodes.size());
    addresses.clear();
    nodes.forEach(node -> addresses.put(node, "127.0.0.1:" + ports[nodes.indexOf(node)]));
    startWithEmptyDisks(nodes);
  }

  private void startWithEmptyDisks(List<String> nodes) throws IOException {
    String members =
        addresses.keySet().stream()
            .map(node -> node + "=" + addresses.get(node))
            .collect(Collectors.joining(","));
    disks++;
    for (String node : nodes) {
      String disk = diskOf(node).toString();
      processes.put(
          node,
          errors.start(
              node, JVM.process(NightsProcess.class, node, members, disk, table.toString())));
    }
    nodes.forEach(node -> expect(node, "ready", "ready"));
  }

  private Path diskOf(String node) {
    return folder.resolve("disks-" + disks).resolve(node);
  }

  private void kill(String node) {
    processes.remove(node).destroyForcibly().onExit().join();
  }

  /** Waits until a voter has committed the newest checkpoint of the trainers. */
  private void awaitThirdCopy() throws IOException, InterruptedException {
    Path manifest;
    try (Stream<Path> saved = Files.list(diskOf("n4").resolve("demand"))) {
      manifest =
          saved
              .map(checkpoint -> checkpoint.resolve("manifest"))
              .filter(Files::exists)
              .max(Path::compareTo)
              .map(diskOf("n4")::relativize)
              .orElseThrow();
    }
    List<Path> copies = VOTERS.stream().map(node -> diskOf(node).resolve(manifest)).toList();
    for (int seconds = 0; copies.stream().noneMatch(Files::exists); seconds++) {
      assertThat(seconds).as("seconds without a third copy").isLessThan(180);
      assertThat(processes.get("n1").waitFor(1, TimeUnit.SECONDS)).as(errors::text).isFalse();
    }
  }

  private String ask(String node, String command) {
    try {
      processes.get(node).outputWriter().append(command).append('\n').flush();
      return processes.get(node).inputReader().readLine();
    } catch (IOException e) {
      throw new UncheckedIOException(errors.text(), e);
    }
  }

  private void expect(String node, String command, String answer) {
    assertThat(ask(node, command))
        .as(() -> command + " on " + node + errors.text())
        .isEqualTo(answer);
  }

  private void quorate(String... command) throws IOException, InterruptedException {
    List<String> arguments = new ArrayList<>(List.of(command));
    arguments.add("--node=" + addresses.get("n1"));
    Process process =
        JVM.process("io.quorate.cli.Main", arguments.toArray(String[]::new))
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
  }
}
