package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.admin.GroupOperations;
import io.quorate.consensus.raft.admin.ManagedGroupRegistry;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.client.GroupReplicaReport;
import io.quorate.consensus.raft.client.NodeQueryClient;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.failure.NotListeningException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Bootstraps new Raft groups with their initial members. Every node opens every group without
 * members, and receives the log if the group exists. A node bootstraps a group only after enough
 * other nodes have reported that they have no log either, and no node has reported a log. An
 * unreachable node may have a log, however long it stays unreachable: while any known node is
 * unreachable, a majority of the known nodes must report an empty log. The initial members also
 * wait for probes from existing members first, and a node that has been in contact with a cluster
 * never bootstraps one.
 *
 * <p>The first voters of a later group are agreed in the coordination, under {@code first/GROUP},
 * as names separated by commas. The key {@code begun/GROUP} exists once the group has committed an
 * entry; from then on, only all members together can bootstrap the group again. Other components
 * have the key {@code begun/KIND/NAME} once they have been ready. Thread-safe.
 */
final class GroupBootstrap {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final long WARNING_NANOS = 15_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Identity identity;
  private final Admin admin;
  private final Coordination coordination;
  private final ConsistentStore<String, String> firstVoters;
  private final ConsistentStore<String, String> begunGroups;
  private final NodeQueryClient queries;

  GroupBootstrap(Coordination coordination, Scope scope, Identity identity, Admin admin) {
    this.environment = coordination.all().environment();
    this.identity = identity;
    this.admin = admin;
    this.scope = scope;
    this.queries = new NodeQueryClient(environment);
    this.coordination = coordination;
    this.firstVoters =
        coordination.all().view(Codec.STRING.encode("first/"), Codec.STRING, Codec.STRING);
    this.begunGroups =
        coordination.all().view(Codec.STRING.encode("begun/"), Codec.STRING, Codec.STRING);
  }

  /** The bootstrap records are small, and nodes with full disks need them too. */
  private static CompletableFuture<Void> create(
      ConsistentStore<String, String> store, String key, String value) {
    return store
        .transaction()
        .evenIfFull()
        .ifAbsent(key)
        .put(key, value)
        .commit()
        .thenRun(() -> {});
  }

  /** Returns whether the cluster has been bootstrapped, and this node knows that. */
  boolean hasLog() {
    return hasLog(coordination.node());
  }

  private static boolean hasLog(RaftNode<?, ?, ?> group) {
    return group.status().lastIndex() > 0;
  }

  SortedSet<NodeId> members() {
    return coordination.node().status().configuration().members();
  }

  /**
   * The conditions for bootstrapping a new cluster.
   *
   * @param expected the number of initial members that must run
   * @param known the number of nodes that the settings name at least, this one included
   * @param isAlone true if this node is the only initial member, and its settings name no other
   *     node. With an empty disk, it then bootstraps a cluster unless a member reaches it in time
   * @param addresses the configured addresses, at which initial members may return
   * @param witnesses finds further nodes that may have the data of an existing cluster
   */
  record Start(
      SortedSet<NodeId> initialMembers,
      int expected,
      int known,
      boolean isAlone,
      List<Address> addresses,
      Supplier<CompletableFuture<List<NodeId>>> witnesses) {
    static Start of(ClusterOptions options, Environment node) {
      TransportOptions transport = options.environment().transport();
      List<Address> peers = transport.peers().orElse(List.of());
      SortedSet<NodeId> initialMembers = options.initialMembers();
      List<Address> addresses = options.addresses().isEmpty() ? peers : options.addresses();
      Set<NodeId> self = Set.of(node.self());
      if (options.witnesses().isPresent()) {
        return new Start(
            initialMembers,
            initialMembers.size() / 2 + 1,
            initialMembers.size(),
            self.equals(initialMembers) && self.containsAll(options.witnesses().get()),
            addresses,
            () -> CompletableFuture.completedFuture(options.witnesses().get()));
      }
      // The options for a node that is open already do not have its address.
      List<Address> bound = List.of(node.transport().address(), node.transport().advertised());
      int known =
          1
              + (int)
                  peers.stream()
                      .distinct()
                      .filter(peer -> !isOwn(peer, transport) && !bound.contains(peer))
                      .count();
      return new Start(
          initialMembers,
          initialMembers.size(),
          known,
          self.equals(initialMembers) && known == 1,
          addresses,
          () -> nodesAt(peers, node));
    }

    private static boolean isOwn(Address address, TransportOptions transport) {
      return address.equals(transport.listen())
          || address.port() == transport.listen().port()
              && transport.advertise().equals(Optional.of(address.host()));
    }

    private static CompletableFuture<List<NodeId>> nodesAt(List<Address> peers, Environment node) {
      CompletableFuture<List<NodeId>> all = CompletableFuture.completedFuture(List.of());
      for (Address peer : peers) {
        all =
            all.thenCombine(
                node.transport().meet(peer),
                (some, more) -> Stream.concat(some.stream(), more.stream()).toList());
      }
      return all;
    }

    /** Equal for clusters whose initial members have the same names and addresses. */
    int checksum() {
      return (initialMembers + " " + addresses).hashCode();
    }
  }

  /** Completes when this node is in the cluster. */
  CompletableFuture<Void> begin(Start start) {
    RaftNode<?, ?, ?> group = coordination.node();
    return insist("the cluster", () -> group.ready().thenCompose(started -> enter(group, start)));
  }

  private CompletableFuture<Void> enter(RaftNode<?, ?, ?> group, Start start) {
    if (hasLog(group)) {
      return CompletableFuture.completedFuture(null);
    } else if (!start.initialMembers().contains(environment.self())) {
      throw new RefusedException("this node waits until it is added");
    }
    Optional<String> existing = identity.knownCluster();
    if (existing.isPresent()) {
      throw new RefusedException(
          existing.get()
              + ", and waits for its data. Unless this node is a member, add it with NodeList.add"
              + " or quorate add: further initial members do not enlarge an existing cluster. To"
              + " begin a new cluster, stop the nodes of that one or choose another name, and start"
              + " with empty directories");
    }
    return start
        .witnesses()
        .get()
        .thenCompose(others -> requireNew(group, start, others))
        .thenCompose(fresh -> found(group, start.initialMembers()));
  }

  /** Completes when {@code group} has its first members, and follows the list. */
  CompletableFuture<Void> follow(RaftNode<?, ?, ?> group) {
    return group
        .ready()
        .thenCompose(started -> insist("group " + group.group(), () -> join(group)));
  }

  /** Reads {@code group} once. A listed node that is not a member yet may try again. */
  static CompletableFuture<Void> firstRead(RaftNode<?, ?, ?> group) {
    return group
        .<Void>read(machine -> null, Read.LINEARIZABLE)
        .exceptionallyCompose(failure ->
            CompletableFuture.failedFuture(
                FinalFailureClassifier.isFinal(failure)
                    ? failure
                    : new RefusedException(FailureInspector.reason(failure))));
  }

  /** A group follows the list only once it has begun, so that it blocks no change until then. */
  private CompletableFuture<Void> join(RaftNode<?, ?, ?> group) {
    if (group.failure().isPresent()) {
      throw group.failure().get();
    }
    return voters(group)
        .thenCompose(voters ->
            begunGroups
                .get(group.group())
                .thenCompose(begun -> {
                  Runnable following = () -> followList(group, voters);
                  if (begun.isPresent()) {
                    following.run();
                  }
                  return advance(group, voters, begun.isPresent()).thenRun(following);
                }));
  }

  private void followList(RaftNode<?, ?, ?> group, List<NodeId> voters) {
    if (ManagedGroupRegistry.of(environment).ownerOf(group).isEmpty()) {
      int odd = voters.size() - 1 + voters.size() % 2;
      coordination.nodes().followGrowing(group.group(), odd, group);
    }
  }

  /** Takes the next step towards a group that has begun; fails unless that is the last one. */
  private CompletableFuture<Void> advance(
      RaftNode<?, ?, ?> group, List<NodeId> voters, boolean begun) {
    RaftStatus status = group.status();
    if (begun && (hasLog(group) || !voters.contains(environment.self()))) {
      return CompletableFuture.completedFuture(null);
    } else if (status.commitIndex() > 0) {
      return create(begunGroups, group.group(), "");
    } else if (!status.configuration().voters().isEmpty() || !voters.contains(environment.self())) {
      throw new RefusedException("it has no leader yet");
    }
    SortedSet<NodeId> all = members();
    return requireNew(group, all, begun ? all.size() : all.size() / 2 + 1)
        .thenCompose(fresh -> found(group, voters))
        .thenRun(() -> {
          throw new RefusedException("it has no leader yet");
        });
  }

  /** The agreed first voters of {@code group}, which this node proposes if there are none. */
  private CompletableFuture<List<NodeId>> voters(RaftNode<?, ?, ?> group) {
    if (!hasLog()) {
      throw new RefusedException("this node is not in the cluster yet");
    }
    return firstVoters
        .get(group.group())
        .thenCompose(found ->
            found.isPresent()
                ? CompletableFuture.completedFuture(
                    Arrays.stream(found.get().value().split(",")).map(NodeId::of).toList())
                : propose(group).thenCompose(written -> voters(group)));
  }

  private CompletableFuture<?> propose(RaftNode<?, ?, ?> group) {
    CompletableFuture<RaftNode<?, ?, ?>> model =
        hasLog(group)
            ? adopt(group).thenApply(done -> group)
            : requireNew(group).thenApply(fresh -> coordination.node());
    return model.thenCompose(like ->
        create(
            firstVoters,
            group.group(),
            like.status().configuration().voters().stream()
                .map(NodeId::value)
                .collect(Collectors.joining(","))));
  }

  /** Lists all members of a group that is older than the list, so that it loses none of them. */
  private CompletableFuture<Void> adopt(RaftNode<?, ?, ?> group) {
    return group
        .read(machine -> true, Read.LINEARIZABLE)
        .thenCompose(current -> coordination.nodes().current())
        .thenCompose(listed -> {
          SortedSet<NodeId> all = group.status().configuration().members();
          all.addAll(listed);
          return all.equals(listed)
              ? CompletableFuture.completedFuture(null)
              : coordination.nodes().set(all, TIMEOUT);
        });
  }

  private CompletableFuture<Void> requireNew(RaftNode<?, ?, ?> group) {
    SortedSet<NodeId> all = members();
    return requireNew(group, all, all.size() / 2 + 1);
  }

  /** The state of a group on another node. */
  private enum Replica {
    /** The node cannot be asked, and may be running. */
    UNREACHABLE,
    /** The host has answered that the node does not run. */
    ABSENT,
    NOT_OPEN,
    /** The node is slow to answer, is still reading its files, or cannot read them. */
    UNKNOWN,
    /**
     * The initial member has an empty log, but members of an existing cluster may still call it.
     */
    LISTENING,
    EMPTY,
    HAS_LOG
  }

  private CompletableFuture<Void> requireNew(
      RaftNode<?, ?, ?> group, SortedSet<NodeId> nodes, int expected) {
    return replicas(group, nodes.stream(), List.of())
        .thenAccept(answers -> requireEmpty(group, nodes, expected, answers));
  }

  private CompletableFuture<Void> requireNew(
      RaftNode<?, ?, ?> group, Start start, List<NodeId> others) {
    return replicas(
            group,
            Stream.concat(start.initialMembers().stream(), others.stream()),
            start.initialMembers())
        .thenAccept(answers -> {
          requireEmpty(group, start.initialMembers(), start.expected(), answers);
          int known = Math.max(start.known(), answers.size());
          List<NodeId> unreachable = having(Replica.UNREACHABLE, answers);
          boolean allHeard = unreachable.isEmpty() && answers.size() == known;
          if (!allHeard && having(Replica.EMPTY, answers).size() <= known / 2) {
            throw new RefusedException(
                "it begins once "
                    + (known / 2 + 1)
                    + " of the "
                    + known
                    + " nodes in its settings run, since the unreachable ones may have its data"
                    + (unreachable.isEmpty() ? "" : ": " + unreachable));
          }
        });
  }

  private CompletableFuture<SortedMap<NodeId, Replica>> replicas(
      RaftNode<?, ?, ?> group, Stream<NodeId> nodes, Collection<NodeId> initialMembers) {
    SortedMap<NodeId, Replica> answers = new ConcurrentSkipListMap<>();
    return FutureCombinators.all(
            nodes
                .distinct()
                .map(node ->
                    replicaOn(node, group.group(), initialMembers.contains(node))
                        .thenAccept(state -> answers.put(node, state)))
                .toList())
        .thenApply(all -> answers);
  }

  /**
   * Fails unless {@code expected} of {@code nodes} have an empty log of the group, and no other
   * node that answers may have entries.
   */
  private void requireEmpty(
      RaftNode<?, ?, ?> group,
      SortedSet<NodeId> nodes,
      int expected,
      SortedMap<NodeId, Replica> answers) {
    List<NodeId> holders = having(Replica.HAS_LOG, answers);
    SortedSet<NodeId> missing = new TreeSet<>(nodes);
    having(Replica.EMPTY, answers).forEach(missing::remove);
    boolean enough = nodes.size() - missing.size() >= expected;
    List<NodeId> unknown = new ArrayList<>(having(Replica.UNKNOWN, answers));
    if (group.equals(coordination.node())) {
      // Each node opens this group soon, while others may be new in its next version.
      unknown.addAll(having(Replica.NOT_OPEN, answers));
    }
    if (!holders.isEmpty()) {
      throw new RefusedException("this node waits for the data that " + holders + " has");
    } else if (!having(Replica.LISTENING, answers).isEmpty()) {
      throw new RefusedException("its initial members listen for members of an existing cluster");
    } else if (!enough || !unknown.isEmpty()) {
      throw new RefusedException(
          "it begins once " + (enough ? unknown : missing) + " have opened it");
    }
  }

  private static List<NodeId> having(Replica state, SortedMap<NodeId, Replica> answers) {
    return answers.keySet().stream().filter(node -> answers.get(node) == state).toList();
  }

  private CompletableFuture<Replica> replicaOn(NodeId node, String group, boolean initialMember) {
    long askedNanos = scope.nowNanos();
    long timeoutNanos = queries.timeoutNanos(node);
    return queries
        .state(ClientService.idOf(group), node)
        .thenApply(state -> stateOf(state, initialMember))
        .exceptionallyCompose(failure -> {
          Replica state = stateAfter(failure, askedNanos, timeoutNanos);
          // A starting node answers a request for its report before it answers the query.
          return state != Replica.UNREACHABLE
              ? CompletableFuture.completedFuture(state)
              : admin
                  .ask(node, "report", Report.EMPTY, Duration.ofNanos(timeoutNanos))
                  .thenApply(report -> Replica.UNKNOWN)
                  .exceptionally(again -> stateAfter(again, askedNanos, timeoutNanos));
        });
  }

  private Replica stateAfter(Throwable failure, long askedNanos, long timeoutNanos) {
    Throwable cause = FailureInspector.cause(failure);
    if (cause instanceof NotListeningException) {
      return Replica.ABSENT;
    }
    boolean slow =
        cause instanceof IndeterminateException || scope.nowNanos() - askedNanos >= timeoutNanos;
    return slow ? Replica.UNKNOWN : Replica.UNREACHABLE;
  }

  private static Replica stateOf(GroupReplicaReport state, boolean initialMember) {
    if (initialMember && state.knowsCluster()) {
      return Replica.HAS_LOG;
    }
    return switch (state.log()) {
      case NOT_OPEN -> Replica.NOT_OPEN;
      case UNKNOWN -> Replica.UNKNOWN;
      case EMPTY -> initialMember && state.listening() ? Replica.LISTENING : Replica.EMPTY;
      case PRESENT -> Replica.HAS_LOG;
    };
  }

  private CompletableFuture<Void> found(RaftNode<?, ?, ?> group, Collection<NodeId> voters) {
    return GroupOperations.found(environment, group.group(), voters).thenRun(() -> {});
  }

  /** Repeats {@code step} until it succeeds or a group stops; logs a long delay once. */
  CompletableFuture<Void> insist(String what, Supplier<CompletableFuture<?>> step) {
    long beganNanos = scope.nowNanos();
    AtomicBoolean logged = new AtomicBoolean();
    return scope.repeat(
        () -> step.get().thenRun(() -> {}),
        StepRetryRule.pausing(20_000_000L, 250_000_000L)
            .after(failure -> {
              if (scope.nowNanos() - beganNanos > WARNING_NANOS && !logged.getAndSet(true)) {
                log.warn("{} is not ready reason={}", what, FailureInspector.reason(failure));
              }
              return coordination.node().failure().isEmpty()
                  && !FinalFailureClassifier.isFinal(failure);
            }));
  }
}
