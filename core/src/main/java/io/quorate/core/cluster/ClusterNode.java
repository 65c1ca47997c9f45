package io.quorate.core.cluster;

import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.admin.Operable;
import io.quorate.core.catalog.Spec;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * One node of a cluster, on which stores, checkpoints and training jobs open. Applications pass a
 * {@code Cluster} of the module {@code consensus}. Thread-safe.
 */
public interface ClusterNode {
  /** The environment of this node. */
  Environment environment();

  /**
   * The value called {@code name}, on which all nodes agree. Backups leave such values out.
   *
   * @param name 1 to 64 of the characters {@code a-z A-Z 0-9 . _ -}
   */
  AgreedValue<byte[]> agreed(String name);

  /**
   * Reads the membership, sorted by name. Completes once this node is a member and a majority
   * answers, however long that takes.
   */
  CompletableFuture<List<ListedNode>> listedNodes();

  /**
   * Calls {@code listener} with the present membership, and after each change. Lists may be
   * skipped, but never go back.
   *
   * @return ends the calls when closed
   */
  Registration watchNodes(Consumer<? super List<ListedNode>> listener);

  /** Joins the election called {@code name}, in which leaderships never overlap. */
  Election election(String name);

  /**
   * As {@link #election(String)}, with the time for which the others wait for an unreachable
   * leader.
   *
   * @param lease at least 100 ms
   * @since 0.2.0
   */
  Election election(String name, Duration lease);

  /**
   * Makes {@code component} a part of this node. The component then follows the list, counts for
   * the node's readiness and end, and closes after the application's hooks and jobs.
   *
   * <p>The cluster also declares the component in its catalog. Later calls of {@link #listedNodes}
   * and {@link #watchNodes} answer only once the entry is stored, so a new store should wait for
   * either before its first write. If the catalog refuses the entry, the cluster closes the
   * component, and its {@code ready()} fails with the reason.
   *
   * @param kind with {@code name}, as the component has registered with {@code Admin}
   * @return releases a component that closes before its cluster
   */
  Registration adopt(String kind, String name, Component component);

  /** A part of a node that follows the membership. */
  interface Component extends Lifecycle {
    /**
     * Makes the component use exactly {@code nodes}, with their zones. One node of the cluster
     * makes this call, and repeats it after a failure or a change of the leader.
     *
     * @return completes once new nodes have their data, and every reachable node that leaves has
     *     handed over all that it alone may hold
     */
    CompletableFuture<?> use(List<ListedNode> nodes);

    /**
     * As {@link #use}, with a result that the cluster stores as receipts. The cluster calls only
     * this method, whose default calls {@code use}.
     *
     * @since 0.2.0
     */
    default CompletableFuture<Handoff> converge(Reconfiguration change) {
      return Objects.requireNonNull(use(change.nodes()), "use returned null")
          .thenApply(result -> result instanceof Handoff handoff ? handoff : Handoff.NONE);
    }

    /**
     * The description for the catalog. The default assumes data on each node, so that a node cannot
     * leave while it has the component closed.
     *
     * @since 0.2.0
     */
    default Spec spec() {
      return Spec.of(Spec.Data.LOCAL);
    }

    /**
     * Receives the generation of the component's entry, before {@link #listedNodes} answers. Files
     * of an earlier generation belong to a dropped component. Must neither block nor throw.
     *
     * @since 0.2.0
     */
    default void onDeclared(long generation) {}

    /**
     * The name of an agreed value in which the cluster tracks {@link Reconfiguration#former}; empty
     * if the component does not need that list.
     *
     * @since 0.2.0
     */
    default Optional<String> nodesRecord() {
      return Optional.empty();
    }

    /**
     * The report, actions and backup, which the cluster registers with {@code Admin} until the
     * component is released.
     *
     * @since 0.2.0
     */
    default Optional<Operable> operations() {
      return Optional.empty();
    }
  }

  /** This node's part in an election. Close it to withdraw. */
  interface Election extends Lifecycle {
    /** The current leader, as far as this node knows. */
    Optional<NodeId> leader();

    /**
     * Calls {@code listener} with this node's fencing token when it begins to lead, and with an
     * empty value when it stops. The first call gives the present state.
     */
    Registration listen(Consumer<? super OptionalLong> listener);

    /** Lets another node lead. */
    CompletableFuture<Void> resign();
  }
}
