package io.quorate.consensus.raft;

import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.node.Client;
import io.quorate.consensus.raft.node.ClientService;
import io.quorate.consensus.raft.node.Completion;
import io.quorate.consensus.raft.node.Forwarding;
import io.quorate.consensus.raft.node.NodeHost;
import io.quorate.consensus.raft.node.Pending;
import io.quorate.consensus.raft.node.Questions;
import io.quorate.consensus.raft.node.Roster;
import io.quorate.consensus.raft.node.SessionNumbers;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.Text;
import io.quorate.core.callback.Aside;
import io.quorate.core.callback.Reply;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import java.time.Duration;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;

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
public final class RaftClient<C, R> implements AutoCloseable {
  private static final int TICKS_PER_TIMEOUT = 24;

  /** The shortest interval at which a client in use queries the members. */
  private static final long LEARN_NANOS = 500_000_000L;

  /** The interval at which an unused client queries the members, since all may be replaced. */
  private static final long IDLE_LEARN_NANOS = 30_000_000_000L;

  /** The time after a time-out in which late answers are accepted. */
  private static final long SLOW_NANOS = 60_000_000_000L;

  private final Environment environment;
  private final RaftOptions options;
  private final EventLoop loop;
  private final long groupId;
  private final String group;
  private final Codec<R> results;
  private final ClientService service;
  private final Guest guest;
  private final Client<C, R> commands;
  private final Pending questions;
  private final Registration following;
  private final Registration ending;
  private volatile EventLoop.Timer learning = () -> {};
  private volatile boolean closed;

  /** The end of the time in which late answers are accepted. Owned by the loop. */
  private long slowUntilNanos;

  /**
   * The answer of a member's state machine.
   *
   * @param index the index of the newest entry included in the answer; see {@link Read#atLeast}
   */
  public record Answer(long index, byte[] bytes) {}

  private record Query(byte[] body, Read mode, long deadlineNanos, long patienceNanos) {}

  private RaftClient(
      Environment environment,
      String group,
      Collection<NodeId> members,
      Codec<C> commands,
      Codec<R> results,
      RaftOptions options) {
    this.environment = environment;
    this.options = options;
    this.loop = environment.eventLoop(NodeHost.LOOP);
    this.group = Text.requireName("group", group);
    this.groupId = NodeHost.idOf(group);
    this.results = Objects.requireNonNull(results, "results");
    this.service = ClientService.of(environment);
    this.guest = new Guest(List.copyOf(members));
    this.commands =
        new Client<>(guest, loop, Objects.requireNonNull(commands, "commands"), false, options);
    this.slowUntilNanos = guest.nowNanos();
    this.questions = new Pending(environment, loop);
    this.following = service.follow(groupId, host -> Aside.on(loop, () -> guest.heard(host)));
    this.ending =
        environment.onClose(
            () -> {
              close();
              return CompletableFuture.completedFuture(null);
            });
    Aside.on(loop, this::learnLater);
  }

  private void learnLater() {
    if (!closed) {
      learning =
          loop.schedule(
              IDLE_LEARN_NANOS,
              () -> {
                guest.refresh(guest.host(), false);
                learnLater();
              });
    }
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
    if (members.isEmpty()) {
      throw new IllegalArgumentException("members must not be empty");
    }
    return new RaftClient<>(environment, group, members, commands, results, options);
  }

  /** The members that this client knows: the latest voters, then those that it began with. */
  public List<NodeId> members() {
    return guest.members;
  }

  /** The environment of this node. */
  public Environment environment() {
    return environment;
  }

  /** As {@link RaftNode#submit}. */
  public CompletableFuture<R> submit(C command) {
    Reply<R> reply = new Reply<>(environment);
    commands.submit(command, false, reply::settle);
    return reply;
  }

  /** Calls {@link StateMachine#answer} with {@code question} on a member. */
  public CompletableFuture<Answer> ask(byte[] question, Read mode) {
    ByteWriter out = new ByteWriter();
    Questions.write(out, mode, question);
    long deadlineNanos = guest.nowNanos() + options.operationTimeout().toNanos();
    // A member that waits for an index may take long; one that must confirm its leadership may
    // fail.
    long patienceNanos =
        (mode instanceof Read.AtLeast
                ? options.operationTimeout()
                : options.electionTimeout().multipliedBy(4))
            .toNanos();
    Query query = new Query(out.toByteArray(), mode, deadlineNanos, patienceNanos);
    return questions.begin(reply -> ask(query, reply));
  }

  private void ask(Query query, Reply<Answer> reply) {
    long deadlineNanos = query.deadlineNanos();
    long patienceNanos = query.patienceNanos();
    long leftNanos = deadlineNanos - guest.nowNanos();
    if (reply.isDone()) {
      return;
    }
    if (leftNanos <= 0) {
      String why =
          query.mode() instanceof Read.AtLeast atLeast && atLeast.index() > 0
              ? "index " + atLeast.index() + " has not been applied, or " + guest.whyNoLeader()
              : guest.whyNoLeader();
      reply.settle(
          null,
          new RefusedException("no answer within " + options.operationTimeout() + ": " + why));
      return;
    }
    NodeId host = guest.choose();
    byte[] payload = guest.header(ClientService.QUESTION, host).bytes(query.body()).toByteArray();
    attempt(
            host,
            payload,
            Duration.ofNanos(Math.min(leftNanos, patienceNanos)),
            late -> settle(reply, late))
        .whenComplete(
            (answer, error) -> {
              if (error != null) {
                // An attempt that the deadline cut short would hide the reason of the failures.
                long fairNanos = Math.min(patienceNanos, options.operationTimeout().toNanos()) / 2;
                if (leftNanos >= fairNanos || deadlineNanos - guest.nowNanos() > 0) {
                  guest.failed(host, error);
                }
                loop.schedule(guest.tickNanos, () -> ask(query, reply));
                return;
              }
              guest.answered(host, query.mode() instanceof Read.Linearizable);
              settle(reply, answer);
            });
  }

  private static void settle(Reply<Answer> reply, byte[] answer) {
    try {
      reply.settle(Questions.read(answer), null);
    } catch (RefusedException e) {
      reply.settle(null, e);
    } catch (MalformedException e) {
      reply.settle(null, new RefusedException("answer of a member is not readable", e));
    }
  }

  /**
   * Sends a request that fails after {@code patience}, so that another member can be tried. All
   * members may be that slow, so after a recent time-out the request stays open, and an answer that
   * still arrives goes to {@code late}.
   */
  private CompletableFuture<byte[]> attempt(
      NodeId member, byte[] payload, Duration patience, Consumer<byte[]> late) {
    if (guest.nowNanos() - slowUntilNanos >= 0) {
      return request(member, payload, patience);
    }
    CompletableFuture<byte[]> inTime = new CompletableFuture<>();
    EventLoop.Timer timer =
        loop.schedule(
            patience.toNanos(),
            () -> {
              noteSilence(member);
              inTime.completeExceptionally(
                  new IndeterminateException("no answer from " + member + " within " + patience));
            });
    request(member, payload, patience.plus(options.operationTimeout()))
        .whenComplete(
            (answer, error) -> {
              timer.cancel();
              if (error != null) {
                inTime.completeExceptionally(error);
              } else if (!inTime.complete(answer)) {
                late.accept(answer);
              }
            });
    return inTime;
  }

  private void noteSilence(NodeId member) {
    service.noteContact(member, false);
    slowUntilNanos = guest.nowNanos() + SLOW_NANOS;
  }

  private CompletableFuture<byte[]> request(NodeId member, byte[] payload, Duration timeout) {
    long lateNanos = guest.nowNanos() + options.electionTimeout().toNanos();
    return service
        .endpoint()
        .request(member, payload, timeout)
        .whenComplete(
            (answer, error) -> {
              if (error == null) {
                service.noteContact(member, true);
              } else if (guest.nowNanos() - lateNanos > 0) {
                noteSilence(member);
              }
            });
  }

  /** Fails pending operations; the group is not affected. Idempotent. */
  @Override
  public void close() {
    RaftStoppedException closed = new RaftStoppedException(group + ": client closed", null);
    ending.close();
    following.close();
    this.closed = true;
    learning.cancel();
    questions.close(closed);
    try {
      loop.execute(() -> commands.close(closed));
    } catch (RejectedExecutionException e) {
      commands.close(closed);
    }
  }

  /** Manages the member that this process uses, and its answers. Owned by the loop. */
  private final class Guest implements Client.Routes<R> {
    /** The members given by the user. */
    private final List<NodeId> first;

    /** All possible members: the latest known voters, then the first ones. */
    private volatile List<NodeId> members;

    /** The voters according to the last member that was in contact with a leader. */
    private Collection<NodeId> confirmed = List.of();

    private long learnedNanos = nowNanos() - LEARN_NANOS;
    private boolean learned;

    /** The member for the scheduled query of members; null if none is scheduled. */
    private NodeId informant;

    /** The members that announce changes, so that this client need not poll them. */
    private final Set<NodeId> announcing = new TreeSet<>();

    /** The digest of the latest {@link Roster}. */
    private int digest;

    /** The member that has named itself as the leader and has not failed since; null if none. */
    private NodeId leader;

    /** True once this client has sent a command. */
    private boolean writes;

    /** The members that have failed in this round of attempts; empty after an answer. */
    private final Set<NodeId> tried = new TreeSet<>();

    private final long tickNanos = options.electionTimeout().toNanos() / TICKS_PER_TIMEOUT;
    private int at;
    private String failure = "";
    private boolean ticking;

    Guest(List<NodeId> members) {
      this.first = members;
      this.members = members;
      // Distributes clients over the members.
      this.at = environment.random("raft-client/" + group).nextInt(members.size());
    }

    NodeId host() {
      return members.get(at);
    }

    /**
     * Returns the member for a request. Skips members that other clients have waited for in vain,
     * unless this client is trying all members itself.
     */
    NodeId choose() {
      for (int i = 0; i < members.size() && tried.isEmpty() && service.isSilent(host()); i++) {
        at = (at + 1) % members.size();
      }
      return host();
    }

    ByteWriter header(int kind, NodeId host) {
      return announcing.contains(host)
          ? ClientService.header(kind, groupId, digest)
          : ClientService.header(kind, groupId);
    }

    /**
     * After an answer, queries the members unless {@code host} announces their replacement.
     *
     * @param current whether the answer shows that {@code host} is in contact with a leader
     */
    void answered(NodeId host, boolean current) {
      tried.clear();
      if (!learned || !announcing.contains(host)) {
        refresh(host, current);
      }
    }

    void refresh(NodeId host, boolean current) {
      if (!learned || nowNanos() - learnedNanos >= LEARN_NANOS) {
        askMembers(host, current, error -> failed(host, error));
      }
    }

    /** Queries the members from {@code host} soon: a watcher may get no further answer for long. */
    void heard(NodeId host) {
      boolean scheduled = informant != null;
      informant = host;
      if (!scheduled) {
        Aside.after(
            loop,
            learned ? Math.max(0, learnedNanos + LEARN_NANOS - nowNanos()) : 0,
            () -> {
              askMembers(informant, true, unreachable -> learned = false);
              informant = null;
            });
      }
    }

    private void askMembers(NodeId host, boolean current, Consumer<Throwable> failed) {
      learned = true;
      learnedNanos = nowNanos();
      rosterOf(host)
          .whenComplete(
              (roster, error) -> {
                if (error != null) {
                  failed.accept(error);
                  return;
                }
                learn(host, roster, current);
                if (writes) {
                  roster.leader().filter(named -> !named.equals(leader)).ifPresent(this::approach);
                }
              });
    }

    /** Commands go to {@code named} only after it has answered: it may be unreachable from here. */
    private void approach(NodeId named) {
      rosterOf(named)
          .whenComplete(
              (roster, error) -> {
                if (error == null) {
                  learn(named, roster, true);
                }
              });
    }

    private CompletableFuture<Roster> rosterOf(NodeId member) {
      byte[] request = ClientService.header(ClientService.HOSTS, groupId).toByteArray();
      return request(member, request, options.operationTimeout()).thenApply(Roster::read);
    }

    private void learn(NodeId member, Roster roster, boolean current) {
      if (roster.leader().equals(Optional.of(member))) {
        leader = member;
      } else if (member.equals(leader)) {
        leader = null;
      }
      if (roster.announces()) {
        announcing.add(member);
        digest = roster.digest();
      }
      if (!roster.voters().isEmpty()) {
        learn(roster.voters(), current && (roster.leader().isPresent() || !roster.announces()));
      }
      announcing.retainAll(members);
    }

    private void learn(SortedSet<NodeId> voters, boolean current) {
      if (current) {
        confirmed = voters;
      }
      NodeId host = host();
      Set<NodeId> all = new LinkedHashSet<>(voters);
      // A member that was removed long ago must not displace the present ones.
      all.addAll(confirmed);
      all.addAll(first);
      members = List.copyOf(all);
      at = Math.max(0, members.indexOf(host));
    }

    /** Continues with the next member, if {@code host} is still the present one. */
    void failed(NodeId host, Throwable error) {
      failure = NodeHost.operationFailure(error).getMessage();
      // The member may have been restarted with an earlier release.
      announcing.remove(host);
      if (host.equals(leader)) {
        leader = null;
      }
      tried.add(host);
      if (host.equals(host())) {
        if (tried.containsAll(members)) {
          tried.retainAll(Set.of(host));
        }
        // Not the next position: former members report different lists, which could hide a voter.
        at =
            members.stream()
                .filter(next -> !tried.contains(next))
                .findFirst()
                .map(members::indexOf)
                .orElse(at);
      }
      if (nowNanos() - learnedNanos >= LEARN_NANOS) {
        // A member that has left the group still knows those that have replaced it.
        askMembers(host, false, unreachable -> learned = false);
      }
    }

    @Override
    public long nowNanos() {
      return environment.clock().monotonicNanos();
    }

    @Override
    public MemoryBudget budget() {
      return MemoryBudget.of(environment);
    }

    @Override
    public boolean freesMemory() {
      return true;
    }

    @Override
    public long firstSequence() {
      return SessionNumbers.first(environment);
    }

    @Override
    public Optional<NodeId> leader() {
      return Optional.of(leader != null && !service.isSilent(leader) ? leader : choose());
    }

    @Override
    public String whyNoLeader() {
      return "no member of group "
          + group
          + " among "
          + members
          + " accepts requests"
          + (failure.isEmpty() ? "" : "; the last failure was: " + failure);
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
      loop.schedule(tickNanos, this::tick);
      commands.expire();
      commands.retry();
    }

    @Override
    public void send(NodeId host, List<Proposal> batch, List<? extends Completion<R>> completions) {
      if (!writes) {
        // The next answer starts the search for the leader.
        writes = true;
        learned = false;
      }
      ByteWriter out = header(ClientService.COMMANDS, host);
      Forwarding.writeBatch(out, batch);
      Consumer<byte[]> tell =
          answer ->
              environment
                  .callbackExecutor()
                  .execute(() -> Forwarding.tell(answer, results, batch, completions));
      attempt(host, out.toByteArray(), options.electionTimeout().multipliedBy(4), tell)
          .whenComplete(
              (answer, error) -> {
                if (error != null) {
                  failed(host, error);
                  OperationException cause = NodeHost.operationFailure(error);
                  completions.forEach(completion -> completion.failed(cause));
                } else {
                  answered(host, true);
                  tell.accept(answer);
                }
              });
    }
  }
}
