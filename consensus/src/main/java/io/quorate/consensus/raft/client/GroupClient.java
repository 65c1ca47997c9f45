package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.ProposalCallback;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.flow.AnswerSizeEstimator;
import io.quorate.core.flow.BudgetClaim;
import io.quorate.core.lifecycle.ClosingStage;
import io.quorate.core.lifecycle.InFlightTable;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.SendQueue;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * Sends commands and questions to a group from a process outside it. Answers arrive on the loop of
 * Raft, so the library's own steps never wait for a thread that user code can occupy. Thread-safe.
 *
 * @param <C> the type of commands
 * @param <R> the type of results
 */
public final class GroupClient<C, R> {
  private static final int TICKS_PER_TIMEOUT = 24;
  private static final int TIMEOUTS_PER_ATTEMPT = 4;

  /** An upper bound for the header of a request. */
  private static final int HEADER_BYTES = 16;

  /** Answers below this size take about as much of the link as their requests, and never wait. */
  private static final int SMALL_BYTES = 512;

  private final MemberRouter router;
  private final LargeReadRouter largeReads;
  private final RaftOptions options;
  private final Scope scope;
  private final Codec<R> results;
  private final Executor decoder;
  private final long tickNanos;
  private final int maxQuestionBytes;
  private final CommandSubmitter<C, R> commands;
  private final InFlightTable<Query> queries;
  private final SendQueue<Query> reads;
  private final AnswerSizeEstimator answers = new AnswerSizeEstimator();
  private final Registration ending;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Creates a client of the library's own state machine, whose results are decoded on the loop. */
  public GroupClient(MemberRouter router, Codec<C> commands, Codec<R> results) {
    this(router, commands, results, true, Runnable::run);
  }

  /** Creates a client with a user's codecs; {@code decoder} decodes and passes on the results. */
  public GroupClient(MemberRouter router, Codec<C> commands, Codec<R> results, Executor decoder) {
    this(router, commands, results, false, decoder);
  }

  private GroupClient(
      MemberRouter router, Codec<C> commands, Codec<R> results, boolean own, Executor decoder) {
    Environment environment = router.environment();
    EventLoop loop = environment.eventLoop(ClientService.LOOP);
    this.router = router;
    this.largeReads = router.largeReads();
    this.options = router.options();
    this.scope = router.scope();
    this.results = Objects.requireNonNull(results, "results");
    this.decoder = decoder;
    this.tickNanos = options.electionTimeout().toNanos() / TICKS_PER_TIMEOUT;
    this.maxQuestionBytes =
        ClientService.of(environment).channel().maxPayloadBytes() - HEADER_BYTES;
    this.commands =
        new CommandSubmitter<>(
            new Routes(), loop, Objects.requireNonNull(commands, "commands"), own, options);
    this.reads = SendQueue.forReads(environment, scope, new QuerySender());
    // A node may open thousands of groups, whose first reads must not wait for each other.
    answers.saw(0);
    this.queries =
        new InFlightTable<Query>(loop, this::begin, this::failPending)
            .expiring(scope::nowNanos, Query::expire);
    this.ending =
        ClosingStage.COMPONENTS.add(
            environment,
            () -> {
              end();
              return CompletableFuture.completedFuture(null);
            });
  }

  /** The router of this client. */
  public MemberRouter router() {
    return router;
  }

  /** As {@link CommandSubmitter#hasPendingCommands}. */
  public boolean hasPendingCommands() {
    return commands.hasPendingCommands();
  }

  /** As {@link CommandSubmitter#windowBytes}. */
  public long windowBytes() {
    return commands.windowBytes();
  }

  /** As {@link CommandSubmitter#submit}. */
  public void submit(C command, PendingCommand.Answer<? super R> answer) {
    commands.submit(command, false, answer);
  }

  /**
   * Asks the state machine of a member.
   *
   * @throws IllegalArgumentException if {@code question} is too large for one message
   */
  public CompletableFuture<RaftClient.Answer> ask(byte[] question, Read mode) {
    ByteWriter out = new ByteWriter();
    RemoteQueryCodec.write(out, Objects.requireNonNull(mode, "mode"), question);
    if (out.size() > maxQuestionBytes) {
      throw new IllegalArgumentException(
          "question of " + out.size() + " bytes, at most " + maxQuestionBytes);
    }
    Query query = new Query(out.toByteArray(), mode);
    query.expireAt(scope.nowNanos() + options.operationTimeout().toNanos());
    queries.submit(query);
    return query.result;
  }

  /** Fails pending operations; the group is not affected. Idempotent. */
  public void close() {
    ending.close();
    end();
  }

  /** Completes once this client has closed and has failed its pending operations. */
  public CompletableFuture<Void> ended() {
    return ended;
  }

  private void begin(List<Query> arrived) {
    if (arrived.size() > 1) {
      router.seekLeader();
    }
    arrived.forEach(Query::send);
  }

  private void end() {
    router.close();
    scope.finish(this::failPending);
  }

  private void failPending() {
    RaftStoppedException closed =
        new RaftStoppedException(router.group() + ": client closed", null);
    queries.close(closed.getMessage(), closed);
    commands.close(closed);
    reads.removeAll();
    reads.restart();
    ended.complete(null);
  }

  /** The bytes that the next answer counts against the node's budget. */
  private int answerBytes() {
    return answers.bytes() < SMALL_BYTES ? 0 : answers.bytes();
  }

  private final class QuerySender implements SendQueue.Sender<Query> {
    @Override
    public int bytes(Query query) {
      return query.linkBytes;
    }

    @Override
    public void send(List<Query> batch) {
      batch.forEach(Query::transmit);
    }

    @Override
    public boolean hasEnded(Query query) {
      return query.isDone();
    }

    @Override
    public boolean isLate(Query query, long neededNanos) {
      // The estimate is twice the usual latency. A late read has no effect, so it needs less
      // margin.
      return query.leftNanos() <= neededNanos * 2 / 3;
    }

    @Override
    public void refuse(Query query) {
      query.fail(new RefusedException("overloaded: earlier reads are still under way"));
    }
  }

  /** A question, which is repeated with other members until its deadline. Owned by the loop. */
  private final class Query extends InFlightTable.Operation {
    private final CompletableFuture<RaftClient.Answer> result = new CompletableFuture<>();
    private final byte[] body;
    private final Read mode;
    private int linkBytes;

    Query(byte[] body, Read mode) {
      this.body = body;
      this.mode = mode;
    }

    void send() {
      if (leftNanos() <= 0) {
        return;
      }
      linkBytes = awaitsIndex() ? 0 : answerBytes();
      if (awaitsIndex() || isServedHere() || reads.admits(linkBytes)) {
        transmit();
      } else {
        reads.add(this);
        reads.drain();
      }
    }

    long leftNanos() {
      return isDone() ? 0 : deadlineNanos() - scope.nowNanos();
    }

    /** A member may wait long for an index, which must not hold up other reads. */
    private boolean awaitsIndex() {
      return mode instanceof Read.AtLeast atLeast && atLeast.index() > 0;
    }

    private boolean isServedHere() {
      return linkBytes > 0 && largeReads.hasOwnReplica();
    }

    /** Weaker reads stay with one member, so that they do not go back in time. */
    private boolean takesTurns() {
      return mode instanceof Read.Linearizable && linkBytes > 0;
    }

    private NodeId chooseReplica(NodeId self) {
      if (isServedHere()) {
        return self;
      }
      return takesTurns() ? largeReads.next(linkBytes) : router.choose();
    }

    void transmit() {
      long leftNanos = Math.max(1, leftNanos());
      long timeoutNanos = options.operationTimeout().toNanos();
      long leastNanos = TIMEOUTS_PER_ATTEMPT * options.electionTimeout().toNanos();
      // A member that waits for an index may take long; one that confirms its leadership may fail.
      long maxWaitNanos =
          mode instanceof Read.AtLeast
              ? timeoutNanos
              : Math.max(
                  leastNanos, Math.min(timeoutNanos / 2, leastNanos + reads.expectedNanos()));
      // Any member would have to ask the leader, so small answers come from the leader itself.
      boolean isSmall = mode instanceof Read.Linearizable && answerBytes() == 0;
      NodeId self = router.environment().self();
      NodeId host = isSmall ? router.chooseLeader() : chooseReplica(self);
      BudgetClaim claim = reads.sent(host.equals(self) ? 0 : linkBytes);
      byte[] payload = router.header(ClientService.QUESTION, host).bytes(body).toByteArray();
      Duration timeout = Duration.ofNanos(Math.min(leftNanos, maxWaitNanos));
      long sentNanos = scope.nowNanos();
      CompletableFuture<byte[]> attempt =
          mode instanceof Read.Linearizable
              ? router.attemptRead(host, payload, answerBytes(), timeout, this::answered)
              : router.attempt(host, payload, timeout, this::answered);
      attempt.whenComplete((answer, error) -> {
        claim.ended(error == null);
        if (error == null) {
          answers.saw(answer.length);
          if (takesTurns() && !host.equals(self)) {
            largeReads.answered(host, sentNanos, 2L * answer.length >= linkBytes);
          }
          router.answered(host, mode instanceof Read.Linearizable);
          answered(answer);
          return;
        }
        // An attempt that the deadline cut short would hide the reason of the failures.
        if (leftNanos >= Math.min(maxWaitNanos, timeoutNanos) / 2
            || deadlineNanos() - scope.nowNanos() > 0) {
          router.failed(host, error);
        }
        if (takesTurns()) {
          largeReads.pause();
        }
        scope.later(tickNanos, this::send);
      });
    }

    private void answered(byte[] bytes) {
      RaftClient.Answer answer;
      try {
        answer = RemoteQueryCodec.read(bytes);
      } catch (RefusedException e) {
        fail(e);
        return;
      } catch (MalformedException e) {
        fail(new RefusedException("answer of a member is not readable", e));
        return;
      }
      if (queries.remove(this)) {
        result.complete(answer);
      }
    }

    /** Fails a tick later, so that the error can name the failure of the last attempt. */
    void expire() {
      String index =
          mode instanceof Read.AtLeast atLeast && atLeast.index() > 0
              ? "index " + atLeast.index() + " has not been applied, or "
              : "";
      String late = "no answer within " + options.operationTimeout() + ": " + index;
      scope.finishAfter(tickNanos, () -> abort(late + router.whyNoAnswer(), null));
    }

    @Override
    protected boolean mayHaveTakenEffect() {
      return false;
    }

    @Override
    protected void fail(OperationException failure) {
      if (end()) {
        result.completeExceptionally(failure);
      }
    }
  }

  /** Sends commands through the router. Owned by the loop. */
  private final class Routes implements CommandSubmitter.Routes<R> {
    private boolean ticking;

    @Override
    public long nowNanos() {
      return scope.nowNanos();
    }

    @Override
    public Environment environment() {
      return router.environment();
    }

    @Override
    public Scope scope() {
      return router.scope();
    }

    @Override
    public boolean freesMemory() {
      return true;
    }

    @Override
    public long firstSequence() {
      return FirstSequenceGenerator.first(router.environment());
    }

    @Override
    public Optional<NodeId> leader() {
      return Optional.of(router.chooseLeader());
    }

    @Override
    public String whyNoLeader() {
      return router.whyNoAnswer();
    }

    @Override
    public void awake() {
      if (!ticking) {
        ticking = true;
        tick();
      }
    }

    private void tick() {
      if (commands.isIdle()) {
        ticking = false;
        return;
      }
      scope.schedule(tickNanos, this::tick);
      commands.expire();
      commands.retry();
    }

    @Override
    public void send(
        NodeId host, List<Proposal> batch, List<? extends ProposalCallback<R>> completions) {
      router.seekLeader();
      ByteWriter out = router.header(ClientService.COMMANDS, host);
      ForwardedBatchCodec.writeBatch(out, batch);
      Consumer<byte[]> tell =
          answer ->
              decoder.execute(() -> ForwardedBatchCodec.tell(answer, results, batch, completions));
      router
          .attempt(
              host,
              out.toByteArray(),
              commands.timeout(options.electionTimeout().multipliedBy(TIMEOUTS_PER_ATTEMPT), batch),
              tell)
          .whenComplete((answer, error) -> {
            if (error != null) {
              router.failed(host, error);
              OperationException cause = ClientService.operationFailure(error);
              completions.forEach(completion -> completion.failed(cause));
            } else {
              router.answered(host, true);
              tell.accept(answer);
            }
          });
    }
  }
}
