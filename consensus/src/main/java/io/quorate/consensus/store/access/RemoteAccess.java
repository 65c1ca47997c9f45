package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.client.GroupClient;
import io.quorate.consensus.raft.client.MemberRouter;
import io.quorate.consensus.replica.ResultDecodingMode;
import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;

/** Access to replicas on other nodes, for a process that has none. */
public final class RemoteAccess implements StoreAccess {
  private final GroupClient<StoreCommand, StoreResult> client;
  private final LongPollRouter pollRouter;
  private final ResultDecodingMode decoding;
  private final AtomicLong acknowledged = new AtomicLong();

  /** True if the last turn for a counter has allowed an addition. */
  private volatile boolean allowsAdditions;

  /** The last answer about the identity of the log; null before the first. */
  private volatile Long lastLogId;

  public RemoteAccess(MemberRouter router, ResultDecodingMode decoding) {
    this.client = new GroupClient<>(router, StoreCommand.CODEC, StoreResult.CODEC);
    this.pollRouter = new LongPollRouter(router);
    this.decoding = decoding;
  }

  @Override
  public Environment environment() {
    return client.router().environment();
  }

  @Override
  public RaftNode<?, ?, ?> node() {
    throw new IllegalStateException(environment().self() + " is outside the store's group");
  }

  @Override
  public <T> CompletableFuture<T> submit(StoreCommand command, Function<StoreResult, T> answer) {
    if (decoding == ResultDecodingMode.INTERNAL) {
      return submitInternally(command).thenApply(result -> answer.apply(noteAcknowledged(result)));
    }
    ReplyFuture<T> reply = new ReplyFuture<>(environment());
    client.submit(
        command,
        (result, failure) ->
            reply.settle(failure == null ? answer.apply(noteAcknowledged(result)) : null, failure));
    return reply;
  }

  @Override
  public CompletableFuture<StoreResult> submitInternally(StoreCommand command) {
    CompletableFuture<StoreResult> future = new CompletableFuture<>();
    client.submit(command, (result, failure) -> FutureCombinators.settle(future, result, failure));
    return future;
  }

  @Override
  public <T> CompletableFuture<T> get(byte[] key, Read mode, Function<StoreRecord, T> answer) {
    return decoding.decode(
        environment(),
        client.ask(StoreQueryCodec.record(key), mode),
        found -> answer.apply(StoreQueryCodec.readRecord(found.bytes())));
  }

  @Override
  public <T> CompletableFuture<T> scan(ScanRange range, Read mode, Function<Stretch, T> answer) {
    // Even the library's codecs take too long for the loop if there are many items.
    ResultDecodingMode scans =
        decoding == ResultDecodingMode.QUICK ? ResultDecodingMode.CALLBACK : decoding;
    return scans.decode(environment(), new RemoteScan(client, range).read(mode), answer);
  }

  @Override
  public CompletableFuture<Long> timeMillis(long index) {
    return decoding.decode(
        environment(),
        client.ask(StoreQueryCodec.time(), Read.atLeast(index)),
        answer -> StoreQueryCodec.readTime(answer.bytes()));
  }

  @Override
  public CompletableFuture<Moment> freeze() {
    return CompletableFuture.failedFuture(
        new RefusedException("only a member of the store's group can write a backup"));
  }

  @Override
  public Registration watch(long fromIndex, KeyFilter filter, PageReader reader) {
    Executor executor =
        decoding == ResultDecodingMode.INTERNAL
            ? environment().eventLoop(StoreService.LOOP)
            : environment().callbackExecutor();
    return new RemoteWatch(client, pollRouter, filter, reader, executor).begin(fromIndex);
  }

  @Override
  public CompletableFuture<TurnReply> turn(TurnRequest turn) {
    NodeId host = pollRouter.host();
    CompletableFuture<TurnReply> answer = new CompletableFuture<>();
    CompletableFuture<byte[]> request =
        pollRouter.request(
            turn.request(StoreService.header(StoreService.TURN, pollRouter.group())),
            TurnRequest.TIMEOUT);
    request.whenComplete((bytes, error) -> {
      TurnReply told = TurnReply.decode(bytes, error);
      if (told.answer() == TurnRequest.Answer.AGAIN) {
        // The member may be disconnected from the others.
        pollRouter.leave(host);
      }
      if (turn.shortcut() == TurnRequest.Answer.ADD && told.answer().isTurn()) {
        allowsAdditions = told.answer() == TurnRequest.Answer.ADD;
      }
      answer.complete(told);
    });
    answer.whenComplete((told, error) -> {
      if (answer.isCancelled()) {
        request.cancel(false);
      }
    });
    return answer;
  }

  @Override
  public CompletableFuture<Boolean> handOver(byte[] key, ReleasedValue released) {
    byte[] request =
        LockHandoverHandler.request(StoreService.RELEASED, pollRouter.group(), key, released);
    return pollRouter
        .request(request, LockHandoverHandler.TIMEOUT)
        .handle(LockHandoverHandler::wasTakenOver);
  }

  @Override
  public boolean allowsAdditions() {
    return allowsAdditions;
  }

  @Override
  public boolean hasPendingCommands() {
    return client.hasPendingCommands();
  }

  @Override
  public void decline(TurnRequest turn) {
    pollRouter.request(
        turn.request(StoreService.header(StoreService.DECLINED, pollRouter.group())),
        StoreService.AT_ONCE);
  }

  @Override
  public CompletableFuture<Long> logId() {
    return askLogId().exceptionallyCompose(error -> logIdOnceLed());
  }

  @Override
  public CompletableFuture<Long> lastLogId() {
    Long known = lastLogId;
    return known == null ? logId() : CompletableFuture.completedFuture(known);
  }

  /** Waits for a leader, or fails with the reason why there is none; then asks again. */
  private CompletableFuture<Long> logIdOnceLed() {
    return client
        .ask(StoreQueryCodec.time(), Read.LINEARIZABLE)
        .thenCompose(answer -> askLogId().exceptionally(RemoteAccess::refused));
  }

  private static Long refused(Throwable error) {
    Throwable cause = FailureInspector.cause(error);
    throw new RefusedException(cause.getMessage(), cause);
  }

  private CompletableFuture<Long> askLogId() {
    byte[] request = StoreService.header(StoreService.LOG, pollRouter.group()).toByteArray();
    return pollRouter
        .request(request, StoreService.AT_ONCE)
        .thenApply(bytes -> {
          long logId = new ByteReader(bytes).varint();
          lastLogId = logId;
          return logId;
        });
  }

  @Override
  public long appliedIndex() {
    return 0;
  }

  @Override
  public long acknowledgedIndex() {
    return acknowledged.get();
  }

  private StoreResult noteAcknowledged(StoreResult result) {
    acknowledged.setRelease(result.version());
    return result;
  }

  @Override
  public CompletableFuture<IndexAges> indexAges() {
    ByteWriter request = StoreService.header(StoreService.LOG, pollRouter.group()).bool(true);
    return pollRouter
        .request(request.toByteArray(), StoreService.AT_ONCE)
        .thenApply(bytes -> {
          ByteReader in = new ByteReader(bytes);
          in.varint();
          return IndexAges.read(in);
        });
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment(), client.ended());
  }

  @Override
  public void close() {

    client.close();
    pollRouter.close();
  }
}
