package io.quorate.core.transport.tcp;

import io.netty.channel.Channel;
import io.quorate.core.transport.Address;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** The lowest layer of a transport: makes and accepts the channels of connections. Thread-safe. */
interface ChannelConnector extends Link.Dialer {
  /** The address at which this node listens. */
  Address address();

  /** The address at which other nodes reach this node. */
  Address advertised();

  /** As {@link io.quorate.core.transport.rpc.ListeningStatusSource#whyNotListening}. */
  default Optional<String> whyNotListening() {
    return Optional.empty();
  }

  /** Returns whether only processes of this machine can connect. */
  boolean isLocal();

  /** On {@code loop}: finds the places of other nodes that {@code address} stands for. */
  void resolve(Address address, NettyLoop loop, Consumer<List<InetSocketAddress>> places);

  /** On {@code loop}: gives {@code connection} a channel, or calls {@code failed}. */
  void connect(InetSocketAddress to, NettyLoop loop, Connection connection, Failed failed);

  /** Notes that a peer has reached this node through {@code channel}. */
  default void advertiseLocalEndOf(Channel channel) {}

  void stopListening();

  /** Releases the resources that do not end with the event loops. */
  default void close() {}
}
