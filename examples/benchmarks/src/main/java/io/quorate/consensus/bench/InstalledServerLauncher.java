package io.quorate.consensus.bench;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Starts installed servers on loopback, each with its own directory. */
final class InstalledServerLauncher {
  /** PostgreSQL refuses to run as root. */
  private static final String USER = "nobody";

  private static final long PATIENCE_NANOS = 60_000_000_000L;

  private InstalledServerLauncher() {}

  static int freePort() throws IOException {
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }

  static void run(Path directory, List<String> command) throws IOException, InterruptedException {
    Process process = begin(directory, command);
    if (process.waitFor() != 0) {
      throw new IOException(command.get(0) + " failed: " + log(directory));
    }
  }

  /** Starts a server that ends with this process at the latest, and waits until it listens. */
  static Process start(Path directory, List<String> command, int port)
      throws IOException, InterruptedException {
    Process process = begin(directory, command);
    Runtime.getRuntime().addShutdownHook(new Thread(process::destroy));
    long begin = System.nanoTime();
    while (true) {
      try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
        return process;
      } catch (IOException e) {
        if (!process.isAlive() || System.nanoTime() - begin > PATIENCE_NANOS) {
          throw new IOException(command.get(0) + " does not listen: " + log(directory), e);
        }
        Thread.sleep(20);
      }
    }
  }

  private static Process begin(Path directory, List<String> command) throws IOException {
    List<String> line = new ArrayList<>();
    if (System.getProperty("user.name").equals("root")) {
      new ProcessBuilder("chown", USER, directory.toString()).inheritIO().start().onExit().join();
      line.addAll(List.of("setpriv", "--reuid", USER, "--clear-groups"));
    }
    line.addAll(command);
    return new ProcessBuilder(line)
        .directory(directory.toFile())
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("log").toFile()))
        .start();
  }

  private static String log(Path directory) throws IOException {
    return Files.readString(directory.resolve("log"));
  }
}
