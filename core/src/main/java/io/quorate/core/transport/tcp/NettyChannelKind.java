package io.quorate.core.transport.tcp;

import io.netty.channel.MultithreadEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.epoll.EpollEventLoopGroup;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.nio.NioEventLoopGroup;
import io.netty.channel.socket.DatagramChannel;
import io.netty.channel.socket.ServerSocketChannel;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.Version;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ThreadFactory;
import java.util.function.BiFunction;

/**
 * The I/O mechanism of this machine. Uses only the API that Netty 4.1 and 4.2 share, since
 * applications bring either.
 *
 * @param name for logs
 * @param loops creates a group with the given number of event loops
 */
public record NettyChannelKind(
    String name,
    BiFunction<Integer, ThreadFactory, MultithreadEventLoopGroup> loops,
    Class<? extends SocketChannel> socket,
    Class<? extends ServerSocketChannel> serverSocket,
    Class<? extends DatagramChannel> datagram) {
  private static final String CLASSES = "netty-transport-classes-epoll";
  private static final String LIBRARY = "netty-transport-native-epoll";
  private static final List<String> PROCESSORS = List.of("x86_64", "aarch_64", "riscv64");

  /** Epoll where it can be used, else NIO. Determined once, with a log line if necessary. */
  private static final NettyChannelKind BEST = hasEpoll() ? Native.epoll() : nio();

  static NettyChannelKind best() {
    return BEST;
  }

  private static boolean hasEpoll() {
    try {
      if (!hasLibrary(Epoll.class.getClassLoader())) {
        return false;
      }
      Map<String, String> versions = new TreeMap<>();
      Version.identify(Epoll.class.getClassLoader())
          .forEach((artifact, version) -> versions.put(artifact, version.artifactVersion()));
      if (isMixed(versions)) {
        NettyLoops.log.warn(
            "native epoll is off: its library and its classes have different versions"
                + " library={} classes={}",
            versions.get(LIBRARY),
            versions.get(CLASSES));
        return false;
      }
      return Epoll.isAvailable();
    } catch (NoClassDefFoundError e) {
      // The optional module is missing: NIO does the same, a little slower.
      NettyLoops.log.debug("epoll not available cause={}", e.toString());
      return false;
    }
  }

  /**
   * Returns whether there is a native library for any processor. Netty's own check takes a tenth of
   * the start-up time of a process.
   */
  private static boolean hasLibrary(ClassLoader loader) {
    return PROCESSORS.stream()
        .map(processor -> "META-INF/native/libnetty_transport_native_epoll_" + processor + ".so")
        .anyMatch(name -> loader.getResource(name) != null);
  }

  /**
   * Returns whether the native library and the classes that call it have different versions. Such a
   * pair may load and then fail at each connection.
   *
   * @param versions versions of the Netty artifacts that are present
   */
  static boolean isMixed(Map<String, String> versions) {
    return versions.containsKey(LIBRARY)
        && versions.containsKey(CLASSES)
        && !versions.get(LIBRARY).equals(versions.get(CLASSES));
  }

  @SuppressWarnings("deprecation")
  static NettyChannelKind nio() {
    return new NettyChannelKind(
        "nio",
        NioEventLoopGroup::new,
        NioSocketChannel.class,
        NioServerSocketChannel.class,
        NioDatagramChannel.class);
  }

  /** In a class of its own, which is loaded only where epoll is. */
  private static final class Native {
    @SuppressWarnings("deprecation")
    static NettyChannelKind epoll() {
      return new NettyChannelKind(
          "epoll",
          EpollEventLoopGroup::new,
          EpollSocketChannel.class,
          EpollServerSocketChannel.class,
          EpollDatagramChannel.class);
    }
  }
}
