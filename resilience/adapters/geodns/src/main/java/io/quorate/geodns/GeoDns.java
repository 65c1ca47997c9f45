package io.quorate.geodns;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.nio.NioEventLoopGroup;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.dns.DatagramDnsResponseEncoder;
import io.netty.handler.codec.dns.TcpDnsQueryDecoder;
import io.netty.handler.codec.dns.TcpDnsResponseEncoder;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.quorate.resilience.balance.RegionRouter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The authoritative DNS server of one zone, over UDP and TCP. It resolves a name for each client to
 * the nearest region that a {@link RegionRouter} considers healthy. The client's location comes
 * from its resolver (EDNS client subnet), or else from the resolver's own address.
 *
 * <pre>{@code
 * GeoDns dns =
 *     GeoDns.zone("geo.example.com")
 *         .nameServer("ns1.geo.example.com", "192.0.2.53")
 *         .name("api.geo.example.com", router, addresses, networks)
 *         .open(new InetSocketAddress("192.0.2.53", 53));
 * }</pre>
 *
 * <p>A region that the router has left no longer appears in answers; resolvers drop it within
 * {@link Builder#timeToLive}. If no region is healthy, the answer is the one with the most capacity
 * left.
 *
 * <p>A client in an unlisted private subnet is located by its resolver's address. The addresses of
 * a region are returned in varying order. A returning region gets its clients back one network at a
 * time: a /24, or a /56 with IPv6. If only some regions have an IPv6 address, the server logs a
 * warning at the start (RFC 7871, section 7.4). The records of the name servers live for an hour.
 * The server runs on Netty 4.1 and 4.2.
 */
public final class GeoDns implements AutoCloseable {
  private static final int ATTEMPTS = 10;
  private static final int MAX_QUERY_BYTES = 65_535;

  private final EventLoopGroup group;
  private final InetSocketAddress address;

  private GeoDns(EventLoopGroup group, InetSocketAddress address) {
    this.group = group;
    this.address = address;
  }

  /** Returns a builder for the server of a zone, such as {@code geo.example.com}. */
  public static Builder zone(String name) {
    return new Builder(name);
  }

  /** The address at which the server answers, over UDP and TCP. */
  public InetSocketAddress address() {
    return address;
  }

  /** Stops answering, and returns when its thread has ended. The router stays open. */
  @Override
  public void close() {
    group.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly();
  }

  /** Configures a server. */
  public static final class Builder {
    private static final long MAX_TIME_TO_LIVE_SECONDS = 86_400;

    private final String zone;
    private final List<String> nameServers = new ArrayList<>();
    private final Map<String, HostAddressSource> hosts = new LinkedHashMap<>();
    private Duration timeToLive = Duration.ofSeconds(10);

    private Builder(String zone) {
      this.zone = checked(zone);
    }

    /**
     * Adds a name server of this zone; the first also appears in the SOA record. At least one is
     * needed.
     *
     * @param addresses the addresses of a server whose name is in this zone, which needs them; none
     *     for others
     */
    public Builder nameServer(String name, String... addresses) {
      String server = checked(name);
      if (!nameServers.contains(server)) {
        nameServers.add(server);
      }
      if (addresses.length > 0) {
        add(
            server,
            new HostAddressSource.Fixed(
                List.of(addresses).stream().map(IpAddressParser::of).distinct().toList()));
      }
      return this;
    }

    /**
     * Adds a name of this zone, which resolves to the regions of a router.
     *
     * @param router knows which regions are healthy; give it a probe, or its balancers health
     *     checks, if no calls pass through the router
     * @param addresses IPv4 and IPv6 addresses by region
     * @param nearest ranks the regions for a client
     * @throws IllegalArgumentException if the regions of {@code addresses} are not the router's
     */
    public Builder name(
        String name,
        RegionRouter<?> router,
        Map<String, ? extends Collection<InetAddress>> addresses,
        Nearest nearest) {
      Map<String, List<InetAddress>> copied = new LinkedHashMap<>();
      addresses.forEach((region, each) -> copied.put(region, each.stream().distinct().toList()));
      add(checked(name), new RegionAddressSource(router, copied, Objects.requireNonNull(nearest)));
      return this;
    }

    /** Sets how long answers may be cached, in whole seconds up to a day; 10 s by default. */
    public Builder timeToLive(Duration timeToLive) {
      if (timeToLive.toSeconds() < 0 || timeToLive.toSeconds() > MAX_TIME_TO_LIVE_SECONDS) {
        throw new IllegalArgumentException("timeToLive must be 0 s to a day, was " + timeToLive);
      }
      this.timeToLive = timeToLive;
      return this;
    }

    private void add(String name, HostAddressSource host) {
      if (!DnsZone.isWithin(name, zone)) {
        throw new IllegalArgumentException("name must be in the zone " + zone + ", was " + name);
      }
      if (hosts.putIfAbsent(name, host) != null) {
        throw new IllegalArgumentException("names must differ, was twice " + name);
      }
    }

    private static String checked(String name) {
      String dotted = (name.endsWith(".") ? name : name + ".").toLowerCase(Locale.ROOT);
      if (!dotted.matches("([a-z0-9_-]{1,63}\\.)+") || dotted.length() > 254) {
        throw new IllegalArgumentException("name must be a host name, was " + name);
      }
      return dotted;
    }

    /**
     * Starts to answer at {@code address}; port 0 selects a free port.
     *
     * <p>The wildcard address means the addresses that this machine has now, and those of the name
     * servers if they are its own.
     *
     * @throws IllegalStateException if the zone has no name server, or one in the zone has no
     *     address
     * @throws UncheckedIOException if the address cannot be bound
     */
    public GeoDns open(InetSocketAddress address) {
      DnsResponder responder = responder();
      EventLoopGroup group = group();
      for (int attempt = 1; ; attempt++) {
        try {
          return new GeoDns(group, bind(group, responder, address, serverAddresses()));
        } catch (IOException e) {
          // A port that is free for one protocol may be in use for the other.
          if (address.getPort() != 0 || attempt == ATTEMPTS) {
            group.shutdownGracefully(0, 1, TimeUnit.SECONDS);
            throw new UncheckedIOException("cannot answer at " + address, e);
          }
        }
      }
    }

    DnsResponder responder() {
      if (nameServers.isEmpty()) {
        throw new IllegalStateException("the zone " + zone + " needs a name server");
      }
      for (String server : nameServers) {
        if (DnsZone.isWithin(server, zone) && !hosts.containsKey(server)) {
          throw new IllegalStateException(
              "name server "
                  + server
                  + " is in the zone "
                  + zone
                  + " and needs an address: nameServer(\""
                  + server
                  + "\", \"192.0.2.53\")");
        }
      }
      return new DnsResponder(new DnsZone(zone, nameServers, hosts, (int) timeToLive.toSeconds()));
    }

    private List<InetAddress> serverAddresses() {
      return hosts.values().stream()
          .filter(HostAddressSource.Fixed.class::isInstance)
          .flatMap(host -> ((HostAddressSource.Fixed) host).addresses().stream())
          .toList();
    }

    @SuppressWarnings("deprecation") // its successor is not in Netty 4.1
    private static EventLoopGroup group() {
      return new NioEventLoopGroup(1, new DefaultThreadFactory("quorate-geodns", true));
    }

    private static InetSocketAddress bind(
        EventLoopGroup group,
        DnsResponder responder,
        InetSocketAddress address,
        List<InetAddress> serverAddresses)
        throws IOException {
      AtomicInteger clients = new AtomicInteger();
      Channel tcp =
          bound(
              new ServerBootstrap()
                  .group(group)
                  .channel(NioServerSocketChannel.class)
                  .childHandler(
                      new ChannelInitializer<Channel>() {
                        @Override
                        protected void initChannel(Channel channel) {
                          channel
                              .pipeline()
                              .addLast(
                                  new TcpDnsQueryDecoder(new DnsRecordCodec(), MAX_QUERY_BYTES),
                                  new TcpDnsResponseEncoder(new DnsRecordCodec()),
                                  new TcpQueryHandler(responder, clients));
                        }
                      })
                  .bind(address));
      InetSocketAddress both = (InetSocketAddress) tcp.localAddress();
      Bootstrap udp =
          new Bootstrap()
              .group(group)
              .channel(NioDatagramChannel.class)
              .handler(
                  new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                      channel
                          .pipeline()
                          .addLast(
                              new UdpQueryDecoder(),
                              new DatagramDnsResponseEncoder(new DnsRecordCodec()),
                              new UdpQueryHandler(responder));
                    }
                  });
      List<Channel> open = new ArrayList<>(List.of(tcp));
      try {
        // A socket for all addresses may reply from another one than was asked (RFC 2181, 4.1).
        for (InetAddress host : IpAddressParser.behind(both.getAddress(), serverAddresses)) {
          open.add(bound(udp.bind(new InetSocketAddress(host, both.getPort()))));
        }
      } catch (IOException e) {
        open.forEach(channel -> channel.close().awaitUninterruptibly());
        throw e;
      }
      return both;
    }

    private static Channel bound(ChannelFuture bind) throws IOException {
      bind.awaitUninterruptibly();
      if (!bind.isSuccess()) {
        throw bind.cause() instanceof IOException e ? e : new IOException(bind.cause());
      }
      return bind.channel();
    }
  }
}
