package io.quorate.replication.replica;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.replication.calls.BulkTransferPipeline;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Compares several sets of nodes with one peer, each in a {@link RepairExchange}. The exchanges
 * share their windows, and several run at once over a long round trip. The first failure ends all
 * of them. Owned by the table's event loop.
 */
final class RepairExchangeGroup {
  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(5);
  private static final long MAX_SUMMARY_BYTES = 4 << 20;
  private static final int MAX_AT_ONCE = 128;

  /** About the time that both sides need for one list of versions. */
  private static final long LIST_NANOS = 4_000_000;

  private static final int FIRST_GUESS_BYTES = 64 << 10;

  final Tools tools;
  final NodeId peer;
  final Pace pace;

  /** Carries hashes and versions. */
  final BulkTransferPipeline summaries;

  /** Carries values. Separate, so that quick summaries do not shorten their time-out. */
  final BulkTransferPipeline cells;

  /** The size of the last list of versions. */
  int listBytes = FIRST_GUESS_BYTES;

  /** True if this node fetches nothing, so that it needs no room on its disk. */
  boolean onlyOffers;

  private final boolean isOldCopy;
  private final Deque<List<NodeId>> sets = new ArrayDeque<>();
  private final CompletableFuture<RepairExchange.Result> result = new CompletableFuture<>();
  private RepairExchange.Result sum;
  private boolean needsPushes = true;
  private int running;

  /** The components that all exchanges of one replica share. */
  static final class Tools {
    final Environment environment;
    final EventLoop loop;
    final CellTable table;
    final PendingWriteGuard pending;
    final Arrival arrival;
    final PeerChannel channel;
    final SkippedValueReporter skippedValues;
    final RepairSourceArbiter arbiter;
    private final RequestTimeouts summaries;
    private final RequestTimeouts cells;

    Tools(
        Environment environment,
        EventLoop loop,
        PendingWriteGuard pending,
        Arrival arrival,
        PeerChannel channel,
        SkippedValueReporter skippedValues,
        RepairSourceArbiter arbiter) {
      this.environment = environment;
      this.loop = loop;
      this.table = pending.table();
      this.pending = pending;
      this.arrival = arrival;
      this.channel = channel;
      this.skippedValues = skippedValues;
      this.arbiter = arbiter;
      this.summaries = new RequestTimeouts(environment.clock(), MIN_TIMEOUT);
      this.cells = new RequestTimeouts(environment.clock(), MIN_TIMEOUT);
    }
  }

  /**
   * Prepares the comparison with {@code peer}.
   *
   * @param isOldCopy whether keys here may have been deleted since: those that a serving peer has
   *     forgotten are dropped instead of given to it
   */
  RepairExchangeGroup(Tools tools, NodeId peer, Pace pace, boolean isOldCopy) {
    this.tools = tools;
    this.peer = peer;
    this.pace = pace;
    this.isOldCopy = isOldCopy;
    CongestionWindow window = CongestionWindow.of(tools.environment);
    this.cells =
        new BulkTransferPipeline(tools.channel, tools.cells, peer, window, tools.loop)
            .inBackground(tools.environment);
    this.summaries =
        new BulkTransferPipeline(
                tools.channel,
                tools.summaries,
                peer,
                new CongestionWindow(Math.min(MAX_SUMMARY_BYTES, window.maxBytes())),
                tools.loop)
            .inBackground(tools.environment);
  }

  /** Compares {@code all}. The result has {@code standing} if there is no set. */
  CompletableFuture<RepairExchange.Result> run(
      Collection<List<NodeId>> all, RepairMessage.Standing standing) {
    sets.addAll(all);
    sum = new RepairExchange.Result(standing, 0, 0, 0, 0);
    beginMore();
    return result;
  }

  /** Lets the comparison succeed even if the peer does not store the keys that it lacks. */
  RepairExchangeGroup pushingIfPossible() {
    needsPushes = false;
    return this;
  }

  /** Sets {@link #onlyOffers}. */
  RepairExchangeGroup onlyOffering() {
    onlyOffers = true;
    return this;
  }

  /** Sends cells to the peer, and completes with its answer. */
  CompletableFuture<byte[]> push(byte[] question, byte[] receipt) {
    CompletableFuture<byte[]> answer = cells.store(question, receipt);
    // Anti-entropy repeats a push that fails.
    return needsPushes
        ? answer
        : answer.exceptionally(failure -> RepairMessage.CODEC.encode(new RepairMessage.Taken()));
  }

  /** Begins as many exchanges as the round trip allows. */
  void beginMore() {
    while (!sets.isEmpty() && running < atOnce() && !isOver()) {
      running++;
      new RepairExchange(this, sets.poll(), isOldCopy)
          .run()
          .thenAccept(its -> {
            running--;
            sum = sum.plus(its);
            beginMore();
          })
          .exceptionally(failure -> {
            fail(failure);
            return null;
          });
    }
    if (sets.isEmpty() && running == 0) {
      result.complete(sum);
    }
  }

  /** The number of lists that fill the shortest round trip; 1 within a data centre. */
  int atOnce() {
    return (int) Math.max(1, Math.min(MAX_AT_ONCE, shortestNanos() / LIST_NANOS));
  }

  long shortestNanos() {
    return tools.summaries.shortestNanos(peer);
  }

  long nowNanos() {
    return tools.environment.clock().monotonicNanos();
  }

  void fail(Throwable failure) {
    result.completeExceptionally(failure);
  }

  boolean isOver() {
    return result.isDone();
  }
}
