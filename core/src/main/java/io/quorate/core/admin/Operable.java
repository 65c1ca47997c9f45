package io.quorate.core.admin;

import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;

/**
 * A component as operators see it; see {@link Admin#register}. Methods are called on the callback
 * executor, may run at the same time, and may throw.
 */
@FunctionalInterface
public interface Operable {
  /**
   * Describes this node's part, without asking other nodes. Every peer can read the result, so it
   * must contain no data of users. These fields have a meaning for all components:
   *
   * <ul>
   *   <li>{@code members}: the nodes of the component, whose reports are gathered too;
   *   <li>{@code ready}: false keeps the node from being ready. Each member is expected to report a
   *       component that has this field;
   *   <li>{@code spare}: the number of replicas that a quorum can do without;
   *   <li>{@code failure}: the reason why this part has stopped;
   *   <li>{@code problems}: reports with the texts {@code problem}, {@code cause} and {@code
   *       remedy}, which {@code doctor} prints;
   *   <li>{@code backup}: true if {@link #backup} and {@link #restore} are supported.
   * </ul>
   */
  CompletableFuture<Report> report();

  /** Runs an action for an operator. The default refuses all actions. */
  default CompletableFuture<Report> act(String action, Report arguments) {
    throw new RefusedException("there is no action " + Text.quote(action));
  }

  /**
   * Writes all data of the component, and completes with the number of items.
   *
   * @param out may block
   */
  default CompletableFuture<Long> backup(OutputStream out, Report arguments) {
    throw new RefusedException("the component has no backup");
  }

  /**
   * Reads what {@link #backup} has written, and completes with the number of items.
   *
   * @param in may block
   */
  default CompletableFuture<Long> restore(InputStream in) {
    throw new RefusedException("the component has no backup");
  }

  /**
   * As {@link #restore(InputStream)}. A component that reports {@code selects} restores only the
   * parts that the field {@code only} of {@code arguments} names, unless that list is empty.
   */
  default CompletableFuture<Long> restore(InputStream in, Report arguments) {
    return restore(in);
  }

  /**
   * The methods that {@code restore --replace} and consistent backups need; empty if the component
   * has none. Called on any thread, and must not block.
   *
   * @since 0.2.0
   */
  default Optional<Recoverable> recoverable() {
    return Optional.empty();
  }

  /** A component whose nodes the list of a cluster can change. */
  interface Movable extends Operable {
    /** Makes the component use exactly {@code nodes}; may be repeated, on any node. */
    CompletableFuture<?> use(SortedSet<NodeId> nodes);

    /**
     * Returns false if this instance has fixed nodes, or a cluster has adopted it. The answer must
     * not change.
     *
     * @since 0.2.0
     */
    default boolean isMovable() {
      return true;
    }
  }
}
