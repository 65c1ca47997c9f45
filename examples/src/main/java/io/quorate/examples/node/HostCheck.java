package io.quorate.examples.node;

import com.sun.net.httpserver.HttpExchange;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * Rejects requests without exactly one Host header. On the loopback address it also rejects foreign
 * host names: otherwise a web page whose DNS name was changed to 127.0.0.1 could read and write all
 * keys through a developer's browser.
 *
 * @param names additional names by which clients on this machine may address the node
 */
record HostCheck(Set<String> names) {
  /** Throws {@link BadRequestException} unless the request is for this node. */
  void check(HttpExchange exchange) {
    List<String> hosts = exchange.getRequestHeaders().getOrDefault("Host", List.of());
    if (hosts.isEmpty() && exchange.getProtocol().equals("HTTP/1.0")) {
      return;
    }
    if (hosts.size() != 1) {
      throw new BadRequestException(400, "one Host header is required, found " + hosts);
    }
    String name = nameIn(hosts.getFirst());
    if (exchange.getLocalAddress().getAddress().isLoopbackAddress() && !isOwn(name)) {
      throw new BadRequestException(
          403, "unknown host name " + name + "; if it is this node's, start it with --names");
    }
  }

  private static String nameIn(String host) {
    String name = host.strip().toLowerCase(Locale.ROOT);
    int port = name.lastIndexOf(':');
    return port > name.lastIndexOf(']') ? name.substring(0, port) : name;
  }

  /** Addresses and names without a dot never come from public DNS. */
  private boolean isOwn(String name) {
    return name.matches("[^.]*|[0-9.]+|\\[.*]|.*\\.localhost") || names.contains(name);
  }
}
