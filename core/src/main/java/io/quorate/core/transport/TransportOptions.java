package io.quorate.core.transport;

import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Options for the connections between nodes.
 *
 * @param listen where it accepts them; port 0 asks for any free one
 * @param security how it keeps strangers out
 * @param limits how much it takes before it refuses
 * @param timeouts how long it waits
 * @param peers where to look for other nodes of the cluster, see {@link #withPeers}; without it they
 *     are named one by one
 * @param advertise the host at which others reach this node; found out if it is not given
 * @param wire carries the frames; empty for TCP
 */
public record TransportOptions(
    Address listen,
    Security security,
    TransportLimits limits,
    TransportTimeouts timeouts,
    Optional<List<Address>> peers,
    Optional<String> advertise,
    Optional<Wire> wire) {
  public TransportOptions {
    Objects.requireNonNull(listen, "listen");
    Objects.requireNonNull(security, "security");
    Objects.requireNonNull(limits, "limits");
    Objects.requireNonNull(timeouts, "timeouts");
    peers = peers.map(List::copyOf);
    Objects.requireNonNull(advertise, "advertise");
    Objects.requireNonNull(wire, "wire");
  }

  /** Any free port of the loopback address, in plain text and never beyond this machine. */
  public static TransportOptions defaults() {
    return new TransportOptions(
        new Address("127.0.0.1", 0),
        new Security.LoopbackOnly(),
        TransportLimits.defaults(),
        TransportTimeouts.defaults(), Optional.empty(), Optional.empty(), Optional.empty());
  }

  public TransportOptions withListen(Address listen) {
    return with(listen, security);
  }

  /**
   * Mutual TLS with every peer.
   *
   * @throws IllegalStateException after {@link #insecure}
   */
  public TransportOptions withTls(TlsOptions tls) {
    requireOneSecurity(security instanceof Security.Insecure);
    return with(listen, new Security.Tls(tls));
  }

  /**
   * Plain text with all peers: any process that reaches the port can claim to be any node.
   *
   * @throws IllegalStateException after {@link #withTls}
   */
  public TransportOptions insecure() {
    requireOneSecurity(security instanceof Security.Tls);
    return with(listen, new Security.Insecure());
  }

  private static void requireOneSecurity(boolean hasOther) {
    if (hasOther) {
      throw new IllegalStateException("insecure() and withTls exclude each other; remove one");
    }
  }

  public TransportOptions withLimits(TransportLimits limits) {
    return new TransportOptions(listen, security, limits, timeouts, peers, advertise, wire);
  }

  public TransportOptions withTimeouts(TransportTimeouts timeouts) {
    return new TransportOptions(listen, security, limits, timeouts, peers, advertise, wire);
  }

  /**
   * Finds the other nodes by itself, at {@code peers} and through those that are there: one that
   * answers is enough. A name may lead to several addresses, as that of a headless service does; this
   * node itself may be among them. Nodes that come later, or come back at another address, are found
   * as well, if this was called for them, too. A request to a node that is not found yet waits for
   * it, up to the request's time.
   *
   * @param peers none for a first node, which the others are told of
   */
  public TransportOptions withPeers(List<Address> peers) {
    return new TransportOptions(
        listen, security, limits, timeouts, Optional.of(peers), advertise, wire);
  }

  /**
   * Tells other nodes to reach this one at {@code host}: for machines with several networks.
   *
   * <p>By default, a node that listens on all addresses advertises the one from which it reaches
   * the others, and avoids virtual bridges such as {@code docker0}.
   */
  public TransportOptions withAdvertise(String host) {
    return new TransportOptions(listen, security, limits, timeouts, peers, Optional.of(host), wire);
  }

  /**
   * Connects to peers through {@code wire} instead of TCP. {@link Datagrams} still use UDP.
   *
   * @since 0.2.0
   */
  public TransportOptions withWire(Wire wire) {
    Objects.requireNonNull(wire, "wire");
    return new TransportOptions(
        listen, security, limits, timeouts, peers, advertise, Optional.of(wire));
  }

  private TransportOptions with(Address listen, Security security) {
    return new TransportOptions(listen, security, limits, timeouts, peers, advertise, wire);
  }
}
