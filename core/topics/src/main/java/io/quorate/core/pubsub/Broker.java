package io.quorate.core.pubsub;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.host.LocalBroker;
import io.quorate.core.pubsub.host.RemoteBroker;
import io.quorate.core.wal.WriteAheadLog;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Stores the topics of a {@link MessageBus}, in this process or on other nodes. Applications do not
 * implement this interface. Thread-safe.
 *
 * <p>The brokers that this interface opens keep all messages in the heap, and refuse new ones while
 * the {@code MemoryBudget} is full. A durable broker also keeps room for a snapshot on its disk. A
 * remote broker accepts messages up to the frame size of the transport.
 */
public interface Broker extends AutoCloseable {
  /**
   * Opens a broker in this process. Its messages are lost when it closes.
   *
   * @param name distinguishes the brokers of a node; a {@linkplain io.quorate.core.NodeId name} of
   *     at most 48 characters
   */
  static Broker openInMemory(Environment environment, String name) {
    return LocalBroker.inMemory(environment, name);
  }

  /**
   * Opens a broker in this process that logs every command to {@code wal}, on one disk, and answers
   * only after the command is synced. Messages, positions of groups and sequence numbers of
   * producers survive crashes and power failures, for topics of all kinds. Uses the logical logs
   * {@code logId} and {@code logId + 1}.
   *
   * <p>After every {@code snapshotBytes} of commands, a snapshot replaces the earlier commands. If
   * the log fails, the broker closes.
   *
   * @param name distinguishes the brokers of a node; a {@linkplain io.quorate.core.NodeId name} of
   *     at most 40 characters
   * @param snapshotBytes at least 1; 64 MiB is a good value, more makes opening slower
   * @return the broker with its recovered state; completes on its event loop, or fails if the log
   *     is damaged
   */
  static CompletableFuture<Broker> openDurable(
      Environment environment, String name, WriteAheadLog wal, long logId, long snapshotBytes) {
    return LocalBroker.durable(environment, name, wal, logId, snapshotBytes);
  }

  /**
   * The broker that {@code host} offers to others by {@link BrokerHost#open} under {@code name}.
   * One for each name on a node; buses may share it. Outlives restarts of the host.
   *
   * @param timeout for a command to be answered, attempts and waiting included; at least 1 ms
   * @throws IllegalStateException if this node has or hosts a broker of the name already
   */
  static Broker remote(Environment environment, NodeId host, String name, Duration timeout) {
    return new RemoteBroker(environment, host, name, timeout);
  }

  /**
   * The status of the topics that match {@code pattern}, by name, after all earlier commands.
   *
   * @return fails as refused if this broker does not tell, or the answer is too large for its way
   */
  default CompletableFuture<List<TopicStatus>> topics(TopicPattern pattern) {
    return CompletableFuture.failedFuture(
        new RefusedException("this broker cannot list its topics"));
  }

  /** Releases what it holds; commands are refused from now on. May be called twice. */
  @Override
  void close();
}
