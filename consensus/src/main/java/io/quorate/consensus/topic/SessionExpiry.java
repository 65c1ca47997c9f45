package io.quorate.consensus.topic;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.Role;
import io.quorate.core.Environment;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Farewell;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends silent sessions on the leader, a moment before every replica would do so by itself. Only the
 * deliveries that subscribers are processing then count as failed; see {@link Farewell}.
 */
final class SessionExpiry {
  private static final Logger log = LoggerFactory.getLogger(SessionExpiry.class);
  static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  /** Time for the commands to enter the log. */
  private static final long AHEAD_MILLIS = 1_000;

  private final Environment environment;
  private final RaftNode<TopicCommand, TopicResult, TopicMachine> node;
  private final RaftBroker broker;

  /**
   * The latest known log time, and the time when it was read; accessed with the state, one thread
   * at a time.
   */
  private long seenMillis = -1;

  private long seenTerm;
  private long seenAtNanos;
  private volatile boolean hasMessagesForLater;

  SessionExpiry(
      Environment environment,
      RaftNode<TopicCommand, TopicResult, TopicMachine> node,
      RaftBroker broker) {
    this.environment = environment;
    this.node = node;
    this.broker = broker;
  }

  /** Ends the sessions that are about to expire, if this node leads. */
  CompletableFuture<?> look() {
    RaftStatus status = node.status();
    if (status.role() != Role.LEADER) {
      return CompletableFuture.completedFuture(null);
    }
    return node.read(machine -> farewell(machine, status.term()), Read.LOCAL)
        .whenComplete((farewell, failure) -> {
          if (failure == null) {
            farewell.commands().forEach(this::submit);
            if (hasMessagesForLater) {
              broker.clock().leads(status.term(), environment.clock());
            }
          }
        });
  }

  /** Log time advances with the leader's clock, and is only visible when an entry is applied. */
  private Farewell farewell(TopicMachine machine, long term) {
    long now = environment.clock().monotonicNanos();
    long latestMillis = machine.core().nowMillis();
    if (latestMillis != seenMillis || term != seenTerm) {
      seenMillis = latestMillis;
      seenTerm = term;
      seenAtNanos = now;
    }
    hasMessagesForLater = machine.core().level() > 1;
    long passedMillis = TimeUnit.NANOSECONDS.toMillis(now - seenAtNanos);
    return machine.core().farewell(latestMillis + passedMillis, AHEAD_MILLIS);
  }

  private void submit(BrokerCommand command) {
    environment.faults().reached("topics.farewell");
    broker
        .submit(command)
        .whenComplete((outcomes, failure) -> {
          if (failure != null) {
            // The replicas then end the session by themselves.
            log.debug("silent session not ended in time command={}", command, failure);
          }
        });
  }
}
