package io.quorate.core.remote;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.failure.PeerRefusedException;
import io.quorate.core.transport.rpc.EndpointCarrier;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Finds out whether a peer has a level that the transport does not report. The transport reports
 * the lowest level for an older peer, but also while it has no connection. An application's own
 * transport may report no other level at all.
 *
 * <p>The probe is the single byte 255, sent to the service in question. The answer is that byte and
 * the peer's newest level.
 */
final class LevelProbe {
  private static final byte MARK = EndpointCarrier.LEVEL_PROBE;

  private LevelProbe() {}

  /** The peer's release does not know the request, which was therefore not sent. */
  static final class OlderPeerException extends PeerRefusedException {
    OlderPeerException(NodeId peer, int level) {
      super(peer + " runs an older release; the request needs protocol level " + level);
    }
  }

  /**
   * Answers probes, and passes everything else to {@code handler}. This also serves 0.4.0, which
   * probes the members of a store for level 4 on an application's own transport.
   */
  static Handler responding(Handler handler) {
    // The transport checks the rights of peers unless the handler has this type.
    return handler instanceof ClientFacingHandler
        ? new ClientFacing(handler)
        : new Responding(handler);
  }

  private static final class ClientFacing extends Responding implements ClientFacingHandler {
    ClientFacing(Handler handler) {
      super(handler);
    }
  }

  private static class Responding implements Handler {
    private final Handler handler;

    Responding(Handler handler) {
      this.handler = handler;
    }

    @Override
    public void onRequest(Request request) {
      if (request.payload().length == 1 && request.payload()[0] == MARK) {
        request.respond(new byte[] {MARK, EndpointCarrier.NEWEST_LEVEL});
      } else {
        handler.onRequest(request);
      }
    }

    @Override
    public void onMessage(NodeId from, byte[] payload) {
      handler.onMessage(from, payload);
    }

    @Override
    public void onConnected(NodeId peer) {
      handler.onConnected(peer);
    }

    @Override
    public void onDisconnected(NodeId peer) {
      handler.onDisconnected(peer);
    }

    @Override
    public void onWritable(NodeId peer) {
      handler.onWritable(peer);
    }
  }

  /** See {@link PeerChannel#requireLevel}. */
  static CompletableFuture<Void> require(
      PeerChannel channel, NodeId peer, int level, Duration timeout) {
    return channel
        .request(peer, new byte[] {MARK}, timeout)
        .handle((answer, failure) -> {
          if (failure != null
              && Result.ofFailure(failure) instanceof Result.Unreachable<?> unreachable) {
            throw new RefusedException(
                "the level of " + peer + " is unknown: " + FailureInspector.reason(failure),
                unreachable.failure());
          }
          // Any response proves a connection, so the transport has seen the peer's handshake.
          int stated = answer != null && answer.length == 2 && answer[0] == MARK ? answer[1] : 1;
          if (Math.max(stated, channel.level(peer)) < level) {
            throw new OlderPeerException(peer, level);
          }
          return null;
        });
  }
}
