package io.quorate.examples.systems;

import io.quorate.servers.TestServer;
import java.nio.file.Path;
import java.util.Locale;

/**
 * A server in its own process, which is killed by its process id, at the latest when this program
 * ends.
 */
final class ExternalServerProcess implements BackingSystems.Part, AutoCloseable {
  private final String system;
  private final TestServer process;

  /** Starts {@code system} with its data below {@code directory}, and waits until it is ready. */
  ExternalServerProcess(String system, Path directory, TestServer.Ready ready) throws Exception {
    String name = system.toLowerCase(Locale.ROOT);
    this.system = system;
    this.process = TestServer.start(name, directory.resolve(name), ready);
  }

  int port() {
    return process.port();
  }

  @Override
  public String name() {
    return system + " (process " + process.pid() + ")";
  }

  @Override
  public void kill() {
    process.kill();
  }

  @Override
  public void restart() throws Exception {
    process.restart();
  }

  @Override
  public void close() {
    kill();
  }
}
