package io.quorate.consensus.coordination;

import io.quorate.consensus.catalog.NodeObserver;
import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A Raft group of which all nodes are members, and a few of them voters. */
final class RaftGroupComponent implements NodeList.Component {
  private static final Duration TIMEOUT = Duration.ofSeconds(20);

  /** A voter is absent after this many unanswered probes in a row, which take about a minute. */
  private static final int PROBES_UNTIL_ABSENT = 12;

  private final RaftNode<?, ?, ?> group;

  /** The number of voters, given the number of listed nodes. */
  private final IntUnaryOperator voters;

  private final NodeObserver observer;

  /** The groups that must work on a voter: this one, and that of the list. */
  private final List<String> needed;

  /** True if a change has failed since this node was removed; its own log may not show that. */
  private final AtomicBoolean removed = new AtomicBoolean();

  /** The unanswered probes in a row, for each voter that has any. Guarded by itself. */
  private final Map<NodeId, Integer> unanswered = new TreeMap<>();

  /** The zones of the nodes that answered the last probe. */
  private volatile SortedMap<NodeId, String> zones = new TreeMap<>();

  /** The initial members of the cluster that are still listed. */
  private volatile Set<NodeId> initialMembers = Set.of();

  /** The initial members without a vote that answered the last probe. */
  private volatile List<NodeId> returned = List.of();

  RaftGroupComponent(
      RaftNode<?, ?, ?> group, IntUnaryOperator voters, NodeObserver observer, String listGroup) {
    this.group = group;
    this.voters = voters;
    this.observer = observer;
    this.needed = Stream.of(listGroup, group.group()).distinct().toList();
  }

  /** Returns whether this node's part in the group has stopped, so that it cannot change it. */
  boolean isStopped() {
    return group.failure().isPresent();
  }

  /** Returns whether the group has stopped on this node without an error. */
  boolean isClosed() {
    return group.failure().filter(why -> why.getCause() == null).isPresent();
  }

  /**
   * Returns whether {@code self} is outside the group, and so cannot change it. Reports the finding
   * of a failed change only once, since the node may be added again.
   */
  boolean isOutside(NodeId self) {
    return removed.getAndSet(false) || !group.status().configuration().members().contains(self);
  }

  void prefer(Set<NodeId> listedInitialMembers) {
    initialMembers = listedInitialMembers;
  }

  /** Finds out which voters are down, if {@code nodes} has learners that could replace them. */
  void probeVoters(SortedSet<NodeId> nodes) {
    SortedSet<NodeId> present = group.status().configuration().voters();
    List<NodeId> probed = present.containsAll(nodes) ? List.of() : List.copyOf(present);
    synchronized (unanswered) {
      unanswered.keySet().retainAll(probed);
    }
    if (!probed.isEmpty()) {
      observer.zones(nodes).whenComplete((known, never) -> zones = known);
    }
    List<NodeId> learners =
        initialMembers.stream().filter(node -> !present.contains(node)).toList();
    observer.first(learners.size(), learners, needed).whenComplete((up, never) -> returned = up);
    for (NodeId voter : probed) {
      observer
          .probe(voter, needed)
          .whenComplete((answer, failure) -> recordProbe(voter, failure == null));
    }
  }

  private void recordProbe(NodeId voter, boolean answered) {
    synchronized (unanswered) {
      if (answered) {
        unanswered.remove(voter);
      } else {
        unanswered.merge(voter, 1, Integer::sum);
      }
    }
  }

  private boolean isAbsent(NodeId voter) {
    synchronized (unanswered) {
      return unanswered.getOrDefault(voter, 0) >= PROBES_UNTIL_ABSENT;
    }
  }

  /** Returns whether more of {@code nodes}, or others, should vote. */
  boolean lacksVoters(SortedSet<NodeId> nodes) {
    SortedSet<NodeId> present = group.status().configuration().voters();
    return present.size() < Math.min(voters.applyAsInt(nodes.size()), nodes.size())
        || present.stream().anyMatch(this::isAbsent)
        || !spread(present, nodes).equals(present);
  }

  /** Replaces one voter by a learner that has answered, if that gives better voters. */
  private SortedSet<NodeId> spread(SortedSet<NodeId> present, SortedSet<NodeId> nodes) {
    SortedMap<NodeId, String> known = zones;
    List<NodeId> learners =
        nodes.stream()
            .filter(node -> !present.contains(node))
            .filter(node ->
                initialMembers.contains(node) ? returned.contains(node) : known.containsKey(node))
            .toList();
    return new VoterRanking(initialMembers, known).improve(present, learners);
  }

  /**
   * Leaves the votes to the initial members if the group would lose its majority with {@code self},
   * which is closing. Running nodes get votes again afterwards. A single initial member never gets
   * the only vote, since it would acknowledge writes on one disk.
   *
   * @param initial all initial members, of which a majority must run as members of the group
   */
  CompletableFuture<?> resign(NodeId self, Set<NodeId> initial) {
    Configuration now = group.status().configuration();
    SortedSet<NodeId> heirs = new TreeSet<>(initial);
    heirs.retainAll(now.members());
    if (!now.voters().contains(self) || heirs.size() < 2 || 2 * heirs.size() <= initial.size()) {
      return CompletableFuture.allOf();
    }
    List<NodeId> others = now.voters().stream().filter(node -> !node.equals(self)).toList();
    return atLeast(now.voters().size() / 2 + 1, others)
        .thenCompose(survives ->
            survives
                ? CompletableFuture.completedFuture(false)
                : atLeast(initial.size() / 2 + 1, heirs))
        .thenCompose(resigns -> resigns ? set(heirs, now.members()) : CompletableFuture.allOf());
  }

  /** Probes all {@code nodes} at once, and completes as soon as {@code count} of them run. */
  private CompletableFuture<Boolean> atLeast(int count, Collection<NodeId> nodes) {
    CompletableFuture<Boolean> result = new CompletableFuture<>();
    AtomicInteger up = new AtomicInteger();
    FutureCombinators.each(
            nodes,
            node ->
                observer
                    .probe(node, needed)
                    .thenApply(runs -> up.incrementAndGet() >= count && result.complete(true)))
        .whenComplete((all, down) -> result.complete(false));
    return result;
  }

  /**
   * Keeps the voters that are still listed, and replaces the missing and absent ones by nodes that
   * run. If too few nodes run, absent voters stay, and the group may have fewer voters. Ends within
   * a bounded time.
   */
  @Override
  public CompletableFuture<?> use(SortedSet<NodeId> nodes) {
    SortedSet<NodeId> present = group.status().configuration().voters();
    int count = Math.min(voters.applyAsInt(nodes.size()), nodes.size());
    List<NodeId> absent = nodes.stream().filter(present::contains).filter(this::isAbsent).toList();
    if (present.size() == count && nodes.containsAll(present) && absent.isEmpty()) {
      return set(spread(present, nodes), nodes);
    }
    List<NodeId> ranked =
        nodes.stream()
            .sorted(Comparator.comparing(node -> !initialMembers.contains(node)))
            .toList();
    List<NodeId> kept = ranked.stream().filter(present::contains).toList();
    List<NodeId> others = ranked.stream().filter(node -> !present.contains(node)).toList();
    return observer
        .first(count, kept.stream().filter(node -> !absent.contains(node)).toList(), needed)
        .thenCompose(up -> {
          List<NodeId> down =
              kept.stream()
                  .filter(node -> !up.contains(node) && !absent.contains(node))
                  .limit(count - up.size())
                  .collect(Collectors.toCollection(ArrayList::new));
          return observer
              .first(count - up.size() - down.size(), others, needed)
              .thenCompose(added -> {
                absent.stream()
                    .limit(count - up.size() - down.size() - added.size())
                    .forEach(down::add);
                return set(withMajority(up, added, down), nodes);
              });
        });
  }

  /** The new voters. A group whose new voters have no majority could never be changed again. */
  private static SortedSet<NodeId> withMajority(
      List<NodeId> up, List<NodeId> added, List<NodeId> down) {
    SortedSet<NodeId> all = new TreeSet<>(up);
    all.addAll(added);
    all.addAll(down);
    if (all.isEmpty()) {
      throw new RefusedException("none of the listed nodes answers; start them, or list others");
    }
    if (2 * down.size() >= all.size()) {
      throw new RefusedException(
          "the voters "
              + all
              + " would have no majority, since "
              + down
              + " do not answer; start or remove these nodes, or add others");
    }
    return all;
  }

  private CompletableFuture<Void> set(SortedSet<NodeId> newVoters, SortedSet<NodeId> nodes) {
    SortedSet<NodeId> learners = new TreeSet<>(nodes);
    learners.removeAll(newVoters);
    return group
        .setMembers(newVoters, learners, TIMEOUT)
        .exceptionallyCompose(failure ->
            group
                .read(machine -> true, Read.LINEARIZABLE)
                .handle((done, why) -> removed.getAndSet(FinalFailureClassifier.isHopeless(why)))
                .thenCompose(before -> CompletableFuture.failedFuture(failure)));
  }
}
