package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.topic.FeedFrames.Position;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.host.ClientSessionAuthorizer;
import io.quorate.core.pubsub.host.SessionOutbox;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.transport.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Serves the {@link EffectLog} of this replica to sessions outside the group. */
final class SessionFeed implements ClientFacingHandler, AutoCloseable {
  /** A request without effects is answered after this time, as a sign of life. */
  static final long HOLD_NANOS = TimeUnit.MILLISECONDS.toNanos(400);

  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final RaftBroker broker;
  private final ClientSessionAuthorizer sessions;
  private final Scope scope;
  private final PeerChannel channel;

  SessionFeed(
      Environment environment,
      String group,
      RaftNode<TopicCommand, TopicResult, TopicMachine> node,
      RaftBroker broker,
      ClientSessionAuthorizer sessions) {
    EventLoop loop = environment.eventLoop("topics");
    this.node = node;
    this.broker = broker;
    this.sessions = sessions;
    this.scope = new Scope(loop, environment.clock(), "topics " + group);
    this.channel = PeerChannel.open(environment, FeedFrames.serviceOf(group), loop, this);
  }

  @Override
  public void onRequest(Request request) {
    FeedFrames.Poll poll;
    try {
      poll = FeedFrames.poll(request.payload());
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    Optional<String> trouble =
        broker.trouble().or(() -> sessions.refusal(request.from(), poll.session()));
    if (trouble.isPresent()) {
      request.refuse(trouble.get());
      return;
    }
    long arrivedNanos = scope.nowNanos();
    CompletableFuture<EffectLog.Result> next =
        node.read(machine -> machine.effects().next(poll.session(), poll.after()), Read.LOCAL)
            .thenCompose(result -> result);
    EventLoop.Timer hold = scope.schedule(HOLD_NANOS, () -> flush(poll.session(), next));
    scope.then(
        next,
        (result, failure) -> {
          hold.cancel();
          switch (result) {
            case EffectLog.Found found ->
                request.respond(encode(found, scope.nowNanos() - arrivedNanos));
            case EffectLog.Forgotten() -> request.respond(FeedFrames.unknown());
            case EffectLog.Behind() -> request.refuse("this member is behind");
            case null -> request.refuse(String.valueOf(failure));
          }
        });
  }

  private void flush(String session, CompletableFuture<EffectLog.Result> next) {
    node.read(machine -> machine.effects().flush(session), Read.LOCAL)
        .whenComplete((flushed, failure) -> {
          if (failure != null) {
            next.completeExceptionally(failure);
          }
        });
  }

  /** Encodes as many effects as one answer carries. */
  private byte[] encode(EffectLog.Found found, long heldNanos) {
    List<byte[]> effects = new ArrayList<>();
    Position end = found.end();
    long room = channel.maxPayloadBytes() - FeedFrames.OVERHEAD_BYTES;
    for (EffectLog.Item item : found.items()) {
      byte[] bytes = BrokerEffect.CODEC.encode(item.effect());
      room -= bytes.length;
      if (room >= 0) {
        effects.add(bytes);
        continue;
      }
      if (effects.isEmpty()) {
        end = item.end();
        if (item.effect() instanceof BrokerEffect.Deliver large) {
          String reason = "the transport carries at most " + channel.maxPayloadBytes() + " bytes";
          effects.add(BrokerEffect.CODEC.encode(SessionOutbox.rejected(broker, large, reason)));
        }
      } else {
        end = found.items().get(effects.size() - 1).end();
      }
      break;
    }
    return FeedFrames.answer(end, TimeUnit.NANOSECONDS.toMillis(heldNanos), effects);
  }

  @Override
  public void close() {
    channel.close();
  }
}
