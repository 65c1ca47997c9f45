package io.quorate.examples.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.nio.charset.StandardCharsets;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.BiConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives the addresses that other members announce. Each member sends its address to those that
 * it can reach, so that they can reach it after it has returned with another address.
 */
final class AddressAnnouncementHandler implements Handler, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(AddressAnnouncementHandler.class);

  private final byte[] own;
  private final ConcurrentSkipListMap<NodeId, Address> said = new ConcurrentSkipListMap<>();
  private final ConcurrentSkipListMap<NodeId, Address> former = new ConcurrentSkipListMap<>();
  private final Set<NodeId> connected = new ConcurrentSkipListSet<>();
  private final BiConsumer<NodeId, Address> onNewAddress;
  private final Endpoint endpoint;

  AddressAnnouncementHandler(Environment environment, BiConsumer<NodeId, Address> onNewAddress) {
    this.onNewAddress = onNewAddress;
    own = environment.transport().advertised().toString().getBytes(StandardCharsets.UTF_8);
    endpoint = environment.transport().open("arrivals", environment.eventLoop("arrivals"), this);
  }

  /** The last announced address of each member. */
  SortedMap<NodeId, Address> addresses() {
    return new TreeMap<>(said);
  }

  /** The first announced address of each member that has announced another one since. */
  SortedMap<NodeId, Address> formerAddresses() {
    return new TreeMap<>(former);
  }

  /** Repeats the announcement, which is lost if it reaches a node that is still starting. */
  void repeatTo(Set<NodeId> members) {
    connected.stream().filter(members::contains).forEach(peer -> endpoint.send(peer, own));
  }

  @Override
  public void onConnected(NodeId peer) {
    connected.add(peer);
    endpoint.send(peer, own);
  }

  @Override
  public void onDisconnected(NodeId peer) {
    connected.remove(peer);
  }

  @Override
  public void onMessage(NodeId from, byte[] payload) {
    // A peer that has connected before this service was opened is known only from its messages.
    connected.add(from);
    try {
      Address address = Address.parse(new String(payload, StandardCharsets.UTF_8));
      Address before = said.put(from, address);
      if (!address.equals(before)) {
        if (before != null) {
          former.putIfAbsent(from, before);
        }
        onNewAddress.accept(from, address);
      }
    } catch (IllegalArgumentException e) {
      log.warn("address not readable peer={} problem={}", from, e.getMessage());
    }
  }

  @Override
  public void close() {
    endpoint.close();
  }
}
