package io.quorate.core.transport;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ByteChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;

/** A wire on the JDK's blocking sockets. */
class LoopbackWire implements Wire {
  @Override
  public Server listen(Address address) throws IOException {
    ServerSocketChannel channel = ServerSocketChannel.open();
    try {
      channel.bind(loopback(address));
    } catch (IOException e) {
      channel.close();
      throw e;
    }
    return new Listening(new Address(address.host(), channel.socket().getLocalPort()), channel);
  }

  @Override
  public ByteChannel connect(Address address) throws IOException {
    return SocketChannel.open(loopback(address));
  }

  private static InetSocketAddress loopback(Address address) {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), address.port());
  }

  private record Listening(Address address, ServerSocketChannel channel) implements Server {
    @Override
    public ByteChannel accept() throws IOException {
      return channel.accept();
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }
}
