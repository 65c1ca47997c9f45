package io.quorate.consensus.topic;

import io.quorate.consensus.replica.FinalRefusalException;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.MemoryBudget;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.flow.BatchPacer;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.InFlightTable;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.pubsub.host.BrokerMemoryLimiter;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Brings one node's commands into the log, in order and several at a time: what has gathered while
 * batches are under way becomes the next batch. See {@link Streams} for how the order is kept.
 *
 * <p>Only a few batches are in progress by default, so that further commands form a batch. Without
 * that limit, the simulated throughput of 200 topics falls to a fifth.
 *
 * <p>The Raft client counts the batches against the node's budget. Commands beyond its window wait
 * here, because the client's refusal of a batch would also waste all batches behind it.
 */
final class Outbound {
  /** The time-out of a caller that has no deadline. */
  static final Duration NO_DEADLINE = Duration.ofNanos(Long.MAX_VALUE);

  private static final int OVERHEAD_BYTES = 16;

  /** The Raft client gets this many windows, so that it does not run dry between two answers. */
  private static final int WINDOWS = 2;

  /** A bus may fill this fraction of the queue with overlapping batches. */
  private static final int PARTS_OF_QUEUE = 4;

  /** Batches are copied several times, so a window has at most this fraction of the memory. */
  private static final int PARTS_OF_BUDGET = 16;

  private static final long REPEAT_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /** The additional time that a command waits for room in the log. */
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(4);

  /** A command fails this time before the bus gives up, which does not know the reason. */
  private static final long MARGIN_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The least time for an attempt, since an attempt without an answer is indeterminate. */
  private static final long ATTEMPT_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Messages that have waited for this time let other commands pass. */
  private static final long OVERTAKE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** The time that closing waits for commands that were given before. */
  private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** A command that waits. */
  private final class Pending extends InFlightTable.Operation {
    final byte[] command;
    final long givenNanos = clock.monotonicNanos();

    /** The end of the time to send the command again after a refusal. */
    final long lastNanos;

    final CompletableFuture<List<Outcome>> future = new CompletableFuture<>();
    boolean sent;

    Pending(byte[] command, long timeoutNanos) {
      long queueNanos = options.queueTimeout().toNanos();
      this.command = command;
      this.lastNanos = givenNanos + Math.min(queueNanos + TIMEOUT_NANOS, timeoutNanos);
      // The deadline applies until the command is sent for the first time.
      expireAt(givenNanos + Math.min(queueNanos, timeoutNanos));
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return sent;
    }

    @Override
    protected void fail(OperationException failure) {
      release(this).completeExceptionally(failure);
    }

    long size() {
      return command.length + OVERHEAD_BYTES;
    }
  }

  /** Submits batches to the replicated log. */
  interface Log {
    /**
     * Applies {@code batch} once, or fails as Raft does.
     *
     * @param withinNanos the time after which the attempt should have ended
     */
    CompletableFuture<TopicResult> submit(TopicCommand batch, long withinNanos);
  }

  /** Commands that are under way together. */
  private static final class Batch {
    final long number;
    final List<Pending> content;

    /** True if it has come before its predecessor and is to be sent again. */
    boolean waiting;

    /** The time and the size of its last attempt. */
    long sentNanos;

    long sentBytes;

    Batch(long number, List<Pending> content) {
      this.number = number;
      this.content = content;
    }
  }

  private final String stream;
  private final Scope scope;
  private final Clock clock;
  private final TopicsOptions options;
  private final Log log;
  private final LongSupplier windowBytes;
  private final InFlightTable<Pending> commands;
  private volatile boolean closing;

  /** The rest belongs to the loop. */
  private final Deque<Pending> queue = new ArrayDeque<>();

  /** In the order of their numbers. */
  private final Deque<Batch> underWay = new ArrayDeque<>();

  private final BatchPacer pacer = new BatchPacer();

  /** The bytes of the attempts that have not ended. */
  private long sentBytes;

  /** True while a timer will call {@link #drain} for a batch that is not full. */
  private boolean pacing;

  private long lastNumber;
  private Runnable whenEmpty;

  /** Creates an instance for a log without a window. */
  Outbound(String stream, EventLoop loop, Clock clock, TopicsOptions options, Log log) {
    this(stream, loop, clock, options, log, () -> Integer.MAX_VALUE);
  }

  /**
   * @param stream unique for ever
   * @param windowBytes the bytes that the Raft client may have in flight now
   */
  Outbound(
      String stream,
      EventLoop loop,
      Clock clock,
      TopicsOptions options,
      Log log,
      LongSupplier windowBytes) {
    this.stream = stream;
    this.scope = new Scope(loop, clock, "the topics");
    this.commands =
        new InFlightTable<>(loop, this::begin, this::abandon)
            .expiring(clock::monotonicNanos, this::expire);
    this.clock = clock;
    this.options = options;
    this.log = log;
    this.windowBytes = windowBytes;
  }

  /** For one broker of this node on the topics called {@code name}. */
  static Outbound of(
      Environment environment,
      String name,
      TopicsOptions options,
      Log log,
      LongSupplier windowBytes) {
    long mostBytes = MemoryBudget.of(environment).limitBytes() / PARTS_OF_BUDGET;
    // A simulation repeats the number for topics that are opened again.
    long once =
        environment.random("topics/" + name).nextLong() + environment.clock().monotonicNanos();
    return new Outbound(
        String.format(Locale.ROOT, "s%016x", once),
        environment.eventLoop("topics"),
        environment.clock(),
        options,
        log,
        () -> Math.min(mostBytes, windowBytes.getAsLong()));
  }

  /** See {@link io.quorate.core.pubsub.host.WindowedBroker#windowBytes}. */
  long windowBytes() {
    long spareBytes = options.maxQueuedBytes() - options.maxCommandBytes();
    return Math.min(windowBytes.getAsLong(), spareBytes / PARTS_OF_QUEUE);
  }

  /** Submits {@code command} for a caller that waits for up to {@code timeout}. */
  CompletableFuture<List<Outcome>> submit(BrokerCommand command, Duration timeout) {
    return submit(BrokerCommand.CODEC.encode(command), timeout.toNanos());
  }

  CompletableFuture<List<Outcome>> submit(byte[] command, long timeoutNanos) {
    if (closing) {
      return refused("the topics are closed");
    }
    if (command.length > options.maxCommandBytes()) {
      return refused(
          "a command of " + command.length + " bytes, at most " + options.maxCommandBytes());
    }
    Pending pending =
        new Pending(command, timeoutNanos - Math.min(MARGIN_NANOS, timeoutNanos / 2));
    if (!commands.admit(pending, pending.size(), options.maxQueuedBytes())) {
      return refused("more than " + options.maxQueuedBytes() + " bytes wait for the leader");
    }
    commands.submit(pending);
    return pending.future;
  }

  TopicsOptions options() {
    return options;
  }

  /** The bytes of commands that have no answer yet. */
  long queuedBytes() {
    return commands.size();
  }

  private static CompletableFuture<List<Outcome>> refused(String why) {
    return CompletableFuture.failedFuture(new RefusedException(why));
  }

  /**
   * Refuses commands from now on. Those given before go their way for a while; then, or when there
   * are none any more, calls {@code whenEmpty}, which must end what is under way.
   */
  void close(Runnable whenEmpty) {
    closing = true;
    scope.finish(
        () -> {
          this.whenEmpty = whenEmpty;
          scope.finishAfter(GRACE_NANOS, this::endNow);
          commands.drain();
          drain();
        });
  }

  private void endNow() {
    Runnable end = whenEmpty;
    whenEmpty = null;
    while (!queue.isEmpty()) {
      queue.pollFirst().abort("the topics are closed", null);
    }
    if (end != null) {
      end.run();
    }
  }

  /** Fails all commands, since the loop has ended. */
  private void abandon() {
    queue.clear();
    commands.close("the environment is closed", null);
  }

  private void begin(List<Pending> arrived) {
    queue.addAll(arrived);
    drain();
  }

  private void drain() {
    Batch first = underWay.peekFirst();
    if (first != null && first.waiting) {
      first.waiting = false;
      send(first, 0);
    }
    refuseHopeless();
    while (!queue.isEmpty() && (underWay.size() < options.maxBatchesUnderWay() || mayExceed())) {
      long roomBytes = WINDOWS * windowBytes.getAsLong() - sentBytes;
      if (roomBytes <= 0) {
        break;
      }
      long after = underWay.isEmpty() ? 0 : underWay.peekLast().number;
      Batch batch = next(take(roomBytes));
      underWay.addLast(batch);
      send(batch, after);
    }
    if (underWay.isEmpty() && whenEmpty != null) {
      endNow();
    }
  }

  /**
   * Returns whether the next batch may exceed the number of batches under way: a long link needs
   * many of them. Limits that the application has set stay in force.
   */
  private boolean mayExceed() {
    TopicsOptions usual = TopicsOptions.defaults();
    return options.batchBytes() == usual.batchBytes()
        && options.maxBatchesUnderWay() == usual.maxBatchesUnderWay()
        && (fillsBatch() || isDue())
        && underWay.stream().noneMatch(batch -> batch.waiting);
  }

  private boolean fillsBatch() {
    long bytes = 0;
    for (Pending each : queue) {
      bytes += each.size();
      if (bytes > options.batchBytes()) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether a batch that is not full may leave now; if it may soon, sets a timer. */
  private boolean isDue() {
    long waitNanos =
        pacer.waitNanos(
            underWay.getFirst().sentNanos, underWay.getLast().sentNanos, clock.monotonicNanos());
    if (waitNanos > 0 && waitNanos != BatchPacer.UNTIL_ANSWERED && !pacing) {
      pacing = true;
      scope.later(
          waitNanos,
          () -> {
            pacing = false;
            drain();
          });
    }
    return waitNanos == 0;
  }

  /** Under overload, the oldest commands would use the link and still end without an answer. */
  private void refuseHopeless() {
    long endNanos =
        clock.monotonicNanos() + Math.min(TIMEOUT_NANOS / 2, 2 * pacer.latencyNanos());
    while (!underWay.isEmpty() && !queue.isEmpty() && queue.peekFirst().lastNanos - endNanos < 0) {
      queue.pollFirst().abort("overloaded: earlier commands are still under way", null);
    }
  }

  private List<Pending> take(long roomBytes) {
    List<Pending> content = new ArrayList<>();
    long bytes = 0;
    while (!queue.isEmpty()) {
      bytes += queue.peekFirst().size();
      if (bytes > Math.min(roomBytes, options.batchBytes()) && !content.isEmpty()) {
        break;
      }
      Pending next = queue.pollFirst();
      next.expireNever();
      next.sent = true;
      content.add(next);
    }
    return content;
  }

  private void send(Batch batch, long after) {
    List<TopicCommand.Part> content =
        batch.content.stream().map(pending -> new TopicCommand.Part(pending.command)).toList();
    long now = clock.monotonicNanos();
    long leftNanos =
        batch.content.stream().mapToLong(pending -> pending.lastNanos - now).min().orElseThrow();
    batch.sentNanos = now;
    batch.sentBytes = batch.content.stream().mapToLong(Pending::size).sum();
    sentBytes += batch.sentBytes;
    CompletableFuture<TopicResult> sent;
    try {
      sent =
          log.submit(
              new TopicCommand(stream, batch.number, after, content),
              Math.max(ATTEMPT_NANOS, leftNanos));
    } catch (IllegalArgumentException e) {
      sent = CompletableFuture.failedFuture(new RefusedException(e.getMessage(), e));
    }
    scope.then(sent, (result, error) -> answered(batch, result, error));
  }

  private void answered(Batch batch, TopicResult result, Throwable error) {
    sentBytes -= batch.sentBytes;
    if (result instanceof TopicResult.Applied) {
      pacer.answered(batch.sentNanos, clock.monotonicNanos());
    }
    if (result instanceof TopicResult.OutOfOrder) {
      batch.waiting = true;
      drain();
      return;
    }
    boolean isFinal = FailureInspector.cause(error) instanceof FinalRefusalException;
    if (isFinal && batch.content.size() > 1) {
      batch.waiting = true;
      if (batch == underWay.peekFirst()) {
        halve(batch);
      }
      drain();
      return;
    }
    if (result == null && !isFinal && mayRepeat(batch, error)) {
      batch.waiting = true;
      overtakeMessages();
      scope.finishAfter(REPEAT_NANOS, this::drain);
      return;
    }
    underWay.remove(batch);
    if (result instanceof TopicResult.Applied applied) {
      for (int i = 0; i < batch.content.size(); i++) {
        release(batch.content.get(i)).complete(applied.outcomes().get(i));
      }
      sendWaiting();
    } else {
      OperationException failure = failure(result, error);
      batch.content.forEach(pending -> pending.fail(failure));
      if (!isFinal && failure instanceof RefusedException refused) {
        // Another attempt would end long after the callers' time.
        underWay.removeIf(later -> later.waiting && refuseLate(later, refused));
      }
    }
    drain();
  }

  /**
   * Sends all waiting batches again. If they went one at a time, each new batch would arrive before
   * its predecessor, and be sent twice too.
   */
  private void sendWaiting() {
    long after = 0;
    for (Batch batch : List.copyOf(underWay)) {
      if (batch.waiting) {
        batch.waiting = false;
        send(batch, after);
      }
      after = batch.number;
    }
  }

  /**
   * Moves commands that need no memory before messages, which may be waiting for it. Otherwise
   * subscribers could not acknowledge, and a full topic would never become empty. During a change
   * of leader, the order remains: a subscriber's results are stored before its acknowledgement.
   */
  private void overtakeMessages() {
    long sinceNanos = underWay.peekFirst().content.get(0).givenNanos;
    if (clock.monotonicNanos() - sinceNanos < OVERTAKE_NANOS
        || !underWay.stream().allMatch(batch -> batch.waiting)) {
      return;
    }
    // None of these batches has been applied, so their commands can be distributed again.
    List<Pending> all = new ArrayList<>();
    underWay.forEach(batch -> all.addAll(batch.content));
    all.addAll(queue);
    Set<Pending> first = new LinkedHashSet<>();
    for (Pending each : all) {
      if (!BrokerMemoryLimiter.storesMessages(each.command)) {
        if (BrokerCommand.mayGrowState(each.command)) {
          // A new topic, on which later commands may depend.
          break;
        }
        first.add(each);
      }
    }
    if (first.isEmpty()) {
      return;
    }
    List<Batch> before = List.copyOf(underWay);
    List<Pending> queued = List.copyOf(queue);
    underWay.clear();
    queue.clear();
    queue.addAll(first);
    while (!queue.isEmpty()) {
      underWay.addLast(waiting(take(Long.MAX_VALUE)));
    }
    for (Batch batch : before) {
      List<Pending> rest = new ArrayList<>(batch.content);
      rest.removeAll(first);
      if (!rest.isEmpty()) {
        underWay.addLast(waiting(rest));
      }
    }
    queued.stream().filter(each -> !first.contains(each)).forEach(queue::addLast);
  }

  /** Takes one number for each command, so that the batch can be {@linkplain #halve halved}. */
  private Batch next(List<Pending> content) {
    lastNumber += content.size();
    return new Batch(lastNumber, content);
  }

  /** Divides the first batch, to find the command that the group will always refuse. */
  private void halve(Batch batch) {
    List<Pending> front = batch.content.subList(0, batch.content.size() / 2);
    int behind = batch.content.size() - front.size();
    Batch half = new Batch(batch.number - behind, new ArrayList<>(front));
    front.clear();
    half.waiting = true;
    underWay.addFirst(half);
  }

  private Batch waiting(List<Pending> content) {
    Batch batch = next(content);
    batch.waiting = true;
    return batch;
  }

  /**
   * Returns whether {@code batch} waits for room in the log: for memory, since a snapshot frees it
   * soon, or for a leader. Refuses its commands whose time is up, unless that is all of them.
   */
  private boolean mayRepeat(Batch batch, Throwable error) {
    if (!(FailureInspector.cause(error) instanceof RefusedException refused)
        || refused.getCause() instanceof IllegalArgumentException
        || closing) {
      return false;
    }
    long now = clock.monotonicNanos();
    return batch.content.stream().anyMatch(pending -> pending.lastNanos - now > 0)
        && !refuseLate(batch, refused);
  }

  /** Refuses the commands of {@code batch} whose time is up; returns whether none is left. */
  private boolean refuseLate(Batch batch, RefusedException refused) {
    long now = clock.monotonicNanos();
    List<Pending> late =
        batch.content.stream().filter(pending -> pending.lastNanos - now <= 0).toList();
    batch.content.removeAll(late);
    late.forEach(pending -> pending.fail(refused));
    return batch.content.isEmpty();
  }

  private static OperationException failure(TopicResult result, Throwable error) {
    if (result instanceof TopicResult.Superseded) {
      return new RefusedException("a later command of this node was applied first");
    }
    return FailureInspector.ofOperation("no result", error);
  }

  private CompletableFuture<List<Outcome>> release(Pending pending) {
    commands.remove(pending);
    return pending.future;
  }

  private void expire(Pending late) {
    queue.remove(late);
    late.abort("no room in the log within " + options.queueTimeout(), null);
  }
}
