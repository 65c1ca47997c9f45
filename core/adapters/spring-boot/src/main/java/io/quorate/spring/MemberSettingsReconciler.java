package io.quorate.spring;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.consensus.topic.TopicsOptions;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Admin;
import io.quorate.core.codec.Codec;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.StatusReportCodec;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies changes of {@code quorate.members} to the membership. The cluster remembers the last
 * settings of each node under {@code settings/NODE}, and only the difference from those settings is
 * applied. So a node that restarts with old settings undoes nothing. A new node adds itself, and
 * removes the nodes that it does not name if they stay unreachable for half a minute.
 */
final class MemberSettingsReconciler implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(MemberSettingsReconciler.class);
  private static final Duration TIMEOUT = Duration.ofMinutes(10);
  private static final Duration PROBE = Duration.ofSeconds(5);
  private static final int PROBES = 6;
  private static final int FAILURES_BEFORE_WARNING = 15;
  private static final Executor SOON =
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

  /** Stands for the settings of a node that has not finished joining, so a restart continues. */
  private static final String JOINING = "";

  private final Cluster cluster;
  private final NodeId self;
  private final SortedSet<NodeId> members;
  private final boolean ownsCoordination;
  private final Runnable finishWork;

  /** A node that is not listed yet can reach the list only from outside. */
  private final Coordination remote;

  private final ConsistentStore<String, String> settings;
  private volatile boolean closed;

  /** Null unless the topics are a bean. */
  private volatile ReplicatedTopics topics;

  /** Begins to apply the settings. */
  MemberSettingsReconciler(
      Cluster cluster, SortedSet<NodeId> members, boolean ownsCoordination, Runnable finishWork) {
    this.finishWork = finishWork;
    this.cluster = cluster;
    this.self = cluster.environment().self();
    this.members = members;
    this.ownsCoordination = ownsCoordination;
    this.remote = Coordination.remote(cluster.environment(), members);
    this.settings = remote.all().view(Codec.STRING.encode("settings/"), Codec.STRING, Codec.STRING);
    repeat("quorate.members is not applied yet", this::apply);
  }

  Cluster cluster() {
    return cluster;
  }

  /** Opens the topics of the cluster, which then close with this bean. */
  ReplicatedTopics topics(TopicsOptions options) {
    topics = cluster.topics(options);
    return topics;
  }

  /** Applies settings to the topics of {@code bus}, and remembers them in this cluster. */
  TopicSettingsReconciler topicSettings(ReplicatedTopics bus) {
    return new TopicSettingsReconciler(bus, remote);
  }

  private CompletableFuture<?> apply() {
    String now = members.stream().map(NodeId::value).collect(Collectors.joining(","));
    return settings
        .get(self.value())
        .thenCompose(found -> {
          Optional<String> last = found.map(known -> known.value());
          return last.equals(Optional.of(now))
              ? CompletableFuture.completedFuture(0L)
              : remote
                  .nodes()
                  .current()
                  .thenCompose(listed -> applyAfter(last, listed))
                  .thenCompose(changed -> settings.put(self.value(), now));
        });
  }

  private CompletableFuture<Void> applyAfter(Optional<String> last, SortedSet<NodeId> listed) {
    if (last.isPresent() && !last.get().equals(JOINING)) {
      return change(last.get());
    } else if (last.isEmpty() && listed.contains(self)) {
      return CompletableFuture.completedFuture(null);
    }
    return settings
        .put(self.value(), JOINING)
        .thenCompose(noted -> change(List.of(self), List.of()))
        .thenCompose(added -> unreachableAmong(without(listed, members), PROBES))
        .thenCompose(unreachable -> change(List.of(), unreachable));
  }

  /** Those of {@code nodes} that answer none of the next {@code probes}. */
  private CompletableFuture<List<NodeId>> unreachableAmong(List<NodeId> nodes, int probes) {
    if (nodes.isEmpty() || probes == 0) {
      return CompletableFuture.completedFuture(nodes);
    }
    SortedSet<NodeId> unreachable = new ConcurrentSkipListSet<>(nodes);
    return Admin.of(cluster.environment())
        .gather(PROBE)
        .thenAccept(all ->
            StatusReportCodec.survey(all.toMap(), self.value()).nodes().stream()
                .filter(node -> node.state() != NodeStatus.State.SILENT)
                .forEach(node -> unreachable.remove(NodeId.of(node.name()))))
        .thenComposeAsync(
            asked -> unreachableAmong(List.copyOf(unreachable), probes - 1),
            CompletableFuture.delayedExecutor(PROBE.toSeconds(), TimeUnit.SECONDS, Runnable::run));
  }

  private CompletableFuture<Void> change(String last) {
    List<NodeId> before = Arrays.stream(last.split(",")).map(NodeId::of).toList();
    return change(without(members, before), without(before, members));
  }

  /** New nodes come first, so that the cluster never has fewer nodes than both settings name. */
  private CompletableFuture<Void> change(List<NodeId> joining, List<NodeId> leaving) {
    NodeList list = remote.nodes();
    return list.current()
        .thenCompose(listed -> {
          List<NodeId> in = without(joining, listed);
          List<NodeId> out = leaving.stream().filter(listed::contains).toList();
          if (in.isEmpty() && out.isEmpty()) {
            return CompletableFuture.completedFuture(null);
          }
          CompletableFuture<Void> step;
          if (in.isEmpty()) {
            step = list.remove(out.get(0), TIMEOUT);
          } else if (out.isEmpty()) {
            step = list.add(in.get(0), TIMEOUT);
          } else {
            step = list.replace(out.get(0), in.get(0), TIMEOUT);
          }
          return step.thenCompose(done -> change(joining, leaving));
        });
  }

  private static List<NodeId> without(Collection<NodeId> nodes, Collection<NodeId> others) {
    SortedSet<NodeId> rest = new TreeSet<>(nodes);
    rest.removeAll(new TreeSet<>(others));
    return List.copyOf(rest);
  }

  /** Runs {@code step} until it succeeds; logs {@code failed} once if that takes long. */
  void repeat(String failed, Supplier<CompletableFuture<?>> step) {
    attempt(failed, step, 1);
  }

  private void attempt(String failed, Supplier<CompletableFuture<?>> step, int number) {
    step.get()
        .whenComplete((done, failure) -> {
          if (failure != null && !closed) {
            if (number == FAILURES_BEFORE_WARNING) {
              Throwable why = failure instanceof CompletionException ? failure.getCause() : failure;
              log.warn("{} reason=\"{}\"", failed, why.getMessage());
            }
            SOON.execute(() -> attempt(failed, step, number + 1));
          }
        });
  }

  @Override
  public void close() {
    closed = true;
    finishWork.run();
    if (topics != null) {
      topics.close();
    }
    remote.close();
    cluster.close();
    if (ownsCoordination) {
      cluster.coordination().close();
    }
  }
}
