package io.quorate.cli;

/** The terminal and the connection of one command; the connection is made at its first use. */
final class CommandContext implements AutoCloseable {
  private final CommandOutput terminal;
  private final CommandHost host;
  private final ConnectionOptions connection;
  private ClusterSession session;

  CommandContext(CommandOutput terminal, CommandHost host, ConnectionOptions connection) {
    this.terminal = terminal;
    this.host = host;
    this.connection = connection;
  }

  CommandHost host() {
    return host;
  }

  CommandOutput out() {
    return terminal;
  }

  ClusterSession session() {
    if (session == null) {
      session = host.cluster().apply(connection);
    }
    return session;
  }

  @Override
  public void close() {
    if (session != null) {
      session.close();
    }
  }
}
