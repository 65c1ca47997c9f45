package io.quorate.core;

import java.util.concurrent.CompletableFuture;

/**
 * The start and the end of a component. Cancelling a returned future affects no other caller.
 *
 * <pre>{@code
 * await(store.ready());
 * store.ended().whenComplete((closed, failure) -> stopAcceptingRequests());
 * await(store.shutdown());
 * }</pre>
 */
public interface Lifecycle extends AutoCloseable {
  /** Completes when the component can serve requests. */
  CompletableFuture<Void> ready();

  /**
   * Completes once the component or its environment has closed. Fails as soon as an error, such as
   * a broken disk, stops this node's part of the component. Close the component even then.
   *
   * <p>Each call holds a little memory until the component ends. To poll, keep one future.
   */
  CompletableFuture<Void> ended();

  /**
   * Closes the component, and completes once it has ended. Blocks no longer than {@link #close}.
   * The future may fail with an error that had stopped the component.
   */
  default CompletableFuture<Void> shutdown() {
    close();
    return ended();
  }

  /** Closes the component. Idempotent. */
  @Override
  void close();
}
