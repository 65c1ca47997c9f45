package io.quorate.geodns;

import java.net.InetAddress;
import java.util.List;

/**
 * Ranks the regions for a client: {@link Networks}, or the application's own database.
 *
 * <p>Called for every question, on the thread that answers all of them, so it must be fast. If it
 * fails or returns no region, the router's order applies.
 */
@FunctionalInterface
public interface Nearest {
  /**
   * The regions for one client.
   *
   * @param regions the nearest first; others follow in the router's order
   * @param prefixLength the number of leading bits of the client's address that decided the
   *     ranking. It is valid for all clients that share them, and resolvers may cache it for these
   *     clients
   */
  record Ranking(List<String> regions, int prefixLength) {
    public Ranking {
      regions = List.copyOf(regions);
      if (prefixLength < 0 || prefixLength > 128) {
        throw new IllegalArgumentException("prefixLength must be 0 to 128, was " + prefixLength);
      }
    }
  }

  /**
   * Returns the regions for {@code client}.
   *
   * @param client the client's network, with all other bits 0, if the resolver sends it; otherwise
   *     the resolver's address. If a private network gets no region, this method is called again
   *     with the resolver's address
   */
  Ranking regionsFor(InetAddress client);
}
