package io.quorate.consensus.store;

/**
 * {@link BlockingWork} without a result.
 *
 * @since 0.5.0
 */
@FunctionalInterface
public interface BlockingAction<H, X extends Exception> {
  void run(H held) throws X;
}
