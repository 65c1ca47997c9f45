package io.quorate.replication.calls;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.PeerService;
import io.quorate.core.remote.Protocol;
import io.quorate.core.remote.Responder;
import io.quorate.core.transport.Handler;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.function.Function;

/**
 * Identifies a store among others of its kind on the same node, in the names of its services and in
 * its metrics. The default store has an empty name, and keeps the names of earlier releases.
 *
 * @param value empty, or a {@linkplain Text#requireName name} of at most 40 characters
 * @param generation that of the store's catalog entry. Each has its own services, so a node with
 *     the files of a dropped store cannot reach a later store of the same name
 */
public record StoreName(String value, long generation) {
  private static final int MAX_LENGTH = 40;

  /** Leaves room for a generation, since the name of a service has at most 64 characters. */
  private static final int MAX_SHORT_LENGTH = 32;

  public StoreName {
    check(value);
  }

  /** The name of a store in its first generation, or outside a catalog. */
  public StoreName(String value) {
    this(value, 1);
  }

  /** The name under which operators see a store: its own, or else that of its directory. */
  public static String forOperators(String name, String directory) {
    return name.isEmpty() ? directory.replaceFirst("/cells$", "") : name;
  }

  /** Rejects an invalid name. */
  public static void check(String name) {
    KeyValueConverter.required("name", name);
    if (!name.isEmpty()) {
      Text.requireName("name", name);
      if (name.length() > MAX_LENGTH) {
        throw new IllegalArgumentException(
            "name must be at most " + MAX_LENGTH + " characters, was " + Text.quote(name));
      }
    }
  }

  /** The name of one of the store's services, with a dot after the store's name. */
  public String service(String kind) {
    String prefix = generation == 1 ? kind : kind + generation;
    return value.isEmpty() ? prefix : prefix + "." + (generation == 1 ? value : shortened());
  }

  private String shortened() {
    String hash = HexFormat.of().toHexDigits(value.hashCode());
    return value.length() <= MAX_SHORT_LENGTH
        ? value
        : value.substring(0, MAX_SHORT_LENGTH - hash.length()) + hash;
  }

  /**
   * {@code labels} and the label {@code store}, which is empty for the default store: registries of
   * Prometheus want the same labels on all meters of a name.
   */
  public String[] labels(String... labels) {
    String[] all = Arrays.copyOf(labels, labels.length + 2);
    all[labels.length] = "store";
    all[labels.length + 1] = value;
    return all;
  }

  /**
   * Opens one of the store's services.
   *
   * @throws IllegalStateException if a store of this name is open on the node; the message says
   *     what to do
   */
  public PeerChannel open(Environment environment, String kind, EventLoop loop, Handler handler) {
    return open(
        environment.self(), kind, name -> PeerChannel.open(environment, name, loop, handler));
  }

  /** As the other method, for a service with a {@link Protocol}. */
  public <Q, A> PeerService<Q, A> open(
      Environment environment,
      String kind,
      EventLoop loop,
      Protocol<Q, A> protocol,
      Responder<Q, A> responder) {
    return open(
        environment.self(),
        kind,
        name -> PeerService.open(environment, name, loop, protocol, responder));
  }

  private <T> T open(NodeId self, String kind, Function<String, T> opener) {
    try {
      return opener.apply(service(kind));
    } catch (IllegalStateException e) {
      throw new IllegalStateException(
          "node "
              + self
              + " cannot open the service "
              + service(kind)
              + ": give each of several stores of one kind a name of its own, by withName in its"
              + " options, the same on every node",
          e);
    }
  }
}
