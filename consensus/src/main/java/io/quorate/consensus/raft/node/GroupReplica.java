package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.apply.PendingQuery;
import io.quorate.consensus.raft.storage.SnapshotFiles;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.consensus.replica.ReadDelayCallback;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** Gives state machines of this library access to their group. */
public final class GroupReplica<C, R> implements InternalReplica<C, R> {
  private final Environment environment;
  private final String group;
  private final Optional<Storage> files;
  private final Executor writer;
  private final int maxCommandBytes;
  private final GroupState<C, R> state;
  private final LocalRequestRouter<C, R> requestRouter;
  private final PublishedGroupStatus<C, R> publishedStatus;

  /** True if this process had the group open before. */
  private final boolean reopened;

  GroupReplica(
      GroupState<C, R> state,
      LocalRequestRouter<C, R> requestRouter,
      PublishedGroupStatus<C, R> publishedStatus,
      boolean reopened) {
    RaftNodeResources node = state.node();
    this.environment = node.environment();
    this.group = state.name();
    this.files = node.options().durable() ? Optional.of(node.storage()) : Optional.empty();
    this.writer = node.blocking();
    this.maxCommandBytes = node.options().maxCommandBytes();
    this.state = state;
    this.requestRouter = requestRouter;
    this.publishedStatus = publishedStatus;
    this.reopened = reopened;
  }

  @Override
  public Environment environment() {
    return environment;
  }

  @Override
  public String group() {
    return group;
  }

  @Override
  public Optional<Storage> files() {
    return files;
  }

  @Override
  public String directory() {
    return SnapshotFiles.directory(group);
  }

  @Override
  public boolean isFromEarlierProcess(long index) {
    return !reopened && publishedStatus.wasLoaded(index);
  }

  @Override
  public boolean hasPendingCommands() {
    return requestRouter.hasPendingCommands();
  }

  @Override
  public long windowBytes() {
    return requestRouter.windowBytes();
  }

  @Override
  public int maxCommandBytes() {
    return maxCommandBytes;
  }

  @Override
  public Executor writer() {
    return writer;
  }

  @Override
  public CompletableFuture<R> submit(C command, long withinNanos) {
    CompletableFuture<R> future = new CompletableFuture<>();
    requestRouter.submit(
        command,
        withinNanos,
        (result, failure) -> FutureCombinators.settle(future, result, failure));
    return future;
  }

  @Override
  public <T> CompletableFuture<T> submit(C command, Function<? super R, ? extends T> answer) {
    ReplyFuture<T> reply = new ReplyFuture<>(environment);
    requestRouter.submit(
        command,
        (result, failure) -> reply.settle(failure == null ? answer.apply(result) : null, failure));
    return reply;
  }

  @Override
  public <T> CompletableFuture<T> readAsync(Supplier<CompletionStage<T>> query, Read mode) {
    ReplyFuture<T> reply = new ReplyFuture<>(environment);
    requestRouter.read(
        PendingQuery.async(reply, query, Supplier::get, Objects.requireNonNull(mode, "mode")));
    return reply;
  }

  @Override
  public <T> CompletableFuture<T> readInternally(
      Supplier<T> query, Read mode, ReadDelayCallback delays) {
    CompletableFuture<T> result = new CompletableFuture<>();
    requestRouter.readLater(
        new PendingQuery<>(result, query, Supplier::get, mode).reportingTo(delays));
    return result;
  }

  @Override
  public <T> CompletableFuture<T> readInternallyAsync(
      Supplier<CompletionStage<T>> query, Read mode, ReadDelayCallback delays) {
    CompletableFuture<T> result = new CompletableFuture<>();
    requestRouter.readLater(
        PendingQuery.async(result, query, Supplier::get, mode).reportingTo(delays));
    return result;
  }

  @Override
  public void damaged(CorruptionException damage) {
    state.applier().damaged(damage);
  }

  @Override
  public EventLoop loop() {
    return state.node().loop();
  }

  @Override
  public long fitting(long bytes) {
    return state.memory().recentBytes(bytes);
  }

  @Override
  public void follow(Consumer<RaftStatus> follower) {
    if (!state.scope().offer(() -> publishedStatus.follow(follower))) {
      // The environment is closed, so the status no longer changes.
      follower.accept(publishedStatus.status());
    }
  }

  @Override
  public void closeWithGroup(Registration registration) {
    state.closed.whenComplete((done, never) -> registration.close());
  }

  @Override
  public OptionalLong confirmedNanos() {
    return state.confirmedNanos();
  }
}
