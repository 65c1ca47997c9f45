package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.core.remote.SegmentWindow;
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
import java.util.stream.Stream;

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
  private final SegmentWindow window;
  private List<PeerMessage.Member> met = List.of();

  /** The other members of the newest roster. */
  private Set<NodeId> suggested = new TreeSet<>();

  TrainingRequestSender(
      Environment environment, Scope scope, PeerChannel channel, TrainingOptions options) {
    this.window = new SegmentWindow(environment, scope, "training.sums", SumExchange.MIN_WAVES);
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

  SegmentWindow window() {
    return window;
  }

  /** Makes the members of a roster reachable, in place of those of the last roster. */
  void meet(List<PeerMessage.Member> roster) {
    if (roster.equals(met)) {
      return;
    }
    met = roster;
    Set<NodeId> members = new TreeSet<>();
    for (PeerMessage.Member member : roster) {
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

  /** Makes {@code member} reachable until a roster lacks it. */
  void meet(PeerMessage.Member member) {
    meet(
        Stream.concat(met.stream().filter(its -> !its.id().equals(member.id())), Stream.of(member))
            .toList());
  }

  /** Sends a request of an exchange, whose progress the master judges as a whole. */
  CompletableFuture<TrainingMessage> askPatiently(NodeId to, byte[] message) {
    return askForBytes(to, message, stepTimeout).thenApply(TrainingMessage::decode);
  }

  /** Sends a request of a transfer that limits its own requests in flight. */
  CompletableFuture<byte[]> askForBytes(NodeId to, byte[] message, Duration timeout) {
    return channel.requestAdmitted(to, message, timeout);
  }

  CompletableFuture<TrainingMessage> ask(NodeId to, byte[] message) {
    return timeouts
        .ask(to, timeout -> channel.requestAdmitted(to, message, timeout))
        .thenApply(TrainingMessage::decode);
  }

  /** The content of an answer that should be {@link TrainingMessage.Floats} of {@code bytes}. */
  static ByteArraySlice content(TrainingMessage answer, int bytes) {
    if (answer instanceof TrainingMessage.Floats floats && floats.content().length() == bytes) {
      return floats.content();
    }
    throw new TrainingException("a request for " + bytes + " bytes was answered with " + answer);
  }
}
