package io.quorate.consensus.store;

/**
 * Blocking work with a result, which runs while its caller holds a lock or permits.
 *
 * @param <H> the held lock or permits
 * @param <X> the checked exception of the work, if it has one
 * @since 0.5.0
 */
@FunctionalInterface
public interface BlockingWork<H, T, X extends Exception> {
  T call(H held) throws X;
}
