package io.quorate.consensus.topic;

import io.quorate.consensus.topic.FeedFrames.Position;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.flow.RoundTripEstimator;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.Result;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Receives the effects of one session outside the group, from any member's {@link SessionFeed}. If
 * an answer is late, the next member is asked for the same position, and the first answer counts.
 * The session is lost only if no member has its effects any more. Owned by the scope's loop.
 */
final class SessionFollower {
  private static final long MIN_TIMEOUT_NANOS = TimeUnit.MILLISECONDS.toNanos(400);
  private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(3);
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** Ends a request that nothing else has ended. Other members are asked much earlier. */
  private static final Duration LONGEST_WAIT = Duration.ofSeconds(30);

  private final Scope scope;
  private final PeerChannel channel;
  private final Supplier<List<NodeId>> members;
  private final String session;
  private final BrokerConnection.Listener listener;
  private final RoundTripEstimator roundTrip = new RoundTripEstimator(MIN_TIMEOUT_NANOS);
  private final CompletableFuture<Void> started = new CompletableFuture<>();

  /** The members with an open request for {@link #position}. */
  private final Set<NodeId> asked = new TreeSet<>();

  /** The members that have failed since the last answer. */
  private final Set<NodeId> failed = new TreeSet<>();

  /** The members of {@link #failed} that lack the effects or have no feed, and since when. */
  private final Set<NodeId> lacking = new TreeSet<>();

  private long lackingSinceNanos;

  /** Counts the answers that were used; requests of earlier rounds are ignored. */
  private long round;

  private Position position = Position.NOW;

  /** The place in {@link #members} of the member that is asked next. */
  private int turn;

  private EventLoop.Timer next = () -> {};
  private boolean closed;
  private boolean lost;

  SessionFollower(
      Scope scope,
      PeerChannel channel,
      Supplier<List<NodeId>> members,
      String session,
      BrokerConnection.Listener listener) {
    this.scope = scope;
    this.channel = channel;
    this.members = members;
    this.session = session;
    this.listener = listener;
    this.turn = session.hashCode();
    ask();
  }

  /** Completes at the first answer. Open the session only afterwards. */
  CompletableFuture<Void> started() {
    return started;
  }

  boolean isLost() {
    return lost;
  }

  /** A new follower for the same session, which must not have had effects yet. */
  SessionFollower successor() {
    return new SessionFollower(scope, channel, members, session, listener);
  }

  private void ask() {
    if (closed) {
      return;
    }
    List<NodeId> present = members.get();
    NodeId member = present.get(Math.floorMod(turn, present.size()));
    askNextAfter(SessionFeed.HOLD_NANOS + roundTrip.timeoutNanos(), true);
    if (!asked.add(member)) {
      return;
    }
    long roundThen = round;
    long sentNanos = scope.nowNanos();
    scope.then(
        channel.request(
            member, FeedFrames.encode(new FeedFrames.Poll(session, position)), LONGEST_WAIT),
        (answer, failure) -> {
          if (closed || round != roundThen) {
            return;
          }
          asked.remove(member);
          if (failure == null) {
            answered(member, answer, scope.nowNanos() - sentNanos);
          } else {
            // A member that is still opening its topics has kept no effects.
            failed(member, Result.ofFailure(failure) instanceof Result.NotOpen);
          }
        });
  }

  private void askNextAfter(long nanos, boolean isTimeout) {
    next.cancel();
    next =
        scope.later(
            nanos,
            () -> {
              if (isTimeout) {
                roundTrip.timedOut();
              }
              turn++;
              ask();
            });
  }

  private void answered(NodeId member, byte[] answer, long tookNanos) {
    Optional<FeedFrames.Effects> known;
    try {
      known = FeedFrames.effects(answer);
    } catch (MalformedException e) {
      lost("the answer of " + member + " is not understood: " + e.getMessage());
      return;
    }
    if (known.isEmpty()) {
      failed(member, true);
      return;
    }
    FeedFrames.Effects news = known.get();
    roundTrip.answered(tookNanos - TimeUnit.MILLISECONDS.toNanos(news.heldMillis()));
    round++;
    asked.clear();
    failed.clear();
    lacking.clear();
    position = news.end();
    turn = Math.max(0, members.get().indexOf(member));
    started.complete(null);
    if (!news.effects().isEmpty()) {
      listener.heard(news.effects());
    }
    ask();
  }

  private void failed(NodeId member, boolean lacks) {
    failed.add(member);
    if (lacks && lacking.add(member) && lacking.size() == 1) {
      lackingSinceNanos = scope.nowNanos();
    }
    // A session that has not begun has missed nothing.
    if (!started.isDone() || !isHopeless()) {
      askNextAfter(RETRY_NANOS, false);
    } else {
      lost("no member has the messages that this session has missed");
    }
  }

  /** A member that fails for another reason, such as an election, gets time to recover. */
  private boolean isHopeless() {
    List<NodeId> present = members.get();
    return lacking.containsAll(present)
        || (!lacking.isEmpty()
            && failed.containsAll(present)
            && scope.nowNanos() - lackingSinceNanos > GRACE_NANOS);
  }

  /** Stops, and notifies the listener that the session is over. */
  void lost(String reason) {
    if (!closed) {
      lost = true;
      close();
      listener.lost(reason);
    }
  }

  void close() {
    closed = true;
    next.cancel();
    started.completeExceptionally(new RefusedException("session " + session + " is closed"));
  }
}
