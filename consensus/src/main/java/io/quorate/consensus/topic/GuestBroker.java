package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.callback.Aside;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BrokerCommand;
import io.quorate.core.pubsub.Outcome;
import io.quorate.core.pubsub.TopicPattern;
import io.quorate.core.pubsub.TopicStatus;
import io.quorate.core.pubsub.host.BrokerService;
import io.quorate.core.pubsub.host.RemoteBroker;
import io.quorate.core.pubsub.host.WallTimes;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The replicated broker as seen by a process outside the group. Commands reach the group through
 * any member and are applied once. Messages come from one member. If it does not answer, the bus
 * opens a new session at another member and continues there.
 */
final class GuestBroker implements Broker {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** A member that takes four times as long to answer is avoided for a while. */
  private static final Duration ELECTION_TIMEOUT = Duration.ofMillis(150);

  private static final Duration LEAST_ATTEMPT = Duration.ofSeconds(1);
  private static final long SIZES_NANOS = 500_000_000;

  private final EventLoop loop;
  private final RaftClient<TopicCommand, TopicResult> group;
  private final Outbound outbound;
  private final RemoteBroker members;
  private final FittingCredits credits;

  /** Creates the broker for a bus whose calls end within {@code timeout}. */
  GuestBroker(Environment environment, String name, Collection<NodeId> members, Duration timeout) {
    // Half of the time-out leaves room for a second attempt. Finding the leader may take a second.
    Duration half = Collections.max(List.of(timeout.dividedBy(2), LEAST_ATTEMPT));
    RaftOptions usual = RaftOptions.defaults().withElectionTimeout(ELECTION_TIMEOUT);
    RaftOptions options =
        usual.withOperationTimeout(Collections.min(List.of(half, usual.operationTimeout())));
    this.loop = environment.eventLoop("topics");
    this.group =
        RaftClient.open(environment, name, members, TopicCommand.CODEC, TopicResult.CODEC, options);
    this.outbound =
        Outbound.of(
            environment,
            name,
            TopicsOptions.defaults(),
            (batch, withinNanos) -> group.submit(batch));
    this.members = new RemoteBroker(environment, group::members, hostedName(name), TIMEOUT);
    this.credits = FittingCredits.of(environment);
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
  public CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration patience) {
    // The member must know the receiver of the session's messages before the group has the session.
    // Members also check which commands the releases of all others support.
    boolean byMember =
        command instanceof BrokerCommand.OpenSession
            || command instanceof BrokerCommand.Schedule
            || command instanceof BrokerCommand.Change
            || command instanceof BrokerCommand.Delete;
    if (byMember) {
      return members.submit(command, patience);
    }
    if (command instanceof BrokerCommand.Subscribe wish) {
      return wish.credits() == 1
          ? subscribe(wish, patience)
          : meanBytes(wish.pattern())
              .thenCompose(bytes -> subscribe(credits.fit(wish, bytes), patience));
    }
    return command instanceof BrokerCommand.Create create
        ? outbound.requireRoom(
            this, create.topic(), create.options(), () -> outbound.submit(command, patience))
        : outbound.submit(command, patience);
  }

  /** Only members can convert a point in time to log time. */
  private CompletableFuture<List<Outcome>> subscribe(
      BrokerCommand.Subscribe wish, Duration patience) {
    return WallTimes.startsInTime(wish)
        ? members.submit(wish, patience)
        : outbound.submit(wish, patience);
  }

  /** The mean size of the messages; 0 if the member does not answer at once. */
  private CompletableFuture<Long> meanBytes(TopicPattern pattern) {
    CompletableFuture<Long> bytes = new CompletableFuture<>();
    topics(pattern)
        .whenComplete(
            (found, failure) ->
                bytes.complete(failure == null ? FittingCredits.meanBytes(found) : 0));
    Aside.after(loop, SIZES_NANOS, () -> bytes.complete(0L));
    return bytes;
  }

  @Override
  public CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    return members.topics(pattern);
  }

  @Override
  public void listen(String session, Listener listener) {
    members.listen(session, listener);
  }

  @Override
  public void forget(String session) {
    members.forget(session);
  }

  @Override
  public void close() {
    outbound.close(
        () -> {
          group.close();
          members.close();
        });
  }
}
