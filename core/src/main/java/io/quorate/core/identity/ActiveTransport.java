package io.quorate.core.identity;

import io.quorate.core.Environment;
import io.quorate.core.transport.Transport;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The transport on which a node serves operators. It changes if an application wraps a running
 * environment to replace its transport. Thread-safe.
 */
public final class ActiveTransport {
  private final List<Consumer<Transport>> users = new ArrayList<>();
  private volatile Transport transport;

  private ActiveTransport(Transport transport) {
    this.transport = transport;
  }

  public static ActiveTransport of(Environment environment) {
    return environment.shared(
        ActiveTransport.class, () -> new ActiveTransport(environment.transport()));
  }

  public Transport current() {
    return transport;
  }

  /** Passes the current transport, and each later one, to {@code user}. */
  public synchronized void follow(Consumer<Transport> user) {
    user.accept(transport);
    users.add(user);
  }

  synchronized void replace(Transport next) {
    transport = next;
    users.forEach(user -> user.accept(next));
  }
}
