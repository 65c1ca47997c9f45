package io.quorate.consensus.cluster;

import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.Environment;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.Codec;
import io.quorate.core.identity.ClusterId;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Agrees on the id of the cluster, under the key {@code cluster/id} of the coordination. The first
 * member that finds no id generates a random one, so a cluster of an earlier release gets its id
 * with its first upgraded node. Members that have the id write it back if a restore has replaced
 * it. Thread-safe.
 */
final class ClusterIdAgreement {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);
  private static final String KEY = "id";

  /** The id that this one has replaced. A restore asks the coordination whether this key exists. */
  private static final String INHERITED = "inherited";

  private final Environment environment;
  private final Identity identity;
  private final Scope scope;
  private final GroupBootstrap bootstrap;
  private final ConsistentStore<String, ClusterId> store;

  /** See {@link ClusterId#initialMembers}. */
  private final int initialMembers;

  /**
   * False if the log is in memory. The id must then be lost with the log, or no cluster could be
   * bootstrapped.
   */
  private final boolean durable;

  ClusterIdAgreement(ClusterContext context, int initialMembers, boolean durable) {
    this.environment = context.environment();
    this.identity = context.identity();
    this.scope = context.scope();
    this.bootstrap = context.bootstrap();
    this.store =
        context
            .coordination()
            .all()
            .view(Codec.STRING.encode("cluster/"), Codec.STRING, ClusterId.CODEC);
    this.initialMembers = initialMembers;
    this.durable = durable;
  }

  /** Completes when this node has the id. Call this once the node is a member. */
  CompletableFuture<Void> begin() {
    return agree()
        .thenCompose(agreed -> finishFork())
        .thenRun(() -> store.item(KEY).watch(this::changed));
  }

  private CompletableFuture<Void> finishFork() {
    return identity.isNewFork()
        ? CompletableFuture.runAsync(identity::finishFork, environment.blockingExecutor("identity"))
        : CompletableFuture.allOf();
  }

  /**
   * Returns whether this node has the initial members with which the cluster began. Otherwise it
   * may be a copy, and the addresses in its log may be those of the original.
   */
  boolean hasOriginalInitialMembers() {
    return identity.id().filter(id -> id.initialMembers() == initialMembers).isPresent();
  }

  private void changed(ClusterId stored) {
    if (!identity.id().equals(Optional.of(stored))) {
      scope.then(agree(), (done, closed) -> {});
    }
  }

  private CompletableFuture<Void> agree() {
    return bootstrap.insist(
        "the id of the cluster", () -> store.get(KEY).thenCompose(this::compare));
  }

  private CompletableFuture<Void> compare(Optional<Versioned<ClusterId>> found) {
    Optional<ClusterId> own = identity.id().filter(ClusterId::isAgreed);
    Optional<ClusterId> stored = found.map(Versioned::value);
    if (stored.isPresent() && own.isEmpty()) {
      return keep(stored.get());
    } else if (stored.isPresent() && stored.equals(own)) {
      return CompletableFuture.completedFuture(null);
    }
    Transaction<String, ClusterId> write = store.transaction().evenIfFull();
    return found
        .map(other -> write.ifVersion(KEY, other.version()).put(INHERITED, other.value()))
        .orElseGet(() -> write.ifAbsent(KEY))
        .put(KEY, own.orElseGet(() -> ClusterId.draw(environment, "", initialMembers)))
        .commit()
        .thenCompose(outcome -> store.get(KEY))
        .thenCompose(this::compare);
  }

  /** A full disk delays only the file; the next start would read the id from the log again. */
  private CompletableFuture<Void> keep(ClusterId id) {
    if (identity.heard().filter(id::excludes).isPresent()) {
      throw new RefusedException(
          identity.knownCluster().orElseThrow() + ", but its log names " + id + "; restart it");
    }
    identity.adopt(id);
    log.info("node belongs to the cluster node={} cluster={}", environment.self(), id.text());
    return write(id)
        .exceptionally(failure -> {
          scope.then(
              bootstrap.insist("the file with the id", () -> write(id)), (done, closed) -> {});
          return null;
        });
  }

  private CompletableFuture<Void> write(ClusterId id) {
    return scope.blocking(
        environment.blockingExecutor("identity"),
        () -> {
          if (durable) {
            identity.store(id);
          }
          return null;
        });
  }
}
