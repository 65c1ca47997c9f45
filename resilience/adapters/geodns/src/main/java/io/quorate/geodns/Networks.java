package io.quorate.geodns;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A table from networks to regions. The longest prefix that matches the client's address wins.
 *
 * <pre>{@code
 * Networks.builder()
 *     .network("198.51.100.0/24", "us", "eu")
 *     .network("2001:db8::/32", "ap")
 *     .build()
 * }</pre>
 *
 * <p>Scans all entries: suitable for hundreds of networks, not for a map of the internet.
 */
public final class Networks implements Nearest {
  private static final Logger log = LoggerFactory.getLogger(Networks.class);

  private record Entry(byte[] address, int prefixLength, List<String> regions) {
    /**
     * The number of leading bits that {@code other} shares with this network, at most its prefix.
     */
    int commonBits(byte[] other) {
      for (int bit = 0; bit < prefixLength; bit++) {
        int mask = 0x80 >>> bit % 8;
        if ((address[bit / 8] & mask) != (other[bit / 8] & mask)) {
          return bit;
        }
      }
      return prefixLength;
    }
  }

  private final List<Entry> entries;

  private Networks(List<Entry> entries) {
    this.entries = List.copyOf(entries);
  }

  /** Returns a builder for a table. */
  public static Builder builder() {
    return new Builder();
  }

  @Override
  public Ranking regionsFor(InetAddress client) {
    byte[] address = client.getAddress();
    Entry best = null;
    int decided = 0;
    for (Entry entry : entries) {
      if (entry.address.length != address.length) {
        continue;
      }
      int common = entry.commonBits(address);
      if (common < entry.prefixLength) {
        // The client is outside this network; the bit that shows this is part of the decision.
        decided = Math.max(decided, common + 1);
      } else if (best == null || entry.prefixLength > best.prefixLength) {
        best = entry;
        decided = Math.max(decided, common);
      }
    }
    return new Ranking(best == null ? List.of() : best.regions, decided);
  }

  /** The regions of all entries. */
  List<String> regions() {
    return entries.stream().flatMap(entry -> entry.regions.stream()).distinct().toList();
  }

  /** Builds a table. */
  public static final class Builder {
    private final List<Entry> entries = new ArrayList<>();

    private Builder() {}

    /**
     * Adds a network. If it is in the table already, the first entry applies, and a warning is
     * logged.
     *
     * @param network an address and the length of its prefix, such as {@code 198.51.100.0/24}
     * @param regions the regions for its clients, the nearest first
     * @throws IllegalArgumentException if {@code network} has another format
     */
    public Builder network(String network, String... regions) {
      Objects.requireNonNull(network, "network");
      int slash = network.indexOf('/');
      byte[] address = slash < 0 ? null : IpAddressParser.parse(network.substring(0, slash));
      int prefixLength = slash < 0 ? -1 : IpAddressParser.number(network.substring(slash + 1));
      if (address == null || prefixLength < 0 || prefixLength > 8 * address.length) {
        throw new IllegalArgumentException(
            "network must be an address/prefix such as 198.51.100.0/24, was " + network);
      }
      for (Entry entry : entries) {
        if (entry.prefixLength == prefixLength
            && entry.address.length == address.length
            && entry.commonBits(address) == prefixLength) {
          log.warn(
              "network is listed twice, using the first entry network={} regions={}",
              network,
              entry.regions);
          return this;
        }
      }
      entries.add(new Entry(address, prefixLength, List.of(regions)));
      return this;
    }

    /** Returns the table. */
    public Networks build() {
      return new Networks(entries);
    }
  }
}
