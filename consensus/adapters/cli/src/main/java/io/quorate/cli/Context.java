package io.quorate.cli;

import java.util.function.Supplier;

/** The terminal and the connection of one command; the connection is made at its first use. */
final class Context implements AutoCloseable {
  private final Terminal terminal;
  private final Supplier<Session> connect;
  private Session session;

  Context(Terminal terminal, Supplier<Session> connect) {
    this.terminal = terminal;
    this.connect = connect;
  }

  Terminal out() {
    return terminal;
  }

  Session session() {
    if (session == null) {
      session = connect.get();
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
