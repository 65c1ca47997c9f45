package io.quorate.examples.wire;

import io.quorate.core.transport.Address;
import io.quorate.core.transport.Wire;
import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.URLEncoder;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ByteChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A wire on Unix domain sockets. The address {@code HOST:PORT} is the file {@code HOST-PORT} in one
 * directory, whose permissions decide which processes may connect.
 */
public record UnixSockets(Path directory) implements Wire {
  @Override
  public Server listen(Address address) throws IOException {
    UnixDomainSocketAddress socket = socketAt(address);
    removeIfStale(socket);
    ServerSocketChannel channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      return new Listening(address, channel.bind(socket), socket.getPath());
    } catch (IOException e) {
      channel.close();
      throw e;
    }
  }

  @Override
  public ByteChannel connect(Address address) throws IOException {
    return SocketChannel.open(socketAt(address));
  }

  @Override
  public boolean isLocal() {
    return true;
  }

  private UnixDomainSocketAddress socketAt(Address address) {
    String host = URLEncoder.encode(address.host(), StandardCharsets.UTF_8);
    return UnixDomainSocketAddress.of(directory.resolve(host + "-" + address.port()));
  }

  /** A process that was killed leaves its socket file behind. */
  private static void removeIfStale(UnixDomainSocketAddress socket) throws IOException {
    Path file = socket.getPath();
    if (Files.exists(file) && !Files.isRegularFile(file)) {
      try {
        SocketChannel.open(socket).close();
      } catch (ConnectException notListening) {
        Files.delete(file);
      }
    }
  }

  private record Listening(Address address, ServerSocketChannel channel, Path file)
      implements Server {
    @Override
    public ByteChannel accept() throws IOException {
      return channel.accept();
    }

    @Override
    public void close() throws IOException {
      if (channel.isOpen()) {
        channel.close();
        Files.deleteIfExists(file);
      }
    }
  }
}
