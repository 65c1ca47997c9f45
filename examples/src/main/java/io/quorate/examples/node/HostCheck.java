package io.quorate.examples.node;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.NetUtil;
import io.netty.util.ReferenceCountUtil;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/**
 * Rejects requests without exactly one Host header. On the loopback address it also rejects foreign
 * host names: otherwise a web page whose DNS name was changed to 127.0.0.1 could read and write all
 * keys through a developer's browser.
 */
final class HostCheck extends ChannelInboundHandlerAdapter {
  private final Set<String> names;
  private boolean refused;

  /**
   * @param names additional names by which clients on this machine may address the node
   */
  HostCheck(Set<String> names) {
    this.names = names;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object part) {
    if (!refused && part instanceof HttpRequest request) {
      Optional<HttpReply> refusal = check(request, isLoopback(context));
      refused = refusal.isPresent();
      refusal.ifPresent(reply -> ClosingResponse.send(context, reply));
    }
    if (refused) {
      ReferenceCountUtil.release(part);
    } else {
      context.fireChannelRead(part);
    }
  }

  private static boolean isLoopback(ChannelHandlerContext context) {
    return context.channel().localAddress() instanceof InetSocketAddress local
        && local.getAddress().isLoopbackAddress();
  }

  private Optional<HttpReply> check(HttpRequest request, boolean loopback) {
    List<String> hosts = request.headers().getAll(HttpHeaderNames.HOST);
    if (hosts.size() > 1) {
      return Optional.of(HttpReply.text(400, "only one Host header is allowed, found " + hosts));
    }
    if (hosts.isEmpty()) {
      boolean required = request.protocolVersion().equals(HttpVersion.HTTP_1_1);
      return required
          ? Optional.of(HttpReply.text(400, "the Host header is missing"))
          : Optional.empty();
    }
    String name = nameIn(hosts.get(0));
    return loopback && !isOwn(name)
        ? Optional.of(
            HttpReply.text(
                403, "unknown host name " + name + "; if it is this node's, start it with --names"))
        : Optional.empty();
  }

  private static String nameIn(String host) {
    String name = host.strip().toLowerCase(Locale.ROOT);
    int port = name.lastIndexOf(':');
    return port > name.lastIndexOf(']') ? name.substring(0, port) : name;
  }

  /** Names without a dot come from this machine or its network, never from public DNS. */
  private boolean isOwn(String name) {
    String address = name.replace("[", "").replace("]", "");
    return name.indexOf('.') < 0
        || name.endsWith(".localhost")
        || NetUtil.isValidIpV4Address(address)
        || NetUtil.isValidIpV6Address(address)
        || names.contains(name);
  }
}
