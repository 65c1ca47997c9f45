package io.quorate.consensus.raft.client;

import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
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
import java.util.function.Consumer;

/**
 * Chooses the member of a group to which a process outside the group sends its requests. Tracks the
 * members, the leader and the unreachable nodes. Owned by the loop of Raft, unless a method is
 * public.
 */
public final class MemberRouter {
  /** The shortest interval at which a client in use queries the members. */
  private static final long LEARN_NANOS = 500_000_000L;

  /** The interval at which an unused client queries the members, since all may be replaced. */
  private static final long IDLE_LEARN_NANOS = 30_000_000_000L;

  /** The time after a time-out in which late answers are accepted. */
  private static final long SLOW_NANOS = 60_000_000_000L;

  private final Environment environment;
  private final RaftOptions options;
  private final Scope scope;
  private final String group;
  private final long groupId;
  private final ClientService service;
  private final ReadBundler reads;
  private final LargeReadRouter largeReads;
  private final Registration following;
  private volatile EventLoop.Timer learning = () -> {};

  /** The end of the time in which late answers are accepted. */
  private long slowUntilNanos;

  /** The members given by the user, or the nodes to which the group has last been assigned. */
  private List<NodeId> first;

  /** All possible members: the latest known voters, then the first ones. */
  private volatile List<NodeId> members;

  /** The voters according to the last member that was in contact with a leader. */
  private Collection<NodeId> confirmed = List.of();

  private long learnedNanos;
  private boolean learned;

  /** The member for the scheduled query of members; null if none is scheduled. */
  private NodeId informant;

  /** The members that announce changes, so that this client need not poll them. */
  private final Set<NodeId> announcing = new TreeSet<>();

  /** The digest of the latest {@link GroupRoster}. */
  private int digest;

  /** The member that has named itself as the leader and has not failed since; null if none. */
  private NodeId leader;

  /** True once this client has sent a command, or several reads at once. */
  private boolean seeksLeader;

  /** The members that have failed in this round of attempts; empty after an answer. */
  private final Set<NodeId> tried = new TreeSet<>();

  /** The last search of {@link #ready}; guarded by this. */
  private CompletableFuture<Void> search = CompletableFuture.completedFuture(null);

  private int at;

  private String failure = "";

  /**
   * Creates a router, which runs until its client closes.
   *
   * @param members some members of the group
   * @throws IllegalArgumentException if there are none
   */
  public MemberRouter(
      Environment environment, String group, Collection<NodeId> members, RaftOptions options) {
    if (members.isEmpty()) {
      throw new IllegalArgumentException("members must not be empty");
    }
    this.environment = environment;
    this.options = Objects.requireNonNull(options, "options");
    this.group = Text.requireName("group", group);
    this.groupId = ClientService.idOf(group);
    this.scope =
        new Scope(
            environment.eventLoop(ClientService.LOOP), environment.clock(), "client of " + group);
    this.service = ClientService.of(environment);
    this.reads = new ReadBundler(scope, service.channel(), service.bundles());
    this.largeReads = new LargeReadRouter(this);
    this.first = List.copyOf(members);
    this.members = first;
    // Distributes clients over the members.
    this.at = environment.random("raft-client/" + group).nextInt(first.size());
    this.slowUntilNanos = nowNanos();
    this.learnedNanos = nowNanos() - LEARN_NANOS;
    this.following =
        service.follow(
            groupId,
            host -> scope.execute(() -> heard(host)),
            owners -> scope.execute(() -> moved(owners)));
    scope.execute(this::learnLater);
  }

  private void learnLater() {
    if (!scope.isClosed()) {
      learning =
          scope.later(
              IDLE_LEARN_NANOS,
              () -> {
                refresh(host(), false);
                learnLater();
              });
    }
  }

  /** All possible members: the latest known voters, then the first ones. */
  public List<NodeId> members() {
    return members;
  }

  /** A random member, so that processes spread over the members. */
  public NodeId anyMember() {
    List<NodeId> all = members;
    return all.get(environment.random("store-hosts").nextInt(all.size()));
  }

  /**
   * The member that follows {@code member}, for requests that wait at one member after the other.
   * Skips the members that are known to be unreachable, unless all others are.
   */
  public NodeId memberAfter(NodeId member) {
    List<NodeId> all = members;
    int next = all.indexOf(member) + 1;
    for (int i = 0; i < all.size(); i++) {
      NodeId candidate = all.get((next + i) % all.size());
      if (!candidate.equals(member) && !service.isUnreachable(candidate)) {
        return candidate;
      }
    }
    return all.get(next % all.size());
  }

  /** The environment of this node. */
  public Environment environment() {
    return environment;
  }

  /** The time-outs and limits of the client. */
  public RaftOptions options() {
    return options;
  }

  /** The id of the group in requests. */
  public long groupId() {
    return groupId;
  }

  public String group() {
    return group;
  }

  public Scope scope() {
    return scope;
  }

  /** Returns the member for commands: the leader, if this node can reach it. */
  NodeId chooseLeader() {
    return leader != null && !service.isUnreachable(leader) ? leader : choose();
  }

  /** Makes the next answer start the search for the leader, which single reads do not need. */
  void seekLeader() {
    if (!seeksLeader) {
      seeksLeader = true;
      learned = false;
    }
  }

  /** The reason why no member has answered, for a caller that has waited for one. */
  String whyNoAnswer() {
    return "no member of group "
        + group
        + " among "
        + members
        + " accepts requests"
        + (failure.isEmpty() ? "" : "; the last failure was: " + failure);
  }

  /** Completes once a member names a leader. Callers share the search. Thread-safe. */
  public synchronized CompletableFuture<Void> ready() {
    if (search.isDone()) {
      search = scope.repeat(this::findLeader, StepRetryRule.pausing(LEARN_NANOS / 10, LEARN_NANOS));
    }
    return search;
  }

  private CompletableFuture<Void> findLeader() {
    NodeId host = choose();
    return rosterOf(host)
        .handle((roster, error) -> {
          if (error != null || roster.leader().isEmpty()) {
            failed(host, error != null ? error : new RefusedException(host + " has no leader"));
            throw new RefusedException(whyNoAnswer());
          }
          answered(host, true);
          return null;
        });
  }

  /** Stops querying the members. Thread-safe. */
  public void close() {
    following.close();
    scope.close();
    learning.cancel();
  }

  private long nowNanos() {
    return scope.nowNanos();
  }

  private NodeId host() {
    return members.get(at);
  }

  /**
   * Returns the member for a request. Skips members on which requests of other clients have timed
   * out, unless this client is trying all members itself.
   */
  NodeId choose() {
    for (int i = 0; i < members.size() && tried.isEmpty() && service.isUnreachable(host()); i++) {
      at = (at + 1) % members.size();
    }
    return host();
  }

  /** The members given by the user, or the nodes to which the group has last been assigned. */
  List<NodeId> namedMembers() {
    return first;
  }

  LargeReadRouter largeReads() {
    return largeReads;
  }

  /** The confirmed voters, or else the named members. */
  Collection<NodeId> presumedVoters() {
    return confirmed.isEmpty() ? first : confirmed;
  }

  /** Returns whether {@code member} is a confirmed voter without a recent time-out. */
  boolean isResponsiveVoter(NodeId member) {
    return confirmed.contains(member) && !service.isUnreachable(member);
  }

  public ByteWriter header(int kind, NodeId host) {
    return announcing.contains(host)
        ? ClientService.header(kind, groupId, digest)
        : ClientService.header(kind, groupId);
  }

  /**
   * After an answer, queries the members unless {@code host} announces their replacement.
   *
   * @param current whether the answer shows that {@code host} is in contact with a leader
   */
  public void answered(NodeId host, boolean current) {
    tried.clear();
    largeReads.memberAnswered(host);
    if (!learned || !announcing.contains(host)) {
      refresh(host, current);
    }
  }

  private void refresh(NodeId host, boolean current) {
    if (!learned || nowNanos() - learnedNanos >= LEARN_NANOS) {
      askMembers(host, current, error -> failed(host, error));
    }
  }

  /** Queries the members from {@code host} soon: a watcher may get no further answer for long. */
  private void heard(NodeId host) {
    boolean scheduled = informant != null;
    informant = host;
    if (!scheduled) {
      scope.later(
          learned ? Math.max(0, learnedNanos + LEARN_NANOS - nowNanos()) : 0,
          () -> {
            askMembers(informant, true, unreachable -> learned = false);
            informant = null;
          });
    }
  }

  /** Tries {@code owners} first, since the former members may have been switched off. */
  private void moved(List<NodeId> owners) {
    NodeId host = host();
    Set<NodeId> all = new LinkedHashSet<>(owners);
    all.addAll(members);
    first = owners;
    members = List.copyOf(all);
    at = Math.max(0, owners.indexOf(host));
    if (leader != null && !owners.contains(leader)) {
      leader = null;
    }
    learned = false;
  }

  private void askMembers(NodeId host, boolean current, Consumer<Throwable> failed) {
    learned = true;
    learnedNanos = nowNanos();
    rosterOf(host)
        .whenComplete((roster, error) -> {
          if (error != null) {
            failed.accept(error);
            return;
          }
          learn(host, roster, current);
          if (seeksLeader) {
            roster.leader().filter(named -> !named.equals(leader)).ifPresent(this::approach);
          }
        });
  }

  /** Commands go to {@code named} only after it has answered: it may be unreachable from here. */
  private void approach(NodeId named) {
    rosterOf(named)
        .whenComplete((roster, error) -> {
          if (error == null) {
            learn(named, roster, true);
          }
        });
  }

  private CompletableFuture<GroupRoster> rosterOf(NodeId member) {
    byte[] request = ClientService.header(ClientService.HOSTS, groupId).toByteArray();
    return request(member, request, options.operationTimeout()).thenApply(GroupRoster::read);
  }

  private void learn(NodeId member, GroupRoster roster, boolean current) {
    if (roster.leader().equals(Optional.of(member))) {
      leader = member;
    } else if (member.equals(leader)) {
      leader = null;
    }
    announcing.add(member);
    digest = roster.digest();
    if (!roster.voters().isEmpty()) {
      learn(roster.voters(), current && roster.leader().isPresent());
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
  public void failed(NodeId host, Throwable error) {
    failure = ClientService.operationFailure(error).getMessage();
    // The member may have been restarted, so its roster is read again.
    announcing.remove(host);
    if (host.equals(leader)) {
      leader = null;
    }
    largeReads.memberFailed(host);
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

  /**
   * Sends a request that fails after {@code maxWait}, so that another member can be tried. All
   * members may be that slow, so after a recent time-out the request stays open, and an answer that
   * still arrives goes to {@code late}.
   */
  CompletableFuture<byte[]> attempt(
      NodeId member, byte[] payload, Duration maxWait, Consumer<byte[]> late) {
    if (nowNanos() - slowUntilNanos >= 0) {
      return request(member, payload, maxWait);
    }
    CompletableFuture<byte[]> inTime = new CompletableFuture<>();
    EventLoop.Timer timer =
        scope.schedule(
            maxWait.toNanos(),
            () -> {
              noteSilence(member);
              inTime.completeExceptionally(
                  new IndeterminateException("no answer from " + member + " within " + maxWait));
            });
    request(member, payload, maxWait.plus(options.operationTimeout()))
        .whenComplete((answer, error) -> {
          timer.cancel();
          if (error != null) {
            inTime.completeExceptionally(error);
          } else if (!inTime.complete(answer)) {
            late.accept(answer);
          }
        });
    return inTime;
  }

  /** As {@link #attempt}, for a read with a small answer, which may share its messages. */
  CompletableFuture<byte[]> attemptRead(
      NodeId member, byte[] payload, int answerBytes, Duration maxWait, Consumer<byte[]> late) {
    return nowNanos() - slowUntilNanos >= 0
        ? observe(member, reads.request(member, payload, answerBytes, maxWait))
        : attempt(member, payload, maxWait, late);
  }

  private void noteSilence(NodeId member) {
    service.noteContact(member, false);
    slowUntilNanos = nowNanos() + SLOW_NANOS;
  }

  private CompletableFuture<byte[]> request(NodeId member, byte[] payload, Duration timeout) {
    return observe(member, service.channel().requestAdmitted(member, payload, timeout));
  }

  private CompletableFuture<byte[]> observe(NodeId member, CompletableFuture<byte[]> request) {
    long lateNanos = nowNanos() + options.electionTimeout().toNanos();
    return request.whenComplete((answer, error) -> {
      if (error == null) {
        service.noteContact(member, true);
      } else if (nowNanos() - lateNanos > 0) {
        noteSilence(member);
      }
    });
  }
}
