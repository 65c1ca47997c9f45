package io.quorate.replication.training.node;

import io.quorate.core.NodeId;
import io.quorate.core.callback.Scope;
import io.quorate.core.flow.RoundTrip;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Transport;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.Slice;
import io.quorate.replication.training.core.TrainingMessage;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Sends the requests of a master or worker, with a time-out that follows the round trip to each
 * peer. A time-out never means that the peer is lost. Owned by the event loop.
 */
final class Channels {
  private static final long MIN_TIMEOUT_NANOS = 1_000_000_000L;

  /** Short enough to find a new master soon after a long outage. */
  private static final long MAX_TIMEOUT_NANOS = 8_000_000_000L;

  private final Scope scope;
  private final Endpoint endpoint;
  private final Transport transport;
  private final long maxTimeoutNanos;
  private final Map<NodeId, RoundTrip> roundTrips = new TreeMap<>();

  private final Map<NodeId, Long> shortestNanos = new TreeMap<>();

  /** The other members of the newest roster. */
  private Set<NodeId> suggested = new TreeSet<>();

  Channels(Scope scope, Transport transport, Endpoint endpoint, TrainingOptions options) {
    this.scope = scope;
    this.transport = transport;
    this.endpoint = endpoint;
    this.maxTimeoutNanos = Math.max(MAX_TIMEOUT_NANOS, options.limits().workerTimeout().toNanos());
  }

  Endpoint endpoint() {
    return endpoint;
  }

  NodeId self() {
    return transport.self();
  }

  String advertised() {
    return transport.advertised().toString();
  }

  /** The shortest round trip to {@code peer} so far; 0 before its first answer. */
  long shortestNanos(NodeId peer) {
    return shortestNanos.getOrDefault(peer, 0L);
  }

  /** Makes the members of {@code roster} reachable, in place of those of the last roster. */
  void meet(PeerMessage.Roster roster) {
    Set<NodeId> members = new TreeSet<>();
    for (PeerMessage.Member member : roster.members()) {
      if (!member.id().equals(self())) {
        members.add(member.id());
        transport.suggestPeer(member.id(), Address.parse(member.address()));
      }
    }
    suggested.removeAll(members);
    suggested.forEach(transport::forgetPeer);
    roundTrips.keySet().removeAll(suggested);
    shortestNanos.keySet().removeAll(suggested);
    suggested = members;
  }

  CompletableFuture<TrainingMessage> ask(NodeId to, TrainingMessage message) {
    return ask(to, message.encode());
  }

  CompletableFuture<TrainingMessage> ask(NodeId to, byte[] message) {
    RoundTrip roundTrip =
        roundTrips.computeIfAbsent(to, unused -> new RoundTrip(MIN_TIMEOUT_NANOS));
    long timeoutNanos = roundTrip.timeoutNanos();
    long sentNanos = scope.nowNanos();
    return endpoint
        .request(to, message, Duration.ofNanos(Math.min(timeoutNanos, maxTimeoutNanos)))
        .whenComplete(
            (answer, failure) -> {
              long nanos = scope.nowNanos() - sentNanos;
              if (failure == null) {
                roundTrip.answered(nanos);
                shortestNanos.merge(to, nanos, Math::min);
              } else if (nanos >= roundTrip.timeoutNanos()) {
                roundTrip.timedOut();
              }
            })
        .thenApply(TrainingMessage::decode);
  }

  /** The content of an answer that should be {@link TrainingMessage.Floats}. */
  static Slice content(TrainingMessage answer) {
    if (answer instanceof TrainingMessage.Floats floats) {
      return floats.content();
    }
    throw answer instanceof TrainingMessage.Stale
        ? new MasterLink.OverException("the step is over")
        : new TrainingException("a request for data was answered with " + answer);
  }

  /** As {@link #content}, for exactly {@code count} floats. */
  static Slice floats(TrainingMessage answer, int count) {
    Slice content = content(answer);
    if (content.length() != count * Float.BYTES) {
      throw new TrainingException(
          "a request for " + count + " floats was answered with " + content.length() + " bytes");
    }
    return content;
  }
}
