package io.quorate.pytorch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.quorate.core.process.Jvm;
import io.quorate.core.process.StablePorts;
import io.quorate.python.Python;
import io.quorate.replication.training.Weights;
import io.quorate.resilience.serving.Model;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The program of the nightly job in three processes, compared with PyTorch and delta-rs. */
@Tag("slow")
class NightlyTest {
  private static final List<String> NODES = List.of("a", "b", "c");

  @TempDir Path folder;
  private final Map<String, Process> processes = new TreeMap<>();
  private String members;

  @AfterEach
  void stop() {
    processes.values().forEach(process -> process.destroyForcibly().onExit().join());
  }

  private void start(String node) throws IOException {
    processes.put(
        node,
        Jvm.quick("-Xmx256m")
            .process(NightlyProcess.class, node, members, folder.toString())
            .directory(Files.createDirectories(folder.resolve(node)).toFile())
            .redirectError(folder.resolve(node + ".log").toFile())
            .start());
  }

  /** Runs the night on all nodes, and returns the table version and the answers of the first. */
  private double[] night(int repetition) throws IOException {
    for (Process process : processes.values()) {
      process.outputWriter().append(repetition + "\n").flush();
    }
    List<String> lines = new ArrayList<>();
    for (String node : NODES) {
      String line = processes.get(node).inputReader().readLine();
      assertThat(line).as(Files.readString(folder.resolve(node + ".log"))).isNotNull();
      assertThat(folder.resolve(node + ".safetensors"))
          .hasSameBinaryContentAs(folder.resolve("a.safetensors"));
      lines.add(line);
    }
    assertThat(lines).containsOnly(lines.get(0));
    return numbers(lines.get(0));
  }

  private static double[] numbers(String line) {
    return Arrays.stream(line.split(" ", -1)).mapToDouble(Double::parseDouble).toArray();
  }

  @Test
  @Timeout(600)
  void the_served_answers_equal_those_of_python_even_after_a_commit_and_a_restart()
      throws Exception {
    Python.require("torch", "safetensors", "deltalake", "pyarrow");
    Python.run("nightly.py", "write", folder);
    // Unpacks the native library before three processes would do so at once.
    TorchEngine.instance();
    int[] ports = StablePorts.free(3);
    members =
        "a=127.0.0.1:%d,b=127.0.0.1:%d,c=127.0.0.1:%d".formatted(ports[0], ports[1], ports[2]);
    for (String node : NODES) {
      start(node);
    }
    double[] served = night(0);

    Python.run("nightly.py", "append", folder);
    String python =
        Python.run("nightly.py", "answer", folder, folder.resolve("a.safetensors")).get(0);
    assertThat(served).containsExactly(numbers("0 " + python), within(1e-5));
    assertThat(served[2]).isGreaterThan(served[1]);
    assertThat(served[3]).isGreaterThan(served[4]);

    stop();
    for (String node : NODES) {
      start(node);
    }
    assertThat(night(0)).containsExactly(served);

    Python.run("nightly.py", "spoil", folder);
    assertThat(night(1)).startsWith(-1).endsWith(Arrays.copyOfRange(served, 1, served.length));
    assertThat(folder.resolve("a.log")).content().contains("accuracy is only");

    assertServedByAnotherBuild(served[1]);
  }

  /** That build has another activation, and lists the features in another order. */
  private void assertServedByAnotherBuild(double score) throws IOException {
    try (TorchClassifier changed =
            TorchClassifier.load(folder.resolve("changed.pt"), List.of("age", "amount"));
        Model<double[], float[]> model =
            changed.open(Weights.read(folder.resolve("a.safetensors")))) {
      assertThat(model.predict(List.of(new double[] {30, 7000})).get(0)[0])
          .isEqualTo((float) score);
    }
  }
}
