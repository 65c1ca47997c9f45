package io.quorate.serve;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.scale.Scale;
import io.quorate.inference.RemoteModel;
import io.quorate.onnx.Layer;
import io.quorate.onnx.OnnxExport;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures the resident memory of a server process with the memory settings of the manual.
 *
 * <p>Sends requests of 1 to 30,000 rows to a server with {@code --memory 64m}; 1,000 requests at
 * full scale. Resident memory must then return to within 64 MiB of the idle server's. The same
 * bound holds for the peak during a request of 60,000 rows, which is computed in steps.
 */
@EnabledOnOs(OS.LINUX)
@Tag("campaign")
class RequestMemoryTest {
  private static final long LIMIT_MIB = 64;
  private static final int WIDTH = 4_096;

  /** Computed at once, this many rows need 469 MiB for the hidden layer. */
  private static final int MAX_ROWS = 30_000;

  /** A request of this many rows is computed in steps. */
  private static final int SPLIT_ROWS = 60_000;

  private static final String LISTENING = "listening on ";

  @TempDir private Path folder;

  @Test
  void requests_of_random_sizes_return_their_memory_and_steps_bound_the_peak() throws IOException {
    Layer hidden = new Layer(1, WIDTH, Layer.Activation.RELU);
    Layer last = new Layer(WIDTH, 1, Layer.Activation.RELU);
    float[] parameters = new float[hidden.parameters() + last.parameters()];
    Files.write(folder.resolve("wide.onnx"), OnnxExport.dense(parameters, List.of(hidden, last)));
    Files.copy(folder.resolve("wide.onnx"), folder.resolve("whole.onnx"));
    Scale.forEachSeed(1, 1, this::measure);
  }

  private void measure(long seed) throws IOException {
    Random random = new Random(seed);
    Process server = start();
    try {
      URI address = address(server);
      RemoteModel stepwise = RemoteModel.of(address, "wide");
      RemoteModel model = RemoteModel.of(address, "whole");
      call(stepwise, 1, random);
      call(model, 1, random);
      long idle = mebibytes(server, "VmRSS");
      long idlePeak = mebibytes(server, "VmHWM");
      int requests = Scale.of(30, 1_000);

      call(stepwise, SPLIT_ROWS, random);
      assertThat(mebibytes(server, "VmHWM")).as("peak").isLessThanOrEqualTo(idlePeak + LIMIT_MIB);

      call(model, MAX_ROWS, random);
      assertThat(mebibytes(server, "VmHWM")).as("control").isGreaterThan(idlePeak + LIMIT_MIB);
      for (int i = 1; i < requests; i++) {
        call(model, (int) Math.pow(MAX_ROWS, random.nextDouble()), random);
      }

      Deadline timeout = Deadline.after(Duration.ofMinutes(1));
      while (mebibytes(server, "VmRSS") > idle + LIMIT_MIB && !timeout.isPassed()) {
        call(model, 1, random);
      }
      long resident = mebibytes(server, "VmRSS");
      System.out.println(idle + " MiB idle, " + resident + " MiB after " + requests + " requests");
      assertThat(idle).as("the measurement includes the heap").isGreaterThan(128);
      assertThat(resident).isLessThanOrEqualTo(idle + LIMIT_MIB);
    } finally {
      server.destroyForcibly().onExit().join();
    }
  }

  private Process start() throws IOException {
    ProcessBuilder command =
        new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-Xms128m",
            "-Xmx128m",
            "-XX:+AlwaysPreTouch",
            "-cp",
            System.getProperty("java.class.path"),
            Main.class.getName(),
            folder.toString(),
            "--batch-size=whole=1",
            "--port=0",
            "--memory=" + LIMIT_MIB + "m");
    command.environment().put("MALLOC_MMAP_THRESHOLD_", "131072");
    command.environment().put("MALLOC_ARENA_MAX", "2");
    return command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  private static URI address(Process server) throws IOException {
    String line;
    do {
      line = server.inputReader(StandardCharsets.UTF_8).readLine();
      assertThat(line).as("the server's output before it listens").isNotNull();
    } while (!line.startsWith(LISTENING));
    return URI.create(line.substring(LISTENING.length()));
  }

  private static void call(RemoteModel model, int rows, Random random) {
    float[] values = new float[rows];
    for (int i = 0; i < rows; i++) {
      values[i] = random.nextFloat();
    }
    Tensors input = Tensors.of("x", Tensor.of(values, rows, 1));
    assertThat(model.infer(input, Deadline.none()).join().rows()).isEqualTo(rows);
  }

  private static long mebibytes(Process process, String field) throws IOException {
    String line =
        Files.readAllLines(Path.of("/proc/" + process.pid() + "/status")).stream()
            .filter(each -> each.startsWith(field))
            .findAny()
            .orElseThrow();
    return Long.parseLong(line.replaceAll("\\D", "")) >> 10;
  }
}
