package io.quorate.core.transport.tcp;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.AttributeKey;
import io.quorate.core.transport.TransportLimits;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntSupplier;

/**
 * Closes connections at once that are over a limit, before they cost more than a descriptor. Sits
 * on the listening channel; its counts are guarded by itself, since connections end on other loops.
 */
final class Admission extends ChannelInboundHandlerAdapter {
  private static final AttributeKey<Runnable> PROVEN =
      AttributeKey.valueOf(Admission.class, "proven");

  private final TransportLimits limits;
  private final TransportMetrics metrics;
  private final TransportWarningLog warnings;
  private final IntSupplier reserved;
  private final Map<String, Integer> unproven = new HashMap<>();
  private int open;

  /** {@code reserved} returns the number of peers that may connect beyond the limit. */
  Admission(
      TransportLimits limits, TransportMetrics metrics, TransportWarningLog warnings, IntSupplier reserved) {
    this.reserved = reserved;
    this.limits = limits;
    this.metrics = metrics;
    this.warnings = warnings;
  }

  /** The peer on {@code channel} has proven who it is. */
  static void proven(Channel channel) {
    Runnable release = channel.attr(PROVEN).getAndSet(null);
    if (release != null) {
      release.run();
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (admits((Channel) message)) {
      context.fireChannelRead(message);
    }
  }

  /** Counts {@code channel}, which is not registered yet; or closes it, and returns false. */
  boolean admits(Channel channel) {
    InetSocketAddress remote = (InetSocketAddress) channel.remoteAddress();
    // A connection that is gone already has no address.
    String host = remote == null ? "" : SocketAddressConverter.addressOf(remote).host();
    String limit = remote == null ? "gone" : admit(host);
    if (!limit.isEmpty()) {
      metrics.refusedConnections.increment();
      if (remote != null) {
        warnings.connectionRefused(host, limit);
      }
      channel.unsafe().closeForcibly();
      return false;
    }
    channel.attr(PROVEN).set(() -> proven(host));
    channel
        .closeFuture()
        .addListener(
            closed -> {
              proven(channel);
              left();
            });
    return true;
  }

  /** Counts the connection in; or returns the name of the limit that speaks against it. */
  private synchronized String admit(String host) {
    // Only the handshake shows whether a connection is reserved, so there is room for some more.
    if (open >= limits.maxConnections() + reserved.getAsInt() + limits.maxHandshakesPerAddress()) {
      return "maxConnections";
    }
    int fromHost = unproven.getOrDefault(host, 0);
    if (fromHost >= limits.maxHandshakesPerAddress()) {
      return "maxHandshakesPerAddress";
    }
    unproven.put(host, fromHost + 1);
    open++;
    return "";
  }

  private synchronized void proven(String host) {
    unproven.computeIfPresent(host, (address, n) -> n == 1 ? null : n - 1);
  }

  private synchronized void left() {
    open--;
  }
}
