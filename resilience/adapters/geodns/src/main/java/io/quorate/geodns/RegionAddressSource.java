package io.quorate.geodns;

import io.quorate.resilience.balance.RegionRouter;
import io.quorate.resilience.balance.RegionRouter.RegionStats;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Resolves a name for each client to the nearest healthy region, according to a router. */
final class RegionAddressSource implements HostAddressSource {
  private static final Logger log = LoggerFactory.getLogger(RegionAddressSource.class);

  /** An answer without a ranking is good for the one client that has none. */
  private static final Nearest.Ranking NO_RANKING = new Nearest.Ranking(List.of(), 128);

  /** The networks that move together when a region returns: the networks that resolvers report. */
  private static final int IPV4_PREFIX = 24;

  private static final int IPV6_PREFIX = 56;

  private final RegionRouter<?> router;
  private final Map<String, List<InetAddress>> addresses;
  private final Nearest nearest;
  private final AtomicLong failures = new AtomicLong();
  private final AtomicBoolean warned = new AtomicBoolean();

  /** The regions of {@code router} and the keys of {@code addresses} must be the same. */
  RegionAddressSource(
      RegionRouter<?> router, Map<String, List<InetAddress>> addresses, Nearest nearest) {
    List<String> regions = router.stats().stream().map(RegionStats::region).sorted().toList();
    if (!regions.equals(addresses.keySet().stream().sorted().toList())) {
      throw new IllegalArgumentException(
          "addresses must be those of the regions " + regions + ", were of " + addresses.keySet());
    }
    this.router = router;
    this.addresses = Map.copyOf(addresses);
    this.nearest = nearest;
    if (nearest instanceof Networks table) {
      warnOfUnknown(table.regions());
    }
    warnOfPartialIpv6();
  }

  /** A resolver may cache a negative answer for all its clients (RFC 7871, 7.4). */
  private void warnOfPartialIpv6() {
    List<String> served =
        addresses.keySet().stream()
            .filter(region -> !addresses.get(region).isEmpty())
            .sorted()
            .toList();
    List<String> lacking =
        served.stream()
            .filter(
                region -> addresses.get(region).stream().noneMatch(Inet6Address.class::isInstance))
            .toList();
    if (!lacking.isEmpty() && lacking.size() < served.size()) {
      log.warn(
          "some regions have no IPv6 address, so resolvers may cache an empty AAAA answer for"
              + " all clients; give all regions an IPv6 address, or none regions={}",
          lacking);
    }
  }

  @Override
  public Found addressesFor(DnsClientLocation client) {
    Nearest.Ranking ranking = ranking(client);
    if (!warned.get()) {
      warnOfUnknown(ranking.regions());
    }
    Map<String, RegionStats> known = new LinkedHashMap<>();
    // Clients near a region without addresses get the next one.
    router.stats().stream()
        .filter(stats -> !addresses.getOrDefault(stats.region(), List.of()).isEmpty())
        .forEach(stats -> known.put(stats.region(), stats));
    List<RegionStats> order = new ArrayList<>();
    for (String region : ranking.regions()) {
      RegionStats stats = known.remove(region);
      if (stats != null) {
        order.add(stats);
      }
    }
    order.addAll(known.values());
    int prefixLength = ranking.prefixLength();
    if (order.isEmpty()) {
      return new Found(List.of(), prefixLength);
    }
    if (dependsOnTurn(order)) {
      prefixLength = Math.max(prefixLength, turnPrefix(client.address().getAddress()));
    }
    return new Found(addresses.get(choose(order, turn(client.address()))), prefixLength);
  }

  private void warnOfUnknown(Collection<String> regions) {
    for (String region : regions) {
      if (!addresses.containsKey(region) && warned.compareAndSet(false, true)) {
        log.warn(
            "a ranking names a region that the router does not have, skipping it region={}"
                + " known={}",
            region,
            new TreeSet<>(addresses.keySet()));
      }
    }
  }

  /** A private network without a ranking is located by its resolver (RFC 7871, 11.3). */
  private Nearest.Ranking ranking(DnsClientLocation client) {
    Nearest.Ranking own = ranking(client.address());
    if (!own.regions().isEmpty()
        || client.address().equals(client.resolver())
        || !client.isPrivate()) {
      return own;
    }
    return new Nearest.Ranking(
        ranking(client.resolver()).regions(), Math.max(own.prefixLength(), client.privateBits()));
  }

  private Nearest.Ranking ranking(InetAddress client) {
    try {
      Nearest.Ranking ranking = nearest.regionsFor(client);
      return ranking == null ? NO_RANKING : ranking;
    } catch (RuntimeException | Error e) {
      // Failed users' code: an answer from a distant region is better than none.
      long count = failures.incrementAndGet();
      if (Long.bitCount(count) == 1) {
        log.warn("nearest regions unknown, using the router's order failures={}", count, e);
      }
      return NO_RANKING;
    }
  }

  /** The first region with capacity for this client; if there is none, the one with most left. */
  private static String choose(List<RegionStats> order, double turn) {
    for (RegionStats stats : order) {
      if (turn < stats.capacity()) {
        return stats.region();
      }
    }
    return order.stream()
        .max(
            Comparator.comparingDouble(RegionStats::capacity)
                .thenComparingDouble(RegionStats::availability)
                .thenComparingInt(stats -> -order.indexOf(stats)))
        .orElseThrow()
        .region();
  }

  /**
   * Returns whether clients with the same ranking may get different regions, for lack of capacity.
   */
  private static boolean dependsOnTurn(List<RegionStats> order) {
    for (RegionStats stats : order) {
      if (stats.capacity() > 0) {
        return stats.capacity() < 1;
      }
    }
    return false;
  }

  private static int turnPrefix(byte[] address) {
    return address.length == 4 ? IPV4_PREFIX : IPV6_PREFIX;
  }

  /** The number of the client's network, 0 to 1: a region that returns gets the same ones first. */
  private static double turn(InetAddress client) {
    byte[] address = client.getAddress();
    int mixed = Arrays.hashCode(Arrays.copyOf(address, turnPrefix(address) / 8)) * 0x9E3779B9;
    return (mixed >>> 8) * 0x1p-24;
  }
}
