package io.quorate.servers;

import java.io.File;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * A real server for a test, on loopback, started by the script {@code start} beside this source. A
 * test can kill, pause, slow and fill the server, and restart it with its data. The server ends
 * with this process at the latest. Adapter modules compile this class with their tests, and the
 * example on real systems compiles it with its program.
 */
public final class TestServer implements AutoCloseable {
  private static final String SCRIPT = "replication/adapters/servers/start";

  /** Below the ephemeral range, whose ports any connection may take while a server starts. */
  private static final int MIN_PORT = 10_000;

  private static final int MAX_PORT = 12_000;

  /** Each of these sockets reserves the next three ports until this process ends. */
  private static final List<ServerSocket> RESERVATIONS = new ArrayList<>();

  /** The first start may have to download the server's jars. */
  private static final Duration TIMEOUT = Duration.ofMinutes(5);

  private static final long SLOW_PERIOD_MILLIS = 100;

  private final String system;
  private final Path directory;
  private final Ready ready;
  private final int port;
  private final List<String> settings;
  private volatile Process process;
  private volatile boolean slow;
  private Thread brake;

  /** Checks whether the server is ready; an exception means that it is not. */
  public interface Ready {
    void ask(int port) throws Exception;
  }

  private TestServer(String system, Path directory, Ready ready, int port, List<String> settings) {
    this.system = system;
    this.directory = directory;
    this.ready = ready;
    this.port = port;
    this.settings = settings;
  }

  /**
   * Starts a server and waits until it is ready.
   *
   * @param system the name for {@code start}
   * @param directory contains the server's data and {@code log}
   * @param settings additional arguments for {@code start}
   */
  public static TestServer start(String system, Path directory, Ready ready, String... settings)
      throws Exception {
    TestServer server = new TestServer(system, directory, ready, freePort(), List.of(settings));
    Files.createDirectories(directory);
    server.begin();
    Runtime.getRuntime().addShutdownHook(new Thread(server::kill));
    server.awaitReady();
    return server;
  }

  /** Returns the first of three free ports, since a server uses the next two as well. */
  private static synchronized int freePort() throws IOException {
    for (int port = MIN_PORT; port < MAX_PORT; port += 4) {
      if (reserve(port) && isFree(port + 1) && isFree(port + 2) && isFree(port + 3)) {
        return port + 1;
      }
    }
    throw new IOException("no four adjacent ports are free from " + MIN_PORT + " to " + MAX_PORT);
  }

  private static boolean reserve(int port) throws IOException {
    try {
      RESERVATIONS.add(listen(port));
      return true;
    } catch (BindException taken) {
      return false;
    }
  }

  private static boolean isFree(int port) {
    try (ServerSocket free = listen(port)) {
      return free.isBound();
    } catch (IOException e) {
      return false;
    }
  }

  private static ServerSocket listen(int port) throws IOException {
    return new ServerSocket(port, 1, InetAddress.getLoopbackAddress());
  }

  /** Tests run in the directories of their modules, at any depth in the project. */
  private static Path script() {
    for (Path at = Path.of("").toAbsolutePath(); at != null; at = at.getParent()) {
      if (Files.isExecutable(at.resolve(SCRIPT))) {
        return at.resolve(SCRIPT);
      }
    }
    throw new IllegalStateException(
        SCRIPT + " is in no directory above " + new File("").getAbsolutePath());
  }

  public int port() {
    return port;
  }

  /** The id of the server's process, which changes with each start. */
  public long pid() {
    return process.pid();
  }

  /** Restarts the server after {@link #kill}, on the same port. */
  public void restart() throws Exception {
    begin();
    awaitReady();
  }

  private void begin() throws IOException {
    Path script = script();
    Path jars = script.resolveSibling("target").resolve(system);
    List<String> command =
        new ArrayList<>(
            List.of(script.toString(), system, jars.toString(), directory.toString(), "" + port));
    command.addAll(settings);
    process =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("log").toFile()))
            .start();
  }

  private void awaitReady() throws Exception {
    long beganNanos = System.nanoTime();
    while (true) {
      if (!process.isAlive()) {
        throw new IllegalStateException(
            system + " has ended: " + Files.readString(directory.resolve("log")));
      }
      try {
        ready.ask(port);
        return;
      } catch (InterruptedException e) {
        throw e;
      } catch (Exception e) {
        if (System.nanoTime() - beganNanos > TIMEOUT.toNanos()) {
          throw new IllegalStateException(system + " does not serve after " + TIMEOUT, e);
        }
        TimeUnit.MILLISECONDS.sleep(100);
      }
    }
  }

  /** Kills the server, as in a crash. */
  public void kill() {
    process.destroyForcibly().onExit().join();
  }

  /** Suspends the server until {@link #resume}; connections stay open. */
  public void pause() throws Exception {
    signal("STOP");
  }

  public void resume() throws Exception {
    signal("CONT");
  }

  private void signal(String name) throws IOException, InterruptedException {
    run("kill", "-" + name, "" + process.pid());
  }

  /** Limits the server to a tenth of the time, until {@link #atFullSpeed}. */
  public void slow() {
    slow = true;
    brake =
        new Thread(
            () -> {
              try {
                while (slow) {
                  pause();
                  TimeUnit.MILLISECONDS.sleep(SLOW_PERIOD_MILLIS * 9 / 10);
                  resume();
                  TimeUnit.MILLISECONDS.sleep(SLOW_PERIOD_MILLIS / 10);
                }
              } catch (Exception e) {
                throw new IllegalStateException(e);
              }
            },
            "brake");
    brake.start();
  }

  public void atFullSpeed() throws Exception {
    slow = false;
    brake.join();
  }

  /** Makes all file writes fail, as on a full disk, until {@link #makeRoom}. */
  public void fill() throws Exception {
    run("prlimit", "--pid", "" + process.pid(), "--fsize=0:");
  }

  public void makeRoom() throws Exception {
    run("prlimit", "--pid", "" + process.pid(), "--fsize=unlimited:");
  }

  private static void run(String... command) throws IOException, InterruptedException {
    Process run = new ProcessBuilder(command).inheritIO().start();
    if (run.waitFor() != 0) {
      throw new IOException(String.join(" ", command) + " has failed: " + run.exitValue());
    }
  }

  @Override
  public void close() {
    kill();
  }
}
