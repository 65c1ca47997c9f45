package io.quorate.examples.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.transport.Address;
import io.quorate.core.transport.Wire;
import io.quorate.core.transport.WireConformance;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ByteChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class UnixSocketsTest extends WireConformance {
  @TempDir private Path directory;
  private boolean blocking = true;

  @Override
  protected Wire wire() {
    Wire sockets = new UnixSockets(directory);
    return blocking ? sockets : new NotBlocking(sockets);
  }

  @Override
  protected Address address(int index) {
    return new Address("node", index);
  }

  private record NotBlocking(Wire wire) implements Wire {
    @Override
    public Server listen(Address address) throws IOException {
      return wire.listen(address);
    }

    @Override
    public ByteChannel connect(Address address) throws IOException {
      SocketChannel channel = (SocketChannel) wire.connect(address);
      channel.configureBlocking(false);
      return channel;
    }
  }

  @Test
  void the_contract_rejects_a_wire_that_does_not_block() {
    blocking = false;
    assertThatThrownBy(this::a_silent_peer_blocks_reads_and_writes_until_the_connection_is_closed)
        .isInstanceOf(AssertionError.class);
  }

  @Test
  void the_socket_of_a_killed_process_is_replaced() throws IOException {
    ServerSocketChannel.open(StandardProtocolFamily.UNIX)
        .bind(UnixDomainSocketAddress.of(directory.resolve("node-0")))
        .close();
    wire().listen(address(0)).close();
    assertThat(directory).isEmptyDirectory();
  }
}
