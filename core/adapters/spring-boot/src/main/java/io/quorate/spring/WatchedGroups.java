package io.quorate.spring;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStoppedException;
import io.quorate.core.Environment;
import io.quorate.core.admin.Admin;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/** The groups and the readiness of this node, for the health and readiness checks. */
final class WatchedGroups {
  private static final int OK = 200;
  private static final Executor SOON =
      CompletableFuture.delayedExecutor(100, TimeUnit.MILLISECONDS, Runnable::run);
  private static final Executor LATER =
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

  private final Map<String, RaftNode<?, ?, ?>> groups = new ConcurrentSkipListMap<>();
  private final List<Runnable> listeners = new CopyOnWriteArrayList<>();

  private final AtomicReference<Environment> node = new AtomicReference<>();

  /** The last answer of the node's page {@code /ready}; true without a node. */
  private volatile boolean ready = true;

  /** Follows the readiness of the application's node; later calls do nothing. */
  void watch(Environment environment) {
    if (node.compareAndSet(null, environment)) {
      ready = false;
      poll(environment);
    }
  }

  private void poll(Environment environment) {
    Admin.of(environment)
        .page("/ready")
        .whenComplete(
            (page, closed) -> {
              ready = closed == null && page.status() == OK;
              listeners.forEach(Runnable::run);
              if (closed == null) {
                (ready ? LATER : SOON).execute(() -> poll(environment));
              }
            });
  }

  /** Returns whether the application has started a node. */
  boolean hasNode() {
    return node.get() != null;
  }

  /** Returns whether this node has its data, and its groups have leaders. */
  boolean isReady() {
    return ready && haveLeaders();
  }

  /** Asks all nodes; returns why this node or one of its stores cannot serve. Blocks. */
  Optional<String> problem() {
    return Optional.ofNullable(node.get())
        .map(environment -> Admin.of(environment).page("/health").join())
        .filter(page -> page.status() != OK)
        .map(page -> page.body().strip());
  }

  void add(String name, RaftNode<?, ?, ?> group) {
    groups.put(name, group);
    group.listen(status -> listeners.forEach(Runnable::run));
    listeners.forEach(Runnable::run);
  }

  /** Calls {@code listener} whenever the readiness may have changed, until the result is run. */
  Runnable onChange(Runnable listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }

  Map<String, RaftNode<?, ?, ?>> byName() {
    groups.values().removeIf(WatchedGroups::isClosed);
    return groups;
  }

  /** A group that has stopped without a cause was closed by the application. */
  private static boolean isClosed(RaftNode<?, ?, ?> group) {
    return group
        .failure()
        .filter(why -> why instanceof RaftStoppedException && why.getCause() == null)
        .isPresent();
  }

  /** Returns whether an error has stopped a component of this node. Blocks. */
  boolean hasFailed() {
    return hasFailedGroup()
        || hasNode()
            && Admin.of(node.get()).report().join().reports("components").stream()
                .anyMatch(part -> part.has("failure") && !part.text("kind").equals("group"));
  }

  private boolean hasFailedGroup() {
    return byName().values().stream()
        .anyMatch(group -> group.failure().isPresent() && !isClosed(group));
  }

  boolean haveLeaders() {
    return byName().values().stream()
        .allMatch(group -> group.status().leader().isPresent() || isClosed(group));
  }
}
