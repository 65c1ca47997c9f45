/**
 * Load balancing and failover. {@link io.quorate.resilience.balance.LoadBalancer} picks a replica
 * by its {@link io.quorate.resilience.balance.Policy}, with a {@link
 * io.quorate.resilience.balance.HealthChecker}, outlier ejection, zones, slow start and draining.
 * {@link io.quorate.resilience.balance.RegionRouter} chooses among the balancers of several
 * regions.
 *
 * <p>A pick takes no lock, allocates nothing, and uses the outcomes of earlier calls.
 */
package io.quorate.resilience.balance;
