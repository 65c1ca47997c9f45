package io.quorate.cli;

import io.quorate.core.Environment;
import io.quorate.core.transport.Address;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Runs the code of the command line in a simulation, on the thread that drives it. */
public final class SimulatedCommandLine {
  private static final Duration SILENCE = Duration.ofMillis(1_500);

  private SimulatedCommandLine() {}

  /**
   * The result of a command.
   *
   * @param text everything that was printed for people, with single spaces
   * @param output the archive that was written to the standard output
   */
  public record Result(int code, String text, byte[] output) {}

  /**
   * Runs one command.
   *
   * @param process starts the process of the command; for commands on files, on the node's machine
   * @param nodes the value of {@code --node}
   * @param waiter runs the simulation until a future is done
   * @param input the standard input
   */
  public static Result run(
      Supplier<Environment> process,
      List<Address> nodes,
      Consumer<CompletableFuture<?>> waiter,
      byte[] input,
      List<String> arguments) {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    StringWriter text = new StringWriter();
    CommandHost host =
        new CommandHost(
            options -> ClusterSession.open(process.get(), "quorate", nodes, SILENCE, waiter),
            directory -> ClusterSession.alone(process.get(), waiter),
            new ByteArrayInputStream(input),
            output);
    PrintWriter both = new PrintWriter(text);
    int code = Main.run(host, both, both, arguments.toArray(String[]::new));
    return new Result(code, text.toString().replaceAll("\\s+", " ").strip(), output.toByteArray());
  }
}
