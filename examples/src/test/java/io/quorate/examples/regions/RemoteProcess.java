package io.quorate.examples.regions;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** A process in some region that answers each line of its input with one line. */
final class RemoteProcess {
  private final Process process;
  private final PrintWriter commands;

  /** Performs a command, whose first word is its name. A failure ends the process. */
  interface Handler {
    Object perform(List<String> words) throws Exception;
  }

  RemoteProcess(int region, ProcessBuilder command) throws IOException {
    this.process = Rig.in(region, command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    this.commands = new PrintWriter(process.outputWriter(StandardCharsets.UTF_8), true);
  }

  /** The side of the remote process; returns at the end of its input. */
  static void serve(Handler handler) throws Exception {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      System.out.println(handler.perform(List.of(line.split(" ", -1))));
    }
  }

  String call(String command) {
    begin(command);
    return answer();
  }

  void begin(String command) {
    commands.println(command);
  }

  /** Waits for the answer to the oldest command. */
  String answer() {
    try {
      String line = process.inputReader(StandardCharsets.UTF_8).readLine();
      if (line == null) {
        throw new IOException("the process " + process.pid() + " has ended");
      }
      return line;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void kill() {
    process.destroyForcibly().onExit().join();
  }
}
