package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.client.GroupClient;
import io.quorate.consensus.raft.client.MemberRouter;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.host.BrokerService;
import io.quorate.core.pubsub.host.RemoteBroker;
import io.quorate.core.pubsub.host.TopicRights;
import io.quorate.core.pubsub.host.WallTimeConverter;
import io.quorate.core.pubsub.host.WindowedBroker;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * The replicated broker as seen by a process outside the group. Commands reach the group through
 * any member and are applied once. A session receives its effects from any member too.
 */
final class RemoteBrokerClient implements BrokerConnection, WindowedBroker {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** A member that takes four times as long to answer is avoided for a while. */
  private static final Duration ELECTION_TIMEOUT = Duration.ofMillis(150);

  private static final Duration LEAST_ATTEMPT = Duration.ofSeconds(1);
  private static final long SIZES_NANOS = 500_000_000;

  private final Scope scope;
  private final GroupClient<TopicCommand, TopicResult> group;
  private final Outbound outbound;
  private final MessageSizeCheck sizes;
  private final CompletableFuture<Void> released = new CompletableFuture<>();
  private final RemoteBroker members;
  private final RemoteBrokerSessions sessions;
  private final SubscriptionCreditLimiter credits;
  private final ExtraCreditRequester creditRequester;

  /** True once a member has confirmed that the group supports delayed messages. */
  private volatile boolean knowsTime;

  /** Creates the broker for a bus whose calls end within {@code timeout}. */
  RemoteBrokerClient(
      Environment environment, String name, Collection<NodeId> members, Duration timeout) {
    // Half of the time-out leaves room for a second attempt. Finding the leader may take a second.
    Duration half = Collections.max(List.of(timeout.dividedBy(2), LEAST_ATTEMPT));
    RaftOptions usual = RaftOptions.defaults().withElectionTimeout(ELECTION_TIMEOUT);
    RaftOptions options =
        usual.withOperationTimeout(Collections.min(List.of(half, usual.operationTimeout())));
    this.scope = new Scope(environment.eventLoop("topics"), environment.clock(), "topics " + name);
    this.group =
        new GroupClient<>(
            new MemberRouter(environment, name, members, options),
            TopicCommand.CODEC,
            TopicResult.CODEC);
    this.outbound =
        Outbound.of(
            environment,
            name,
            TopicsOptions.defaults(),
            (batch, withinNanos) -> submitToGroup(batch),
            group::windowBytes);
    this.sizes = new MessageSizeCheck(this, outbound.options());
    Supplier<List<NodeId>> present = group.router()::members;
    this.members = new RemoteBroker(environment, present, hostedName(name), TIMEOUT);
    this.sessions = new RemoteBrokerSessions(environment, name, present);
    this.credits = SubscriptionCreditLimiter.of(environment);
    this.creditRequester = new ExtraCreditRequester(environment);
  }

  private CompletableFuture<TopicResult> submitToGroup(TopicCommand batch) {
    CompletableFuture<TopicResult> future = new CompletableFuture<>();
    group.submit(batch, (result, failure) -> FutureCombinators.settle(future, result, failure));
    return future;
  }

  /** Offers {@code broker} to processes outside the group while this replica has a leader. */
  static BrokerService host(Environment environment, String name, RaftBroker broker) {
    return new BrokerService(environment, broker, hostedName(name), broker::trouble);
  }

  private static String hostedName(String group) {
    return "members-" + group;
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    return submit(command, Outbound.NO_DEADLINE);
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration maxWait) {
    creditRequester.observe(command, this);
    return switch (command) {
      case BrokerCommand.Publish _, BrokerCommand.Settle _ -> outbound.submit(command, maxWait);
      case BrokerCommand.OpenSession open -> open(open, maxWait);
      case BrokerCommand.Schedule schedule -> schedule(schedule, maxWait);
      case BrokerCommand.Subscribe wish -> subscribeWithFittingCredits(wish, maxWait);
      case BrokerCommand.Create(String topic, var options) ->
          sizes.requireRoom(topic, options, () -> outbound.submit(command, maxWait));
      // A member submits these, with its own checks.
      case BrokerCommand.Change _,
          BrokerCommand.Delete _,
          BrokerCommand.Trim _,
          BrokerCommand.Seek _,
          BrokerCommand.Load _,
          BrokerCommand.Clock _,
          BrokerCommand.ReadAhead _ ->
          members.submit(command, maxWait);
      case BrokerCommand.Describe _,
          BrokerCommand.DropGroup _,
          BrokerCommand.Ask _,
          BrokerCommand.Answer _,
          BrokerCommand.KeepAlive _,
          BrokerCommand.CloseSession _,
          BrokerCommand.Resume _,
          BrokerCommand.Restrict _,
          BrokerCommand.Unsubscribe _,
          BrokerCommand.Upgrade _,
          BrokerCommand.Dismiss _,
          BrokerCommand.Requeue _,
          BrokerCommand.Tick _ ->
          outbound.submit(command, maxWait);
    };
  }

  private CompletableFuture<List<Outcome>> schedule(
      BrokerCommand.Schedule schedule, Duration maxWait) {
    long beganNanos = scope.nowNanos();
    return knowsTime
        ? outbound.submit(schedule, maxWait)
        : enableScheduling(schedule.topic(), maxWait)
            .thenCompose(_ -> outbound.submit(schedule, left(maxWait, beganNanos)));
  }

  private CompletableFuture<List<Outcome>> subscribeWithFittingCredits(
      BrokerCommand.Subscribe wish, Duration maxWait) {
    long beganNanos = scope.nowNanos();
    return wish.credits() == 1
        ? subscribe(wish, maxWait)
        : meanBytes(wish.pattern())
            .thenCompose(bytes -> subscribe(credits.fit(wish, bytes), left(maxWait, beganNanos)));
  }

  /** A member must know the receiver of the session's effects before the group has the session. */
  private CompletableFuture<List<Outcome>> open(BrokerCommand.OpenSession open, Duration maxWait) {
    return sessions
        .started(open.session(), Collections.min(List.of(maxWait, TIMEOUT)))
        .thenCompose(started -> outbound.submit(open, maxWait))
        .thenCompose(opened -> sessions.confirm(open.session(), opened));
  }

  /**
   * Lets a member check that the group supports delayed messages. The command has no messages, so
   * it can be repeated at another member.
   */
  private CompletableFuture<Void> enableScheduling(String topic, Duration maxWait) {
    long beganNanos = scope.nowNanos();
    BrokerCommand empty = new BrokerCommand.Schedule(topic, Optional.empty(), List.of());
    return members
        .submit(empty, maxWait)
        .<Void>thenApply(none -> {
          knowsTime = true;
          return null;
        })
        .exceptionallyCompose(failure -> {
          if (!(FailureInspector.cause(failure) instanceof IndeterminateException lost)) {
            return CompletableFuture.failedFuture(failure);
          }
          Duration left = left(maxWait, beganNanos);
          return left.compareTo(LEAST_ATTEMPT) < 0 || scope.isClosed()
              ? CompletableFuture.failedFuture(new RefusedException(lost.getMessage(), lost))
              : enableScheduling(topic, left);
        });
  }

  /**
   * The query finds a running member first, since a command to a dead member would have an unknown
   * outcome.
   */
  private CompletableFuture<List<Outcome>> throughMember(
      TopicPattern topics, BrokerCommand command, Duration maxWait) {
    long beganNanos = scope.nowNanos();
    return members
        .topics(topics)
        .thenCompose(found -> members.submit(command, left(maxWait, beganNanos)));
  }

  private Duration left(Duration maxWait, long beganNanos) {
    return Duration.ofNanos(Math.max(1, maxWait.toNanos() - (scope.nowNanos() - beganNanos)));
  }

  /** Only members can convert a point in time to log time. */
  private CompletableFuture<List<Outcome>> subscribe(
      BrokerCommand.Subscribe wish, Duration maxWait) {
    return WallTimeConverter.startsInTime(wish)
        ? throughMember(wish.pattern(), wish, maxWait)
        : outbound.submit(wish, maxWait).exceptionallyCompose(RemoteBrokerClient::endIfDenied);
  }

  private static CompletableFuture<List<Outcome>> endIfDenied(Throwable failure) {
    return FinalFailureClassifier.isDenied(failure)
        ? CompletableFuture.completedFuture(
            TopicRights.endOfSubscription(FailureInspector.reason(failure)))
        : CompletableFuture.failedFuture(failure);
  }

  /** The mean size of the messages; 0 if the member does not answer at once. */
  private CompletableFuture<Long> meanBytes(TopicPattern pattern) {
    CompletableFuture<Long> bytes = new CompletableFuture<>();
    topics(pattern)
        .whenComplete((found, failure) ->
            bytes.complete(failure == null ? SubscriptionCreditLimiter.meanBytes(found) : 0));
    scope.finishAfter(SIZES_NANOS, () -> bytes.complete(0L));
    return bytes;
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    return members.topics(pattern);
  }

  @Override
  public long windowBytes() {
    return outbound.windowBytes();
  }

  @Override
  public void listen(String session, Listener listener) {
    sessions.follow(session, listener);
  }

  @Override
  public void forget(String session) {
    sessions.forget(session);
  }

  @Override
  public void close() {
    outbound.close(() -> {
      group.close();
      members.close(() -> scope.finish(() -> released.complete(null)));
      sessions.close();
    });
  }

  /** Completes after {@link #close}, once the endpoints are free. */
  CompletableFuture<Void> released() {
    return released;
  }
}
