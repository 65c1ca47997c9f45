package io.quorate.core.transport.tcp;

import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.ReferenceCountUtil;
import java.nio.ByteBuffer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;

/**
 * Tries the native TLS provider with one handshake in memory. Netty reports a library that is too
 * old as available, and misses a method only at the end of each handshake.
 */
final class NativeHandshakeCheck {
  private static final int BUFFER_BYTES = 64 << 10;

  /** A step reads one record, and a handshake has about ten. */
  private static final int MAX_STEPS = 100;

  private NativeHandshakeCheck() {}

  /**
   * Completes a handshake with the key of {@code files}, whatever its authority and its dates.
   *
   * @throws LinkageError if the library does not fit this Netty
   */
  static void run(TlsFiles files) throws SSLException {
    SSLEngine server = engineOf(SslContextBuilder.forServer(files.key(), files.chain()));
    SSLEngine client = null;
    try {
      client =
          engineOf(
              SslContextBuilder.forClient()
                  .trustManager(files.chain().getFirst())
                  .endpointIdentificationAlgorithm(null));
      connect(client, server);
    } finally {
      ReferenceCountUtil.release(client);
      ReferenceCountUtil.release(server);
    }
  }

  private static SSLEngine engineOf(SslContextBuilder builder) throws SSLException {
    return builder
        .sslProvider(SslProvider.OPENSSL)
        .protocols(TlsContexts.PROTOCOL)
        .build()
        .newEngine(UnpooledByteBufAllocator.DEFAULT);
  }

  private static void connect(SSLEngine client, SSLEngine server) throws SSLException {
    ByteBuffer toServer = ByteBuffer.allocate(BUFFER_BYTES);
    ByteBuffer toClient = ByteBuffer.allocate(BUFFER_BYTES);
    client.beginHandshake();
    server.beginHandshake();
    for (int steps = 0; isHandshaking(client) || isHandshaking(server); steps++) {
      if (steps == MAX_STEPS) {
        throw new SSLException("the handshake has not ended after " + MAX_STEPS + " steps");
      }
      step(client, toClient, toServer);
      step(server, toServer, toClient);
    }
  }

  private static boolean isHandshaking(SSLEngine engine) {
    return engine.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING;
  }

  private static void step(SSLEngine engine, ByteBuffer in, ByteBuffer out) throws SSLException {
    engine.wrap(ByteBuffer.allocate(0), out);
    engine.unwrap(in.flip(), ByteBuffer.allocate(BUFFER_BYTES));
    in.compact();
    Runnable task = engine.getDelegatedTask();
    if (task != null) {
      task.run();
    }
  }
}
