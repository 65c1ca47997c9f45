package io.quorate.consensus.cluster;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.replica.Ends;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Repetition;
import io.quorate.core.callback.Scope;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives new Raft groups their first members. Every node opens every group without members, and
 * receives the log if the group exists. A node founds a group only after enough other nodes have
 * reported that they have no log either, and no node has reported one.
 *
 * <p>The first voters of a later group are agreed in the coordination, under {@code first/GROUP},
 * as names separated by commas. Thread-safe.
 */
final class Founding {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration PATIENCE = Duration.ofMinutes(1);
  private static final long WARNING_NANOS = 15_000_000_000L;

  private final Environment environment;
  private final Scope scope;
  private final Coordination coordination;
  private final ConsistentStore<String, String> firstVoters;

  Founding(Environment environment, Scope scope, Coordination coordination) {
    this.environment = environment;
    this.scope = scope;
    this.coordination = coordination;
    this.firstVoters =
        coordination.all().view(Codec.STRING.encode("first/"), Codec.STRING, Codec.STRING);
  }

  /** Returns whether the cluster has begun, and this node has heard of it. */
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
   * Completes when this node is in the cluster, which begins once {@code expected} founders run.
   */
  CompletableFuture<Void> begin(SortedSet<NodeId> founders, int expected) {
    RaftNode<?, ?, ?> group = coordination.node();
    CompletableFuture<Void> begun =
        insist(
            "the cluster",
            () ->
                group
                    .ready()
                    .thenCompose(
                        started -> {
                          if (hasLog(group)) {
                            return CompletableFuture.completedFuture(null);
                          } else if (!founders.contains(environment.self())) {
                            throw new RefusedException("this node waits until it is added");
                          }
                          return requireNew(group, founders, expected)
                              .thenCompose(fresh -> found(group, founders));
                        }));
    // The leader repairs the voters only once there is a list.
    scope.then(
        begun.thenCompose(done -> insist("the list of nodes", coordination.nodes()::current)),
        (listed, closed) -> {});
    return begun;
  }

  /** Completes when {@code group} has its first members, and follows the list. */
  CompletableFuture<Void> follow(RaftNode<?, ?, ?> group) {
    AtomicBoolean following = new AtomicBoolean();
    return group
        .ready()
        .thenCompose(started -> insist("group " + group.group(), () -> join(group, following)));
  }

  private CompletableFuture<Void> join(RaftNode<?, ?, ?> group, AtomicBoolean following) {
    if (group.failure().isPresent()) {
      throw group.failure().get();
    }
    return voters(group)
        .thenCompose(
            voters -> {
              if (following.compareAndSet(false, true)) {
                int odd = voters.size() - 1 + voters.size() % 2;
                coordination.nodes().followGrowing(group.group(), odd, group);
              }
              return hasLog(group) || !voters.contains(environment.self())
                  ? CompletableFuture.completedFuture(null)
                  : requireNew(group).thenCompose(fresh -> found(group, voters));
            });
  }

  /** The agreed first voters of {@code group}, which this node proposes if there are none. */
  private CompletableFuture<List<NodeId>> voters(RaftNode<?, ?, ?> group) {
    if (!hasLog()) {
      throw new RefusedException("this node is not in the cluster yet");
    }
    return firstVoters
        .get(group.group())
        .thenCompose(
            found ->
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
    return model.thenCompose(
        like ->
            firstVoters.putIfAbsent(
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
        .thenCompose(
            listed -> {
              SortedSet<NodeId> all = group.status().configuration().members();
              all.addAll(listed);
              return all.equals(listed)
                  ? CompletableFuture.completedFuture(null)
                  : coordination.nodes().set(all, PATIENCE);
            });
  }

  private CompletableFuture<Void> requireNew(RaftNode<?, ?, ?> group) {
    SortedSet<NodeId> all = members();
    return requireNew(group, all, all.size() / 2 + 1);
  }

  /** Fails unless {@code expected} of {@code nodes} have no log of the group, and none has one. */
  private CompletableFuture<Void> requireNew(
      RaftNode<?, ?, ?> group, SortedSet<NodeId> nodes, int expected) {
    SortedSet<NodeId> unknown = new ConcurrentSkipListSet<>(nodes);
    SortedSet<NodeId> holders = new ConcurrentSkipListSet<>();
    return CompletableFuture.allOf(
            nodes.stream()
                .map(
                    node ->
                        replicaOn(node, group.group())
                            .thenAccept(
                                replica -> {
                                  if (replica.number("lastIndex") > 0) {
                                    holders.add(node);
                                  } else if (replica.flag("running")) {
                                    unknown.remove(node);
                                  }
                                }))
                .toArray(CompletableFuture<?>[]::new))
        .thenRun(
            () -> {
              if (!holders.isEmpty()) {
                throw new RefusedException("this node waits for the data that " + holders + " has");
              } else if (nodes.size() - unknown.size() < expected) {
                throw new RefusedException("it begins once " + unknown + " have opened it");
              }
            });
  }

  /** The report of a group on {@code node}; empty if the node is silent or has not opened it. */
  private CompletableFuture<Report> replicaOn(NodeId node, String group) {
    return Admin.of(environment)
        .ask(node, "report", Report.EMPTY, TIMEOUT)
        .exceptionally(silent -> Report.EMPTY)
        .thenApply(
            report ->
                report.reports("components").stream()
                    .filter(part -> part.text("kind").equals("group"))
                    .filter(part -> part.text("name").equals(group))
                    .findFirst()
                    .orElse(Report.EMPTY));
  }

  private CompletableFuture<Void> found(RaftNode<?, ?, ?> group, Collection<NodeId> voters) {
    Report arguments =
        Report.of("kind", "group")
            .with("name", group.group())
            .with("voters", new TreeSet<>(voters));
    return Admin.of(environment)
        .ask(environment.self(), "found", arguments, TIMEOUT)
        .thenRun(() -> {});
  }

  /** Repeats {@code step} until it succeeds or a group stops; logs a long delay once. */
  CompletableFuture<Void> insist(String what, Supplier<CompletableFuture<?>> step) {
    long beganNanos = scope.nowNanos();
    AtomicBoolean logged = new AtomicBoolean();
    return scope.repeat(
        () -> step.get().thenRun(() -> {}),
        Repetition.pausing(20_000_000L, 500_000_000L)
            .after(
                failure -> {
                  if (scope.nowNanos() - beganNanos > WARNING_NANOS && !logged.getAndSet(true)) {
                    log.warn("{} is not ready reason={}", what, Failures.reason(failure));
                  }
                  return coordination.node().failure().isEmpty() && !Ends.isFinal(failure);
                }));
  }
}
