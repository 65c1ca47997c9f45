package io.quorate.examples.systems;

import io.quorate.geodns.GeoDns;
import io.quorate.geodns.Networks;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Resolves a DNS name whose addresses depend on the client's location. Queries the server as a
 * resolver does, and caches the answer for its time to live.
 *
 * <p>Regions have their own addresses, as in production; on this single machine the addresses stand
 * for ports.
 */
final class DnsRegionSelector implements RegionSelector {
  private static final String NAME = "api.shop.example";
  private static final Duration TIME_TO_LIVE = Duration.ofSeconds(1);
  private static final int TIMEOUT_MILLIS = 2_000;
  private static final int PREFIX_BYTES = 3;

  private record Kept(String region, long untilNanos) {}

  private final List<RegionService> regions;
  private final NearestRegionSelector health;
  private final GeoDns dns;
  private final Map<String, Kept> kept = new HashMap<>();

  DnsRegionSelector(List<RegionService> regions) throws IOException {
    this.regions = regions;
    this.health = new NearestRegionSelector(regions);
    Networks.Builder networks = Networks.builder();
    Map<String, List<InetAddress>> addresses = new HashMap<>();
    for (int i = 0; i < regions.size(); i++) {
      String region = regions.get(i).name();
      networks.network(InetAddress.getByAddress(network(i)).getHostAddress() + "/24", region);
      addresses.put(region, List.of(InetAddress.getByAddress(address(i))));
    }
    dns =
        GeoDns.zone("shop.example")
            .nameServer("ns1.shop.example", "127.0.0.1")
            .name(NAME, health.router(), addresses, networks.build())
            .timeToLive(TIME_TO_LIVE)
            .open(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
  }

  /** The network of a region's users. */
  private static byte[] network(int region) {
    return new byte[] {10, 0, (byte) region, 0};
  }

  private static byte[] address(int region) {
    return new byte[] {(byte) 192, 0, 2, (byte) (region + 1)};
  }

  @Override
  public synchronized String regionFor(String home) throws IOException {
    Kept known = kept.get(home);
    if (known == null || System.nanoTime() - known.untilNanos >= 0) {
      known = ask(regions.stream().map(RegionService::name).toList().indexOf(home));
      kept.put(home, known);
    }
    return known.region;
  }

  private Kept ask(int home) throws IOException {
    byte[] question = question(network(home));
    byte[] answer = new byte[512];
    try (DatagramSocket socket = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket.send(new DatagramPacket(question, question.length, dns.address()));
      socket.receive(new DatagramPacket(answer, answer.length));
    }
    return read(ByteBuffer.wrap(answer));
  }

  /** A query for an IPv4 address, for a client in {@code network} (RFC 1035, RFC 7871). */
  private static byte[] question(byte[] network) {
    ByteBuffer out = ByteBuffer.allocate(128);
    out.putShort((short) 1).putShort((short) 0x100);
    out.putShort((short) 1).putShort((short) 0).putShort((short) 0).putShort((short) 1);
    for (String label : NAME.split("\\.")) {
      out.put((byte) label.length()).put(label.getBytes(StandardCharsets.US_ASCII));
    }
    out.put((byte) 0).putShort((short) 1).putShort((short) 1);
    out.put((byte) 0).putShort((short) 41).putShort((short) 512).putInt(0);
    out.putShort((short) (8 + PREFIX_BYTES)).putShort((short) 8);
    out.putShort((short) (4 + PREFIX_BYTES)).putShort((short) 1);
    out.put((byte) (8 * PREFIX_BYTES)).put((byte) 0).put(network, 0, PREFIX_BYTES);
    byte[] question = new byte[out.position()];
    out.flip().get(question);
    return question;
  }

  private Kept read(ByteBuffer answer) throws IOException {
    if (answer.getShort(6) < 1) {
      throw new IOException("no address for " + NAME);
    }
    answer.position(12);
    skipName(answer);
    answer.getInt();
    skipName(answer);
    answer.getInt();
    long timeToLiveNanos = Duration.ofSeconds(answer.getInt()).toNanos();
    byte[] address = new byte[answer.getShort()];
    answer.get(address);
    String region = regions.get(address[3] - 1).name();
    return new Kept(region, System.nanoTime() + timeToLiveNanos);
  }

  /** Skips labels up to the empty one, or up to a pointer. */
  private static void skipName(ByteBuffer in) {
    int length = in.get() & 0xFF;
    while (length != 0 && length < 0xC0) {
      in.position(in.position() + length);
      length = in.get() & 0xFF;
    }
    if (length != 0) {
      in.get();
    }
  }

  @Override
  public boolean isSettled() {
    return health.isSettled();
  }

  @Override
  public void close() {
    dns.close();
    health.close();
  }
}
