package io.quorate.examples.firstprograms;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.process.Jvm;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** One process that runs programs in turn, so that the library is loaded and compiled only once. */
final class ProgramHost {
  private static final String END = "-- end of program --";

  private final Path errors;
  private final Process process;
  private final BufferedReader output;

  /** Starts the process, whose temporary files are in {@code directory}. */
  ProgramHost(Path directory) throws IOException {
    Jvm jvm = Jvm.quick("-Xmx1g", "-Djava.io.tmpdir=" + directory);
    this.errors = directory.resolve("errors");
    this.process = jvm.process(ProgramHost.class).redirectError(errors.toFile()).start();
    this.output = process.inputReader(UTF_8);
  }

  /** Returns false after a program has failed. */
  boolean isAlive() {
    return process.isAlive();
  }

  /** Returns the lines that {@code program} prints. Arguments must not contain spaces. */
  List<String> run(Class<?> program, String... arguments) throws IOException, InterruptedException {
    String request = program.getName() + " " + String.join(" ", arguments) + "\n";
    process.getOutputStream().write(request.getBytes(UTF_8));
    process.getOutputStream().flush();
    List<String> lines = new ArrayList<>();
    for (String line = output.readLine(); !END.equals(line); line = output.readLine()) {
      if (line == null) {
        int code = process.waitFor();
        throw new AssertionError("exit code " + code + ": " + Files.readString(errors));
      }
      lines.add(line);
    }
    return lines;
  }

  /** Fails if a program has left a thread that keeps the process alive. */
  void requireEnd() throws IOException, InterruptedException {
    try {
      process.getOutputStream().close();
      assertThat(process.waitFor(1, TimeUnit.MINUTES)).as("the process ends by itself").isTrue();
      assertThat(process.exitValue()).as(Files.readString(errors)).isZero();
    } finally {
      process.destroyForcibly();
    }
  }

  /** Runs one program for each line of the input: a class name, followed by its arguments. */
  public static void main(String... args) throws IOException {
    BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String request = requests.readLine(); request != null; request = requests.readLine()) {
      String[] words = request.split(" ");
      Object arguments = Arrays.copyOfRange(words, 1, words.length);
      try {
        Class.forName(words[0]).getMethod("main", String[].class).invoke(null, arguments);
      } catch (ReflectiveOperationException e) {
        e.printStackTrace();
        // The failed program has not closed its nodes, and their threads would never end.
        Runtime.getRuntime().halt(1);
      }
      System.out.println(END);
    }
  }
}
