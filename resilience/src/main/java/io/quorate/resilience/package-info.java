/**
 * Keeps a service responsive while its dependencies are slow, overloaded or down. {@code Guard}
 * combines circuit breaker, retry with a budget, deadline, hedging, limits, fallback and stale
 * cache in a fixed order.
 *
 * <p>All time comes from a {@code LongSupplier} of nanoseconds and a {@link
 * io.quorate.resilience.Timer}, so the same classes run on a virtual clock. Permits are {@code
 * long} tokens: a successful call allocates nothing, and a token of an earlier epoch has no effect.
 */
package io.quorate.resilience;
