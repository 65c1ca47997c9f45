package io.quorate.consensus.raft;

import io.quorate.consensus.raft.client.GroupClient;
import io.quorate.consensus.raft.client.MemberRouter;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.evolution.EvolvingCodec;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Accesses a group from a process outside it: for programs that start and stop often, or that are
 * too many to vote.
 *
 * <pre>{@code
 * RaftClient<Long, Long> counter =
 *     RaftClient.open(environment, "counter", members, Codec.LONG, Codec.LONG);
 * CompletableFuture<Long> sum = counter.submit(5L);
 * }</pre>
 *
 * <p>The client sends commands to the leader if it can reach it. For other requests it uses one
 * member at a time, and the next one if that does not answer; a command is still applied only once.
 * This node's transport must know the addresses of the members. Futures complete and fail as those
 * of {@link RaftNode} do. Thread-safe.
 *
 * @param <C> the type of commands
 * @param <R> the type of results
 */
public final class RaftClient<C, R> implements Lifecycle {
  private final GroupClient<C, R> client;

  /**
   * The answer of a member's state machine.
   *
   * @param index the index of the newest entry included in the answer; see {@link Read#atLeast}
   */
  public record Answer(long index, byte[] bytes) {}

  private RaftClient(GroupClient<C, R> client) {
    this.client = client;
  }

  /**
   * Opens a client for the group called {@code group}. {@code members} are some of its members: at
   * least one more than may be down at a time. The client learns later members from them.
   */
  public static <C, R> RaftClient<C, R> open(
      Environment environment,
      String group,
      Collection<NodeId> members,
      Codec<C> commands,
      Codec<R> results) {
    return open(environment, group, members, commands, results, RaftOptions.defaults());
  }

  /**
   * As above.
   *
   * @param options only the time-outs, {@code maxCommandBytes} and {@code maxQueuedBytes} are used
   */
  public static <C, R> RaftClient<C, R> open(
      Environment environment,
      String group,
      Collection<NodeId> members,
      Codec<C> commands,
      Codec<R> results,
      RaftOptions options) {
    return new RaftClient<>(
        new GroupClient<>(
            new MemberRouter(environment, group, members, options),
            EvolvingCodec.forValues(commands),
            EvolvingCodec.forValues(results),
            environment.callbackExecutor()));
  }

  /** The members that this client knows: the latest voters, then those that it began with. */
  public List<NodeId> members() {
    return client.router().members();
  }

  /** The environment of this node. */
  public Environment environment() {
    return client.router().environment();
  }

  /** As {@link RaftNode#submit}. */
  public CompletableFuture<R> submit(C command) {
    ReplyFuture<R> reply = new ReplyFuture<>(environment());
    client.submit(command, reply::settle);
    return reply;
  }

  /**
   * Calls {@link StateMachine#answer} with {@code question} on a member.
   *
   * @throws IllegalArgumentException if {@code question} is too large for one message
   */
  public CompletableFuture<Answer> ask(byte[] question, Read mode) {
    return ReplyFuture.of(environment(), client.ask(question, mode));
  }

  /**
   * Completes once a member has answered and knows a leader, however long that takes. Fails if this
   * client is closed first.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(environment(), client.router().ready());
  }

  /** Completes once this client or its environment is closed, and no operation is pending. */
  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(environment(), client.ended());
  }

  /** Fails pending operations; the group is not affected. Idempotent. */
  @Override
  public void close() {
    client.close();
  }
}
