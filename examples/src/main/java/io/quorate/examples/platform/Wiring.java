package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Transport;
import io.quorate.examples.distance.DelayProxy;
import io.quorate.examples.distance.DelayLine;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;

/**
 * The connections between nodes. Those between regions lead through a proxy that delays them. A cut
 * closes the connections between its two sides and lets no new ones be made until it heals. Safe
 * for use by many threads.
 */
final class Wiring implements AutoCloseable {
  private static final int MAINLAND = 0;

  private final DelayProxy proxy = new DelayProxy();
  private final Map<NodeId, Environment> up = new TreeMap<>();

  /** The way to each node from each other region. */
  private final Map<NodeId, Map<String, DelayProxy.Entrance>> entrances = new TreeMap<>();

  /** The island that a node is on; who is not named is on the mainland. */
  private final Map<NodeId, Integer> islands = new TreeMap<>();
  private int lastIsland = MAINLAND;

  /**
   * Introduces a node that has started to all that it can reach. Returns its environment with a
   * transport that ignores the addresses in the cluster's list, which would bypass the proxy.
   */
  synchronized Environment add(Environment environment) {
    up.put(environment.self(), environment);
    wire();
    Transport wired = replacing(Transport.class, environment.transport(), "suggestPeer", null);
    wired = replacing(Transport.class, wired, "removePeer", null);
    return replacing(Environment.class, environment, "transport", wired);
  }

  private static <T> T replacing(Class<T> type, T target, String name, Object result) {
    InvocationHandler handler =
        (proxy, method, arguments) -> {
          try {
            return method.getName().equals(name) ? result : method.invoke(target, arguments);
          } catch (InvocationTargetException e) {
            throw e.getCause();
          }
        };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  /** Closes all connections of a node that is being killed. */
  synchronized void remove(NodeId node) {
    Environment killed = up.remove(node);
    for (Environment other : up.values()) {
      killed.transport().removePeer(other.self());
      other.transport().removePeer(node);
    }
    entrances.getOrDefault(node, Map.of()).values().forEach(DelayProxy.Entrance::close);
    entrances.remove(node);
  }

  /** Lets {@code nodes} reach each other and nobody else, nor be reached. */
  synchronized void cut(Collection<NodeId> nodes) {
    int island = ++lastIsland;
    nodes.forEach(node -> islands.put(node, island));
    wire();
  }

  /** Takes {@code nodes} back to all others. */
  synchronized void heal(Collection<NodeId> nodes) {
    islands.keySet().removeAll(nodes);
    wire();
  }

  synchronized boolean isCut(NodeId node) {
    return islands.containsKey(node);
  }

  private void wire() {
    for (Environment one : up.values()) {
      for (Environment other : up.values()) {
        if (one == other) {
          continue;
        }
        if (island(one).equals(island(other))) {
          one.transport().setPeer(other.self(), addressOf(other, one.zone().orElseThrow()));
        } else {
          one.transport().removePeer(other.self());
        }
      }
    }
  }

  private Address addressOf(Environment node, String fromRegion) {
    Address direct = node.transport().address();
    Duration roundTrip = Platform.roundTrip(fromRegion, node.zone().orElseThrow());
    if (roundTrip.isZero()) {
      return direct;
    }
    return entrances
        .computeIfAbsent(node.self(), id -> new TreeMap<>())
        .computeIfAbsent(
            fromRegion, region -> proxy.open(direct.port(), DelayLine.of(roundTrip), DelayLine.of(roundTrip)))
        .address();
  }

  private Integer island(Environment environment) {
    return islands.getOrDefault(environment.self(), MAINLAND);
  }

  @Override
  public void close() {
    proxy.close();
  }
}
