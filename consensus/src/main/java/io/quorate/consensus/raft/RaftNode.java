package io.quorate.consensus.raft;

import io.quorate.consensus.raft.admin.ManagedGroupRegistry;
import io.quorate.consensus.raft.apply.PendingQuery;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.Refusal;
import io.quorate.consensus.raft.node.RaftDriver;
import io.quorate.consensus.raft.node.RaftGroupHost;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.DurationClamp;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.lifecycle.LateRegistration;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * This node's part in one group. Safe for use by many threads.
 *
 * <p>What hangs on the futures runs on the {@linkplain io.quorate.core.Environment#callbackExecutor
 * callback executor} and may block; to wait for one on an event loop fails at once. Each is
 * completed exactly once, by its deadline, also when this node, the {@link Raft} or the environment
 * is closed; cancelling one does not undo the operation. A failure is a {@link RefusedException} (it
 * had no effect and never will) or an {@link IndeterminateException} (it may take effect, at most
 * once).
 *
 * <p>A leader whose disk is full or whose state machine hangs transfers its leadership. If most
 * nodes are full, reads and the deletions of a {@code ShrinkableStateMachine} continue, as do the
 * acknowledgements of topics. If a member cannot reach the leader for about 7 s, the leadership
 * moves to a voter that it can reach, and {@code doctor} names the broken link. If no voter reaches
 * all members, some members stay unavailable.
 *
 * <p>A node with an old copy of its directory normally catches up before it votes. It cannot detect
 * a snapshot of its whole machine, or a copy from before a change of members that can still reach
 * the former members.
 *
 * <p>To set the options of one group in a {@code Cluster}, open it without members through {@code
 * cluster.raft().group(name)}, and pass it to {@code cluster.follow}.
 *
 * @param <C> commands
 * @param <R> results
 * @param <M> the state machine
 */
public final class RaftNode<C, R, M extends StateMachine<C, R>> implements Lifecycle {
  private final RaftGroupHost host;
  private final RaftDriver<C, R> driver;
  private final M machine;

  RaftNode(RaftGroupHost host, RaftDriver<C, R> driver, M machine) {
    this.host = host;
    this.driver = driver;
    this.machine = machine;
  }

  /** The name of the group. */
  public String group() {
    return driver.group();
  }

  /**
   * Completes when this node has recovered its state and takes part in the group; fails if it
   * cannot. The group may not have a leader yet.
   */
  @Override
  public CompletableFuture<Void> ready() {
    return ReplyFuture.of(host.environment(), driver.started.copy());
  }

  /**
   * Applies {@code command} on every node, exactly once. May be called on any node.
   *
   * @return the result, null if that is what the state machine returned; fails with {@link
   *     CommandFailedException} if the state machine threw
   * @throws IllegalArgumentException if it is larger than {@link RaftOptions#maxCommandBytes}, or
   *     the codec cannot read what it wrote
   */
  public CompletableFuture<R> submit(C command) {
    ReplyFuture<R> reply = new ReplyFuture<>(host.environment());
    driver.requestRouter().submit(command, reply::settle);
    return reply;
  }

  /**
   * Evaluates {@code query} on this node's state, on the thread that applies commands or, if that
   * can be done at once, on the calling one; never at the same time as a command or another query.
   * It must be quick and must not return mutable state. A read that fails was refused, or the query
   * threw what it fails with.
   */
  public <T> CompletableFuture<T> read(Function<? super M, ? extends T> query, Read mode) {
    Objects.requireNonNull(query, "query");
    ReplyFuture<T> reply = new ReplyFuture<>(host.environment());
    PendingQuery<M, T> reader = new PendingQuery<>(reply, machine, query, Objects.requireNonNull(mode, "mode"));
    driver.requestRouter().read(reader);
    return reply;
  }

  /** The present state of this node. */
  public RaftStatus status() {
    return driver.publishedStatus().status();
  }

  /**
   * Why this node takes part no more, or applies nothing more; empty while neither is so. After a
   * failure of the disk only a restart of the process tells what really was written.
   */
  public Optional<OperationException> failure() {
    return Optional.ofNullable(driver.failure());
  }

  /**
   * Has {@code listener} told of the present state, then whenever role, term, leader or members
   * change; one call at a time. It may block or throw without affecting other listeners. One that
   * falls far behind goes on with the newest state.
   *
   * @return ends it
   */
  public Registration listen(Consumer<? super RaftStatus> listener) {
    Objects.requireNonNull(listener, "listener");
    return LateRegistration.on(driver.scope(), () -> driver.publishedStatus().listen(listener));
  }

  /**
   * Makes {@code node} a learner, which receives the log and does not vote. May be called on any
   * member, even while {@code node} is down. {@link #addMember} makes a learner a voter.
   *
   * @param timeout the time after which the future fails
   */
  public CompletableFuture<Void> addLearner(NodeId node, Duration timeout) {
    Objects.requireNonNull(node, "node");
    return change(
        now -> {
          SortedSet<NodeId> voters = new TreeSet<>(now.voters());
          SortedSet<NodeId> learners = new TreeSet<>(now.learners());
          voters.remove(node);
          learners.add(node);
          return Electorate.of(voters, learners);
        },
        timeout);
  }

  /**
   * Makes {@code node} a voter, unless it is one. May be called on any member. It first catches up
   * without a vote. It has to run the group, opened without members of its own. If the group
   * follows a cluster, this call changes the cluster's membership, as do {@link #removeMember} and
   * {@link #replaceMember}.
   *
   * @param timeout how long that may take; then the future fails, and {@code node} may be left as a
   *     learner, until this is called again or {@link #removeMember}
   */
  public CompletableFuture<Void> addMember(NodeId node, Duration timeout) {
    return changeMembers(List.of(node), List.of(), timeout);
  }

  /**
   * Removes {@code node} from the group; may be called on any member. Like all changes of members,
   * it waits while the remaining voters would have no majority that is up.
   */
  public CompletableFuture<Void> removeMember(NodeId node, Duration timeout) {
    return changeMembers(List.of(), List.of(node), timeout);
  }

  /**
   * Puts {@code successor} in the place of {@code node}, in one change once it has caught up: the
   * group never has fewer voters meanwhile.
   */
  public CompletableFuture<Void> replaceMember(NodeId node, NodeId successor, Duration timeout) {
    return changeMembers(List.of(successor), List.of(node), timeout);
  }

  /** Brings all of {@code joining} in and all of {@code leaving} out, as {@link #addMember} does. */
  CompletableFuture<Void> changeMembers(
      Collection<NodeId> joining, Collection<NodeId> leaving, Duration timeout) {
    SortedSet<NodeId> in = new TreeSet<>(joining);
    SortedSet<NodeId> out = new TreeSet<>(leaving);
    if (!Collections.disjoint(in, out)) {
      throw new IllegalArgumentException(
          "a node cannot join and leave in one change, was " + in + " and " + out);
    }
    return ManagedGroupRegistry.of(host.environment())
        .ownerOf(this)
        .map(owner -> owner.change(in, out, timeout, () -> changeDirectly(in, out, timeout)))
        .orElseGet(() -> changeDirectly(in, out, timeout));
  }

  private CompletableFuture<Void> changeDirectly(
      SortedSet<NodeId> in, SortedSet<NodeId> out, Duration timeout) {
    return change(
        now -> {
          SortedSet<NodeId> voters = new TreeSet<>(now.voters());
          voters.addAll(in);
          voters.removeAll(out);
          SortedSet<NodeId> learners = new TreeSet<>(now.learners());
          learners.removeAll(in);
          learners.removeAll(out);
          return Electorate.of(voters, learners);
        },
        timeout);
  }

  /**
   * Makes {@code voters} and {@code learners} the members. May be called on any member. A learner
   * has the data and forwards commands, but does not vote, so that large groups stay fast. New
   * voters first catch up without a vote; learners may be down.
   *
   * @param timeout the time after which the future fails
   */
  public CompletableFuture<Void> setMembers(
      Collection<NodeId> voters, Collection<NodeId> learners, Duration timeout) {
    Configuration target = Configuration.of(voters, learners);
    if (target.voters().isEmpty()) {
      throw new IllegalArgumentException("a group needs at least one voter");
    }
    return change(now -> Electorate.of(target.voters(), target.learners()), timeout);
  }

  private CompletableFuture<Void> change(UnaryOperator<Electorate> target, Duration timeout) {
    DurationClamp.requirePositive("timeout", timeout);
    return begin(
        reply -> driver.changeMembers(target, DurationClamp.countable(timeout), reply));
  }

  /** Hands leadership to {@code target}. On the leader only. */
  public CompletableFuture<Void> transferLeadership(NodeId target) {
    return transfer(Optional.of(target));
  }

  /** Hands leadership to the voter that is furthest along. On the leader only. */
  public CompletableFuture<Void> resign() {
    return transfer(Optional.empty());
  }

  /** Takes a snapshot now; completes when it is durable and the log is cut. */
  public CompletableFuture<Void> snapshot() {
    return begin(reply -> driver.snapshot(error -> reply.settle(null, error.orElse(null))));
  }

  /**
   * <strong>Loses data, and can part the group in two.</strong> Makes {@code survivors} the group,
   * without asking a majority. For one case alone: a majority of the voters is lost for good, disks
   * and all.
   *
   * <ul>
   *   <li>Commands that were acknowledged may be gone: those that only lost nodes had.
   *   <li>The lost nodes must never run again with the old directories: they would be a second
   *       group of the same name, which takes commands of its own.
   *   <li>Call it on one survivor, the one with the highest {@link RaftStatus#lastIndex}, and on no
   *       other. Other survivors follow that one.
   * </ul>
   *
   * @return completes when this node has forced the change and a leader of the survivors has
   *     committed it
   */
  public CompletableFuture<Void> unsafeForceMembers(Configuration survivors) {
    if (survivors.voters().isEmpty()) {
      throw new IllegalArgumentException("a group needs at least one voter");
    }
    return begin(
        reply ->
            driver.started.whenCompleteAsync(
                (done, error) -> {
                  if (error == null) {
                    driver.calls().force(new Electorate(survivors), reply);
                  } else {
                    reply.settle(null, error);
                  }
                },
                driver.scope()));
  }

  @Override
  public CompletableFuture<Void> ended() {
    return ReplyFuture.ofEnd(host.environment(), driver.ended);
  }

  /**
   * Stops taking part; what is pending fails. A leader tells the voter that is furthest along to
   * campaign, so the others need not wait for its silence to be noticed. May be called twice.
   */
  @Override
  public void close() {
    host.remove(driver.group(), driver);
  }

  private CompletableFuture<Void> transfer(Optional<NodeId> target) {
    return begin(
        "the transfer",
        host.options().operationTimeout(),
        reply ->
            driver.calls().transfer(
                target,
                handedOver ->
                    reply.settle(
                        null,
                        handedOver
                            ? null
                            : notTransferred(target))));
  }

  /** Runs {@code work} on the loop. The reply fails if the group stops before the work ends. */
  private CompletableFuture<Void> begin(Consumer<ReplyFuture<Void>> work) {
    ReplyFuture<Void> reply = new ReplyFuture<>(host.environment());
    Supplier<ReplyFuture<Void>> call =
        () -> {
          work.accept(reply);
          return reply;
        };
    driver.scope().call(call).whenComplete(reply::settle);
    return reply;
  }

  /** As above, with a time-out for the operation called {@code what}. */
  private CompletableFuture<Void> begin(String what, Duration timeout, Consumer<ReplyFuture<Void>> work) {
    String late = what + " not completed within " + timeout;
    return begin(
        reply -> {
          Runnable expire = () -> reply.settle(null, new IndeterminateException(late));
          EventLoop.Timer timer = driver.scope().later(timeout.toNanos(), expire);
          reply.whenCompleteAsync((done, failure) -> timer.cancel(), driver.scope());
          work.accept(reply);
        });
  }

  private RefusedException notTransferred(Optional<NodeId> target) {
    SortedSet<NodeId> others = new TreeSet<>(status().configuration().voters());
    others.remove(host.environment().self());
    String why;
    if (status().role() != Role.LEADER) {
      why = reason(Refusal.NOT_LEADER);
    } else if (others.isEmpty()) {
      why = "there is no other voter";
    } else if (target.isPresent() && !others.contains(target.get())) {
      why = target.get() + " is not one of the other voters " + others;
    } else {
      why =
          target.map(NodeId::toString).orElse("the successor")
              + " did not take over in time, or another transfer is in progress";
    }
    return new RefusedException("leadership was not transferred: " + why);
  }

  private static String reason(Refusal refusal) {
    return switch (refusal) {
      case NOT_LEADER -> "this node does not lead; call this on the leader";
      case CHANGE_UNDER_WAY -> "another change of members is in progress";
      case NOT_READY -> "the leader is new, or a new voter has not answered as a learner yet";
      case NO_MAJORITY ->
          "too many of the new voters do not answer, or have new directories and have not caught"
              + " up; start or remove those nodes first";
      case STALE_CONFIGURATION -> "the members have changed in the meantime";
      default -> refusal.toString();
    };
  }

  private static void complete(ReplyFuture<Void> reply, Optional<Refusal> refusal) {
    if (refusal.isEmpty()) {
      reply.settle(null, null);
    } else if (refusal.get() == Refusal.UNKNOWN) {
      reply.settle(null, new IndeterminateException("leadership lost"));
    } else {
      reply.settle(null, new RefusedException("refused: " + reason(refusal.get())));
    }
  }
}
