package io.quorate.core.remote;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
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
public final class LevelProbe {
  private static final byte MARK = EndpointCarrier.LEVEL_PROBE;

  private LevelProbe() {}

  /** The peer's release does not know the request, which was therefore not sent. */
  static final class OlderPeerException extends PeerRefusedException {
    OlderPeerException(NodeId peer, int level) {
      super(peer + " runs an older release; the request needs protocol level " + level);
    }
  }

  /**
   * Answers {@code request} and returns true if it is a probe. The handler of a {@link PeerChannel}
   * must call this first if it has requests above the lowest level. The other handlers that call it
   * serve 0.3.0 alone, which probes for levels 2 and 3 on an application's own transport.
   */
  public static boolean answer(Request request) {
    boolean isProbe = request.payload().length == 1 && request.payload()[0] == MARK;
    if (isProbe) {
      request.respond(new byte[] {MARK, EndpointCarrier.NEWEST_LEVEL});
    }
    return isProbe;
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
