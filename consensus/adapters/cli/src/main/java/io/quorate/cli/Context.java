package io.quorate.cli;

/** The terminal and the connection of one command; the connection is made at its first use. */
final class Context implements AutoCloseable {
  private final Terminal terminal;
  private final Host host;
  private final ConnectionOptions connection;
  private Session session;

  Context(Terminal terminal, Host host, ConnectionOptions connection) {
    this.terminal = terminal;
    this.host = host;
    this.connection = connection;
  }

  Host host() {
    return host;
  }

  Terminal out() {
    return terminal;
  }

  Session session() {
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
