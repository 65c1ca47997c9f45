package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.host.BrokerMemoryLimiter;
import io.quorate.core.pubsub.host.BrokerService;
import io.quorate.core.pubsub.host.ClientSessionAuthorizer;
import io.quorate.core.pubsub.host.RetentionEnforcer;
import io.quorate.core.pubsub.host.WallTimeConverter;
import io.quorate.core.pubsub.host.WindowedBroker;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/** A node's door to the replicated broker: commands go to the leader, effects come from here. */
final class RaftBroker implements BrokerConnection, WindowedBroker, ClientSessionAuthorizer.Inspectable {
  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final Outbound outbound;
  private final MessageSizeCheck sizes;
  private final Listeners listeners;
  private final TopicFeatureGate releases;
  private final BrokerMemoryLimiter admission;
  private final SubscriptionCreditLimiter credits;
  private final ExtraCreditRequester fast;
  private final Runnable whenClosed;
  private final GroupClock clock;
  private final LevelRecorder level;

  /** True during the read of {@link #checkRemoval}. */
  private final AtomicBoolean checking = new AtomicBoolean();

  /** True if the group takes messages for later. */
  private volatile boolean knowsTime;

  private volatile boolean closed;
  private volatile BrokerService offered;
  private volatile SessionFeed feed;

  RaftBroker(
      RaftNode<TopicCommand, TopicResult, TopicMachine> node,
      Outbound outbound,
      Listeners listeners,
      TopicFeatureGate releases,
      BrokerMemoryLimiter admission,
      SubscriptionCreditLimiter credits,
      ExtraCreditRequester fast,
      Runnable whenClosed) {
    this.node = node;
    this.outbound = outbound;
    this.sizes = new MessageSizeCheck(this, outbound.options());
    this.listeners = listeners;
    this.releases = releases;
    this.admission = admission;
    this.credits = credits;
    this.fast = fast;
    this.whenClosed = whenClosed;
    this.clock = new GroupClock(this, releases);
    this.level = new LevelRecorder(node, outbound);
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command) {
    return submit(command, Outbound.NO_DEADLINE);
  }

  @Override
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration timeout) {
    fast.observe(command, this);
    Supplier<CompletableFuture<List<Outcome>>> submission = () -> submitNow(command, timeout);
    return switch (command) {
      case BrokerCommand.Publish _, BrokerCommand.Settle _ -> admission.admit(command, submission);
      case BrokerCommand.Create(String topic, var options) ->
          sizes.requireRoom(topic, options, submission);
      case BrokerCommand.Change(String topic, var options) ->
          sizes
              .requireRoom(topic, options, submission)
              .thenCompose(changed -> RetentionEnforcer.enforce(this, topic, changed));
      case BrokerCommand.Subscribe wish -> {
        level.precede(timeout);
        yield WallTimeConverter.startsInTime(wish)
            ? node.read(machine -> machine.locate(wish), Read.LINEARIZABLE)
                .thenCompose(located -> subscribe(located, timeout))
            : subscribe(wish, timeout);
      }
      case BrokerCommand.Schedule _ -> admission.admit(command, () -> schedule(command, timeout));
      case BrokerCommand.Delete _,
          BrokerCommand.Trim _,
          BrokerCommand.ReadAhead _,
          BrokerCommand.Load _,
          BrokerCommand.Seek _,
          BrokerCommand.Describe _,
          BrokerCommand.DropGroup _,
          BrokerCommand.Clock _,
          BrokerCommand.Ask _,
          BrokerCommand.Answer _,
          BrokerCommand.OpenSession _,
          BrokerCommand.KeepAlive _,
          BrokerCommand.CloseSession _,
          BrokerCommand.Resume _,
          BrokerCommand.Restrict _,
          BrokerCommand.Unsubscribe _,
          BrokerCommand.Upgrade _,
          BrokerCommand.Dismiss _,
          BrokerCommand.Requeue _,
          BrokerCommand.Tick _ ->
          admission.admit(command, submission);
    };
  }

  /** Submits a command of a restore, without waiting for memory. */
  CompletableFuture<List<Outcome>> load(BrokerCommand command) {
    if (command instanceof BrokerCommand.Schedule && !knowsTime) {
      return clock.tell().thenRun(() -> knowsTime = true).thenCompose(told -> submit(command));
    }
    return command instanceof BrokerCommand.Schedule ? submit(command) : submitNow(command);
  }

  private CompletableFuture<List<Outcome>> subscribe(
      BrokerCommand.Subscribe wish, Duration timeout) {
    return wish.credits() == 1
        ? submitNow(wish, timeout)
        : node.read(machine -> machine.core().meanMessageBytes(wish.pattern()), Read.LOCAL)
            .thenCompose(bytes -> submitNow(credits.fit(wish, bytes), timeout));
  }

  /** The first message for later needs the time in the log. */
  private CompletableFuture<List<Outcome>> schedule(BrokerCommand command, Duration timeout) {
    if (knowsTime) {
      return submitNow(command, timeout);
    }
    // A replica that has just started has not applied its log yet.
    return node.read(machine -> machine.core().level(), Read.LINEARIZABLE)
        .thenCompose(
            level -> level > 1 ? CompletableFuture.completedFuture(null) : clock.tell().thenRun(() -> {}))
        .thenCompose(
            told -> {
              knowsTime = true;
              return submitNow(command, timeout);
            });
  }

  CompletableFuture<List<Outcome>> submitNow(BrokerCommand command) {
    return submitNow(command, Outbound.NO_DEADLINE);
  }

  private CompletableFuture<List<Outcome>> submitNow(BrokerCommand command, Duration timeout) {
    CompletableFuture<List<Outcome>> future = outbound.submit(command, timeout);
    future.whenComplete(
        (outcomes, error) -> {
          if (error != null) {
            node.failure()
                .ifPresentOrElse(cause -> listeners.end(cause.getMessage()), this::checkRemoval);
          }
        });
    return future;
  }

  /** Reads if there is no leader, since the failure of a read tells a removal from an outage. */
  private void checkRemoval() {
    if (node.status().leader().isEmpty() && checking.compareAndSet(false, true)) {
      node.read(machine -> true, Read.LINEARIZABLE)
          .whenComplete(
              (answered, error) -> {
                checking.set(false);
                if (error != null && FinalFailureClassifier.isHopeless(error)) {
                  listeners.removed(FailureInspector.cause(error).getMessage());
                }
              });
    }
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    return node.read(machine -> machine.core().topics(pattern), Read.LINEARIZABLE);
  }

  @Override
  public CompletableFuture<List<BrokerCommand.Subscribe>> subscriptions(
      Collection<String> sessions) {
    return node.read(machine -> machine.core().subscriptions(sessions), Read.LOCAL);
  }

  @Override
  public boolean opensSessionsInOrder() {
    return true;
  }

  /** The sessions of clients on this node. */
  ClientSessionAuthorizer sessions() {
    return offered.sessions();
  }

  /** Why this replica cannot serve processes outside of the group now; empty if it can. */
  Optional<String> trouble() {
    if (node.failure().isPresent()) {
      return node.failure().map(Throwable::getMessage);
    }
    return node.status().leader().isPresent()
        ? Optional.empty()
        : Optional.of("this member of the group knows no leader");
  }

  /** Ends the services for processes outside the group with this broker. */
  void offer(BrokerService commands, SessionFeed effects) {
    offered = commands;
    feed = effects;
  }

  LevelRecorder level() {
    return level;
  }

  GroupClock clock() {
    return clock;
  }

  /** Returns whether this broker is closed, or its replica has stopped. */
  boolean hasEnded() {
    return closed || node.failure().isPresent();
  }

  @Override
  public long windowBytes() {
    return outbound.windowBytes();
  }

  @Override
  public void listen(String session, Listener listener) {
    listeners.add(session, listener);
  }

  @Override
  public void forget(String session) {
    listeners.remove(session);
  }

  /** Closes this node's sessions, so that others need not wait for their leases, and leaves. */
  @Override
  public void close() {
    closed = true;
    releases.close();
    offered.close();
    feed.close();
    listeners.sessions().forEach(session -> submit(new BrokerCommand.CloseSession(session)));
    outbound.close(
        () -> {
          whenClosed.run();
          node.close();
          listeners.end("the topics are closed");
        });
  }
}
