package io.quorate.core.identity;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.Transport;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the cluster's name and id with each peer of a user's transport, before this node sends
 * anything else to that peer. A result lasts until the peer disconnects. Thread-safe.
 *
 * <p>Request and answer have one format: the version 1 in one byte, the length of the cluster's
 * name in one byte, the name in ASCII, and the {@linkplain Identity#credentials credentials}.
 */
final class IdentityHandshakeHandler implements Handler {
  static final String SERVICE = "quorate.handshake";

  private static final Logger log = LoggerFactory.getLogger(IdentityHandshakeHandler.class);
  private static final int VERSION = 1;
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final Identity identity;
  private final PeerAuthorizer rights;
  private final String cluster;
  private final Endpoint endpoint;
  private final Map<NodeId, CompletableFuture<Void>> peers = new ConcurrentHashMap<>();

  IdentityHandshakeHandler(Environment environment, Transport transport, String cluster) {
    this.identity = Identity.of(environment);
    this.rights = PeerAuthorizer.of(environment);
    this.cluster = cluster;
    this.endpoint = transport.open(SERVICE, environment.eventLoop(SERVICE), this);
  }

  /** Completes once {@code peer} is admitted; otherwise fails with a {@link RefusedException}. */
  CompletableFuture<Void> with(NodeId peer) {
    CompletableFuture<Void> next = new CompletableFuture<>();
    CompletableFuture<Void> known = peers.putIfAbsent(peer, next);
    if (known != null) {
      return known;
    }
    FutureCombinators.onOutcome(
        FutureCombinators.begun(() -> ask(peer)),
        next,
        (refusal, failure) -> {
          String reason = failure == null ? refusal : FailureInspector.reason(failure);
          if (reason.isEmpty()) {
            next.complete(null);
          } else {
            log.debug("handshake failed peer={} reason={}", peer, reason);
            peers.remove(peer, next);
            next.completeExceptionally(
                new RefusedException("cannot reach " + peer + ": " + reason));
          }
        });
    return next;
  }

  private CompletableFuture<String> ask(NodeId peer) {
    return endpoint
        .request(peer, hello(), TIMEOUT)
        .thenApply(answer -> refusal(peer, answer, false));
  }

  private byte[] hello() {
    ByteWriter out = new ByteWriter();
    out.int8(VERSION);
    out.int8(cluster.length());
    out.bytes(cluster.getBytes(StandardCharsets.US_ASCII));
    out.bytes(identity.credentials());
    return out.toByteArray();
  }

  private String refusal(NodeId peer, byte[] hello, boolean incoming) {
    try {
      return refusal(peer, new ByteReader(hello), incoming);
    } catch (MalformedException e) {
      return "malformed handshake: " + e.getMessage();
    }
  }

  private String refusal(NodeId peer, ByteReader in, boolean incoming) {
    int version = in.uint8();
    if (version != VERSION) {
      return "handshake version " + version + " is not supported";
    }
    String name = new String(in.bytes(in.uint8()), StandardCharsets.US_ASCII);
    return name.equals(cluster)
        ? identity.refusal(peer, in.bytes(in.remaining()), incoming && rights.isMember(peer))
        : "another cluster: " + Text.quote(name) + ", not " + Text.quote(cluster);
  }

  @Override
  public void onRequest(Request request) {
    String refusal = refusal(request.from(), request.payload(), true);
    if (refusal.isEmpty()) {
      request.respond(hello());
    } else {
      peers.remove(request.from());
      // Not a refusal, which stands for a missing service.
      request.fail(refusal);
    }
  }

  @Override
  public void onDisconnected(NodeId peer) {
    peers.remove(peer);
  }
}
