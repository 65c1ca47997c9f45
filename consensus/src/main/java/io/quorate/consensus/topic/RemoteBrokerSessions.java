package io.quorate.consensus.topic;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** The {@link SessionFollower}s of a process outside the group. Thread-safe. */
final class RemoteBrokerSessions implements AutoCloseable {
  private final Scope scope;
  private final PeerChannel channel;
  private final Supplier<List<NodeId>> members;

  /** By session; owned by the loop. */
  private final Map<String, SessionFollower> followers = new TreeMap<>();

  RemoteBrokerSessions(Environment environment, String group, Supplier<List<NodeId>> members) {
    EventLoop loop = environment.eventLoop("topics");
    this.scope = new Scope(loop, environment.clock(), "topics " + group);
    this.channel = PeerChannel.open(environment, FeedFrames.serviceOf(group), loop, Handler.NONE);
    this.members = members;
  }

  /** Begins to look for a member that feeds {@code session}. */
  void follow(String session, BrokerConnection.Listener listener) {
    scope.execute(() ->
        followers.put(session, new SessionFollower(scope, channel, members, session, listener)));
  }

  /** The result of {@link #follow}; refused if no member answers within {@code timeout}. */
  CompletableFuture<Void> started(String session, Duration timeout) {
    return scope.call(() -> {
      SessionFollower follower =
          followers.computeIfPresent(session, (name, its) -> its.isLost() ? its.successor() : its);
      if (follower == null) {
        throw new RefusedException("session " + session + " is closed");
      }
      CompletableFuture<Void> start = follower.started().copy();
      String late = "no answer from " + members.get() + " within " + timeout;
      EventLoop.Timer timer =
          scope.later(
              timeout.toNanos(), () -> start.completeExceptionally(new RefusedException(late)));
      return start.whenComplete((result, failure) -> timer.cancel());
    });
  }

  /**
   * Completes with {@code opened}, or is refused if the follower was lost while the session was
   * being opened. A bus ignores a loss at that time, so it must open the session again.
   */
  <T> CompletableFuture<T> confirm(String session, T opened) {
    return scope.call(() -> {
      SessionFollower follower = followers.get(session);
      if (follower != null && follower.isLost()) {
        throw new RefusedException("the members have restarted meanwhile");
      }
      return CompletableFuture.completedFuture(opened);
    });
  }

  void forget(String session) {
    scope.execute(() -> {
      SessionFollower follower = followers.remove(session);
      if (follower != null) {
        follower.close();
      }
    });
  }

  @Override
  public void close() {
    scope.close();
    scope.execute(() -> followers.values().forEach(each -> each.lost("the topics are closed")));
    channel.close();
  }
}
