package io.quorate.core.transport;

import java.io.Closeable;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.channels.ByteChannel;

/**
 * Carries the frames of a node in place of TCP. Pass it to {@link TransportOptions#withWire}.
 *
 * <p>A connection is a blocking {@link ByteChannel} that delivers bytes in order, or breaks. One
 * thread reads while another writes, and {@code close} must end both calls. Bytes that were written
 * before {@code close} still arrive. The library adds everything else, with the same code as for
 * TCP: framing, checksums, TLS, identity, rights, flow control, time-outs, reconnection and
 * metrics.
 *
 * <p>Implementations must be thread-safe. Their methods may block, and {@code WireConformance} in
 * the test kit checks them.
 *
 * <p>A connection need not keep the boundaries of frames. A write must block while the peer does
 * not read. No connection is used on an event loop. A client whose wire cannot listen only dials.
 * The probe {@code /live} fails after 10 s without a server.
 *
 * <p>Each connection takes up to two threads and 128 KiB of buffers, and a node has two connections
 * to each peer. All incoming connections count as one address for {@code maxHandshakesPerAddress}.
 * {@code Membership} still gossips over UDP. The command line connects over TCP only, so use {@code
 * Admin} for reports and actions.
 *
 * @since 0.2.0
 */
public interface Wire {
  /**
   * Begins to accept connections. The wire defines the meaning of an address; the library resolves
   * no host names for it. Port 0 needs no support: if the server keeps that address, the library
   * chooses a port. After {@link Server#accept} has failed, the library closes the server, and
   * listens at its address again.
   *
   * @throws IOException if {@code address} is in use or cannot be used
   */
  Server listen(Address address) throws IOException;

  /**
   * Connects to the server at {@code address}. The thread is interrupted after the connect
   * time-out.
   *
   * @throws ConnectException only if it is certain that no server listens there
   * @throws IOException after any other failure
   */
  ByteChannel connect(Address address) throws IOException;

  /**
   * Returns whether only processes of this machine can connect. Such a wire is trusted as the
   * loopback address is. Any other needs TLS or {@link TransportOptions#insecure}.
   */
  default boolean isLocal() {
    return false;
  }

  /** The listening end of a wire. */
  interface Server extends Closeable {
    /** The address at which peers reach this server. */
    Address address();

    /** Waits for the next connection; throws once this server is closed. */
    ByteChannel accept() throws IOException;

    /** Frees the address. Accepted connections stay open. */
    @Override
    void close() throws IOException;
  }
}
