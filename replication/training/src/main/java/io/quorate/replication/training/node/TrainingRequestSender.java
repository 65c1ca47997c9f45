package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Transport;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.PeerMessage;
import io.quorate.replication.training.core.TrainingMessage;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Sends the requests of a master or worker, with a time-out that follows the round trip to each
 * peer. A time-out never means that the peer is lost. Owned by the event loop.
 */
final class TrainingRequestSender {
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(1);

  /** Short enough to find a new master soon after a long outage. */
  private static final Duration MAX_TIMEOUT = Duration.ofSeconds(8);

  private final PeerChannel channel;
  private final Transport transport;
  private final RequestTimeouts timeouts;
  private final Duration stepTimeout;

  /** The other members of the newest roster. */
  private Set<NodeId> suggested = new TreeSet<>();

  TrainingRequestSender(Environment environment, PeerChannel channel, TrainingOptions options) {
    this.transport = environment.transport();
    this.channel = channel;
    this.stepTimeout = options.limits().stepTimeout();
    Duration maxTimeout = Collections.max(List.of(MAX_TIMEOUT, options.limits().workerTimeout()));
    this.timeouts = new RequestTimeouts(environment.clock(), MIN_TIMEOUT, maxTimeout);
  }

  PeerChannel channel() {
    return channel;
  }

  NodeId self() {
    return transport.self();
  }

  String advertised() {
    return transport.advertised().toString();
  }

  /** The shortest round trip to {@code peer} so far; 0 before its first answer. */
  long shortestNanos(NodeId peer) {
    return timeouts.shortestNanos(peer);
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
    suggested.forEach(timeouts::remove);
    suggested = members;
  }

  /** Sends a request for a segment, whose caller judges the progress of the whole transfer. */
  CompletableFuture<TrainingMessage> askPatiently(NodeId to, PeerMessage message) {
    return channel
        .requestAdmitted(to, message.encode(), stepTimeout)
        .thenApply(TrainingMessage::decode);
  }

  CompletableFuture<TrainingMessage> ask(NodeId to, byte[] message) {
    return timeouts
        .ask(to, timeout -> channel.requestAdmitted(to, message, timeout))
        .thenApply(TrainingMessage::decode);
  }

  /** The content of an answer that should be {@link TrainingMessage.Floats}. */
  static ByteArraySlice content(TrainingMessage answer) {
    if (answer instanceof TrainingMessage.Floats floats) {
      return floats.content();
    }
    throw answer instanceof TrainingMessage.Stale
        ? new MasterLink.OverException("the step is over")
        : new TrainingException("a request for data was answered with " + answer);
  }

  /** As {@link #content}, for exactly {@code count} floats. */
  static ByteArraySlice floats(TrainingMessage answer, int count) {
    ByteArraySlice content = content(answer);
    if (content.length() != count * Float.BYTES) {
      throw new TrainingException(
          "a request for " + count + " floats was answered with " + content.length() + " bytes");
    }
    return content;
  }
}
