package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.apply.SessionExpiredException;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.replica.KeyedCommand;
import io.quorate.consensus.replica.LateResultCommand;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.lifecycle.InFlightTable;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.SendQueue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Sends the application's commands to the current leader, and retries until they are applied or
 * time out. All commands of one node belong to one session, so that an attempt that did reach the
 * log is not applied a second time.
 *
 * <p>Commands that arrive while others are in progress share the next batch.
 */
public final class CommandSubmitter<C, R> {
  private static final int OVERHEAD_BYTES = 64;

  /** Heap that a waiting command takes besides its bytes: measured, including its future. */
  private static final int MEMORY_BYTES = 320;

  /** All commands that wait in this process may take this part of the memory for data. */
  private static final int PART_OF_BUDGET = 2;

  /**
   * Waiting commands may take this part even if the memory is full, provided that memory will soon
   * be freed.
   */
  private static final int RESERVED_PART = 4;

  private static final long MIN_PAUSE_NANOS = 1_000_000;
  private static final long MAX_PAUSE_NANOS = 500_000_000;

  private static final int MAX_USUAL_BYTES = 4 << 10;

  /** Three copies of a command at 8 Mbit/s. */
  private static final long NANOS_PER_BYTE = 3_000;

  /** Replicas keep the results of all commands after an unanswered one, so the wait is limited. */
  private static final int MAX_AFTER_EXTENDED = 10_000;

  private static final String OVERLOADED = "overloaded: earlier commands are still under way";

  public static final int MAX_BATCH_BYTES = 512 << 10;

  private final Routes<R> routes;
  private final EventLoop loop;
  private final Codec<C> codec;
  private final boolean own;
  private final RaftOptions options;
  private final long timeoutNanos;

  /** In the order of their sequence numbers. */
  private final InFlightTable<PendingCommand<R>> operations;

  private final MemoryBudget budget;
  private final MemoryBudget.Account memory;

  /**
   * The size of the previous command, as an estimate for the next; a correct estimate saves a copy.
   * All callers write this without synchronization, since a wrong estimate costs only a copy.
   */
  private int usualBytes = 64;

  /** True once a command had less time than usual. */
  private volatile boolean shortened;

  private final SendQueue<PendingCommand<R>> ready;

  /** Commands that are sent before {@link #ready}, even if there is no room. */
  private final List<PendingCommand<R>> urgent = new ArrayList<>();

  private final CommandBatchDelay batchDelay;
  private final OvertakenCommandFilter<R> overtaken;

  /** True if commands have returned to {@link #ready}, behind later ones that were held. */
  private boolean unsorted;

  /** The destination that {@link #canSend} has found; null if there is none. */
  private NodeId leader;

  /** The destination of the commands that are under way; null before the first. */
  private NodeId destination;

  /**
   * True if an attempt has failed or the destination has changed, until no command is under way.
   */
  private boolean interrupted;

  /** True if an attempt has had no answer since the commands were last interrupted. */
  private boolean unanswered;

  /** The newest command under way that delays the others; null if there is none. */
  private PendingCommand<R> awaited;

  private long session;
  private boolean opening;
  private long nextSequence;

  /**
   * The time between attempts while the leader refuses commands. It grows, since large commands
   * would otherwise fill the network.
   */
  private long pauseNanos;

  /** The end of the present pause, if {@link #pauseNanos} is not 0. */
  private long resumeNanos;

  /** True if a command was applied since the last refusal. */
  private volatile boolean applied;

  /** The route by which commands leave this node. Used on the group's loop. */
  public interface Routes<R> {
    long nowNanos();

    /** The scope of the group or its client. */
    Scope scope();

    /** The number of the first command, see {@link FirstSequenceGenerator}. */
    long firstSequence();

    Optional<NodeId> leader();

    /** The reason why no leader is known, for a caller that has waited for one. */
    default String whyNoLeader() {
      return "no leader";
    }

    /** The environment of this node. */
    Environment environment();

    /**
     * Returns whether a full heap gets room again by itself: the state is on disk or on other
     * nodes, or snapshots will shorten the logs. Any thread.
     */
    boolean freesMemory();

    /** The usual time of a sync of this node's log; 0 if it is unknown, or there is no log. */
    default long syncNanos() {
      return 0;
    }

    /** A local problem, after a semicolon, to append to the error of a timeout; or nothing. */
    default String trouble() {
      return "";
    }

    /**
     * Signals that commands are waiting, so {@link CommandSubmitter#retry} and {@link
     * CommandSubmitter#expire} must be called periodically.
     */
    void awake();

    /** Sends {@code batch} to {@code leader}, and reports each outcome to its completion. */
    void send(NodeId leader, List<Proposal> batch, List<? extends ProposalCallback<R>> completions);
  }

  /**
   * Creates a client. Unless the codec is the library's {@code own}, each command is decoded again
   * as a check, since an undecodable command in the log would stop all replicas.
   */
  public CommandSubmitter(
      Routes<R> routes, EventLoop loop, Codec<C> codec, boolean own, RaftOptions options) {
    this.routes = routes;
    this.loop = loop;
    this.operations =
        new InFlightTable<>(
            loop,
            this::begin,
            () -> close(new RaftStoppedException("the environment is closed", null)));
    this.codec = codec;
    this.own = own;
    this.options = options;
    this.timeoutNanos = options.operationTimeout().toNanos();
    this.ready = SendQueue.forWrites(routes.environment(), routes.scope(), new CommandSender());
    this.batchDelay = new CommandBatchDelay(routes.scope(), this::drain);
    this.overtaken = new OvertakenCommandFilter<>(codec);
    this.nextSequence = routes.firstSequence();
    this.budget = MemoryBudget.of(routes.environment());
    this.memory = budget.account("waiting commands");
  }

  /**
   * Submits {@code command}, and reports the outcome to {@code answer} exactly once.
   *
   * @param frees whether it is accepted while memory is full, since it makes room
   * @throws IllegalArgumentException if it is too large, or cannot be read back
   */
  public void submit(C command, boolean frees, PendingCommand.Answer<? super R> answer) {
    submit(command, frees, timeoutNanos, answer);
  }

  /**
   * As above, for a caller that waits for up to {@code withinNanos}, if that is less than usual.
   */
  public void submit(
      C command, boolean frees, long withinNanos, PendingCommand.Answer<? super R> answer) {
    byte[] bytes = encode(Objects.requireNonNull(command, "command"));
    if (bytes.length > options.maxCommandBytes()) {
      throw new IllegalArgumentException(
          "split the value or command, or see RaftOptions.maxCommandBytes: command of "
              + bytes.length
              + " bytes, at most "
              + options.maxCommandBytes());
    }
    if (withinNanos < timeoutNanos) {
      shortened = true;
    }
    long deadlineNanos = routes.nowNanos() + Math.min(timeoutNanos, withinNanos);
    PendingCommand<R> operation = new PendingCommand<>(this, bytes, deadlineNanos, answer);
    if (command instanceof LateResultCommand late) {
      operation.extraNanos = late.extraNanos();
      operation.urgent = late.isUrgent();
      operation.ofLease = late.isOfLease();
    }
    operation.mayOvertake =
        command instanceof KeyedCommand keyed && !operation.ofLease && keyed.frees();
    String refusal = takeRoom(operation, frees || operation.ofLease || operations.isClosed());
    if (refusal.isEmpty()) {
      operations.submit(operation);
    } else {
      operation.end();
      answer.settle(null, new RefusedException(refusal));
    }
  }

  /** Counts the bytes of {@code operation}, or returns the reason why it cannot wait here. */
  private String takeRoom(PendingCommand<R> operation, boolean frees) {
    int length = operation.command.length;
    long maxBytes = options.maxQueuedBytes();
    String refusal = "";
    // Each lease has one command under way, which bounds their number.
    long allowedBytes = operation.ofLease ? Long.MAX_VALUE : maxBytes + OVERHEAD_BYTES;
    if (!operations.admit(operation, length + OVERHEAD_BYTES, allowedBytes)) {
      refusal = "more than " + maxBytes + " bytes are waiting";
    } else if (frees) {
      memory.add(length + MEMORY_BYTES);
    } else if (memory.useBytes() > budget.limitBytes() / PART_OF_BUDGET) {
      refusal = tooMany();
    } else if (routes.freesMemory()
        && memory.useBytes() + length <= budget.limitBytes() / RESERVED_PART) {
      memory.add(length + MEMORY_BYTES);
    } else if (!memory.take(length + MEMORY_BYTES)) {
      refusal = routes.freesMemory() ? tooMany() : memory.shortage();
    }
    return refusal;
  }

  private String tooMany() {
    return "the commands that wait for a result take "
        + (memory.useBytes() >> 20)
        + " MiB of "
        + (budget.limitBytes() >> 20)
        + " MiB for data: wait for some of them before you submit more";
  }

  private byte[] encode(C command) {
    ByteWriter out = new ByteWriter(usualBytes);
    codec.write(out, command);
    usualBytes = Math.min(out.size(), MAX_USUAL_BYTES);
    byte[] bytes = out.finish();
    if (!own) {
      try {
        codec.read(new ByteReader(bytes));
      } catch (RuntimeException e) {
        throw new IllegalArgumentException(
            "the codec cannot read the command that it wrote: " + command, e);
      }
    }
    return bytes;
  }

  /** Returns whether no command waits for anything. On the loop. */
  public boolean isIdle() {
    return operations.isEmpty() && !opening;
  }

  /** Returns whether any submitted command has not ended. Any thread. */
  public boolean hasPendingCommands() {
    return operations.size() > 0;
  }

  /** The bytes of commands that may be in flight; further ones wait here. Any thread. */
  public long windowBytes() {
    return ready.limitBytes();
  }

  /** Retries the refused commands. */
  public void retry() {
    drain();
  }

  /**
   * Handles a change of the leader. Commands that were sent to another leader are resent without
   * waiting for an answer that may never come. If both attempts reach the log, the session
   * deduplicates them.
   */
  public void leaderChanged() {
    opening = false;
    pauseNanos = 0;
    takeBackAll();
    drain();
  }

  private void takeBackAll() {
    ready.restart();
    batchDelay.abandon();
    for (PendingCommand<R> operation : operations.all()) {
      if (operation.underWay) {
        operation.underWay = false;
        operation.uncertain = true;
        enqueue(operation);
      }
    }
    unsorted = true;
  }

  /** Fails the commands that have timed out. */
  public void expire() {
    List<PendingCommand<R>> overdue = operations.takeLate(routes.nowNanos());
    if (overdue.isEmpty()) {
      return;
    }
    String limit = shortened ? " in time" : " within " + options.operationTimeout();
    // Many commands fail at once, and an exception takes more memory than a command, so they share
    // one exception.
    OperationException shared = null;
    PendingCommand<R> before = null;
    for (PendingCommand<R> late : overdue) {
      if (before == null
          || before.mayHaveTakenEffect() != late.mayHaveTakenEffect()
          || before.refusal != late.refusal) {
        shared =
            late.mayHaveTakenEffect()
                ? new IndeterminateException("no answer" + limit + routes.trouble())
                : new RefusedException("not accepted" + limit + ": " + whyNot(late));
      }
      before = late;
      late.fail(shared);
    }
  }

  /** Returns whether replicas can afford to keep the results from {@code unanswered} on. */
  boolean canAwait(PendingCommand<R> unanswered) {
    return nextSequence - unanswered.sequence <= MAX_AFTER_EXTENDED;
  }

  /** The reason why {@code late} has not been accepted until now. */
  private String whyNot(PendingCommand<R> late) {
    return late.refusal != null
        ? late.refusal.getMessage()
        : ready.isHeld() ? OVERLOADED : routes.whyNoLeader();
  }

  /** Fails all pending and future commands. */
  public void close(OperationException cause) {
    operations.close(cause.getMessage(), cause);
    ready.removeAll();
    urgent.clear();
    ready.restart();
  }

  public void ended(PendingCommand<R> operation, boolean successful) {
    if (successful && !applied) {
      applied = true;
    }
    memory.release(operation.command.length + MEMORY_BYTES);
    endBatch(operation, successful);
    batchDelay.answered(operation);
  }

  private void endBatch(PendingCommand<R> operation, boolean successful) {
    BudgetClaim batch = operation.batch;
    if (batch != null) {
      // The answer to a repeated command may belong to any attempt, so it measures nothing.
      batch.ended(successful && !operation.uncertain);
    }
  }

  /**
   * The time to wait for the answer to an attempt: {@code least}, or longer on a slow path. A large
   * command gets more time, since small ones reveal nothing about the rate of the path.
   */
  public Duration timeout(Duration least, List<Proposal> batch) {
    int largestBytes = 0;
    for (Proposal proposal : batch) {
      largestBytes = Math.max(largestBytes, proposal.payload().length);
    }
    long nanos = Math.min(timeoutNanos / 2, least.toNanos() + ready.expectedNanos());
    return Duration.ofNanos(Math.max(least.toNanos(), nanos) + largestBytes * NANOS_PER_BYTE);
  }

  /** Retries after a failed attempt, unless that could apply the command twice. */
  void attemptFailed(PendingCommand<R> operation, OperationException cause) {
    if (!loop.inLoop()) {
      operations.execute(() -> attemptFailed(operation, cause));
      return;
    }
    if (operation.isDone() || !operation.underWay) {
      return;
    }
    operation.underWay = false;
    endBatch(operation, false);
    batchDelay.abandon();
    operation.uncertain |= cause.mayHaveTakenEffect();
    operation.refusal = cause;
    operation.wasRefused = !cause.mayHaveTakenEffect();
    interrupted = true;
    unanswered |= cause.mayHaveTakenEffect();
    if (!cause.mayHaveTakenEffect()) {
      pause();
    }
    if (cause instanceof SessionExpiredException) {
      if (operation.uncertain) {
        operation.fail(new IndeterminateException("the session expired before the answer", cause));
        return;
      }
      if (operation.session == session) {
        session = 0;
      }
    }
    enqueue(operation);
    unsorted = true;
  }

  private void pause() {
    long nowNanos = routes.nowNanos();
    if (!isPaused(nowNanos)) {
      pauseNanos = applied ? 0 : Math.min(2 * pauseNanos, MAX_PAUSE_NANOS);
      pauseNanos = Math.max(pauseNanos, MIN_PAUSE_NANOS);
      resumeNanos = nowNanos + pauseNanos;
      applied = false;
    }
  }

  private boolean isPaused(long nowNanos) {
    return pauseNanos > 0 && nowNanos - resumeNanos < 0;
  }

  private void begin(List<PendingCommand<R>> arrived) {
    arrived.forEach(this::number);
    arrived.forEach(this::enqueue);
    batchDelay.arrived(arrived.size(), ready.expectedNanos() / 2, routes.syncNanos());
    proceed();
  }

  private void number(PendingCommand<R> operation) {
    operation.sequence = nextSequence++;
    if (operation.mayOvertake) {
      overtaken.add(operation);
    }
  }

  private void enqueue(PendingCommand<R> operation) {
    if (operation.urgent) {
      urgent.add(operation);
    } else {
      ready.add(operation);
    }
  }

  private void drain() {
    operations.drain();
    proceed();
  }

  private void proceed() {
    if (!urgent.isEmpty() && canSend()) {
      List<PendingCommand<R>> sending = new ArrayList<>(urgent);
      sending.removeIf(PendingCommand::isDone);
      urgent.clear();
      send(sending);
    }
    ready.drain();
    PendingCommand<R> oldest = operations.oldest();
    overtaken.dropThrough(oldest == null ? Long.MAX_VALUE : oldest.sequence);
    if (oldest != null) {
      routes.awake();
    }
  }

  /** Returns whether a leader takes commands now. Opens a session if there is none. */
  private boolean canSend() {
    leader = isPaused(routes.nowNanos()) ? null : routes.leader().orElse(null);
    if (leader != null && session == 0) {
      openSession();
      return false;
    }
    return leader != null;
  }

  /**
   * Returns whether commands may go to {@link #leader} without overtaking others. After a failure
   * or a change of the destination, that is so once no command is under way. The commands at a
   * silent member are taken back instead of being awaited.
   */
  private boolean keepsOrder() {
    if (!leader.equals(destination)) {
      interrupted = true;
      if (unanswered) {
        unanswered = false;
        takeBackAll();
      }
    }
    if (interrupted) {
      if (awaited == null || !delaysOthers(awaited)) {
        awaited = null;
        operations.all().stream().filter(this::delaysOthers).forEach(each -> awaited = each);
      }
      if (awaited != null) {
        return false;
      }
      interrupted = false;
      unanswered = false;
      destination = leader;
    }
    return true;
  }

  private boolean delaysOthers(PendingCommand<R> operation) {
    return operation.underWay && !operation.urgent && !operation.isDone();
  }

  private final class CommandSender implements SendQueue.Sender<PendingCommand<R>> {
    @Override
    public int bytes(PendingCommand<R> operation) {
      return operation.command.length + OVERHEAD_BYTES;
    }

    @Override
    public void send(List<PendingCommand<R>> batch) {
      CommandSubmitter.this.send(batch);
    }

    @Override
    public boolean isReady() {
      boolean isReady =
          (ready.isHeld() || !batchDelay.holds(ready.bytes())) && canSend() && keepsOrder();
      if (isReady && unsorted) {
        List<PendingCommand<R>> all = ready.removeAll();
        all.sort(Comparator.comparingLong(operation -> operation.sequence));
        overtaken.failOvertaken(all);
        all.forEach(ready::add);
        unsorted = false;
      }
      return isReady;
    }

    @Override
    public boolean hasEnded(PendingCommand<R> operation) {
      return operation.isDone();
    }

    @Override
    public boolean isLate(PendingCommand<R> operation, long neededNanos) {
      long leftNanos = operation.deadlineNanos() - routes.nowNanos();
      boolean isFirstAttempt = operation.refusal == null && !operation.uncertain;
      return isFirstAttempt
          && !operation.ofLease
          && leftNanos < Math.min(timeoutNanos / 2, neededNanos);
    }

    @Override
    public void refuse(PendingCommand<R> operation) {
      operation.fail(new RefusedException(OVERLOADED));
    }
  }

  private void send(List<PendingCommand<R>> sending) {
    PendingCommand<R> oldest = operations.oldest();
    long lowest = oldest == null ? 0 : oldest.sequence;
    List<Proposal> batch = new ArrayList<>(sending.size());
    List<PendingCommand<R>> sent = new ArrayList<>(sending.size());
    int bytes = 0;
    for (PendingCommand<R> operation : sending) {
      if (bytes > 0 && bytes + operation.command.length > MAX_BATCH_BYTES) {
        send(batch, sent, bytes);
        batch = new ArrayList<>();
        sent = new ArrayList<>();
        bytes = 0;
      }
      bytes += operation.command.length + OVERHEAD_BYTES;
      operation.session = session;
      operation.underWay = true;
      operation.wasRefused = false;
      batch.add(
          Proposal.command(
              session,
              operation.sequence,
              Math.min(lowest, operation.sequence),
              operation.command));
      sent.add(operation);
    }
    if (!batch.isEmpty()) {
      send(batch, sent, bytes);
    }
  }

  private void send(List<Proposal> batch, List<PendingCommand<R>> sent, int bytes) {
    PendingCommand<R> last = sent.get(sent.size() - 1);
    last.batch = ready.sent(bytes);
    batchDelay.sent(last);
    if (last.isDone()) {
      // The answer to an earlier attempt has arrived on another thread.
      endBatch(last, false);
    }
    routes.send(leader, batch, sent);
  }

  private void openSession() {
    if (opening) {
      return;
    }
    opening = true;
    // Measures the path before commands can fill it.
    BudgetClaim batch = ready.sent(OVERHEAD_BYTES);
    ProposalCallback<R> opened =
        new ProposalCallback<>() {
          @Override
          public void applied(long index, R result) {
            batch.ended(true);
            operations.execute(() -> opened(index));
          }

          @Override
          public void failed(OperationException cause) {
            batch.ended(false);
            operations.execute(() -> opening = false);
          }
        };
    routes.send(leader, List.of(Proposal.openSession()), List.of(opened));
  }

  private void opened(long id) {
    opening = false;
    if (session == 0) {
      session = id;
    }
    drain();
  }
}
