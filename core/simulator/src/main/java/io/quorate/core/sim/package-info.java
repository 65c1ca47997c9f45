/**
 * A deterministic simulator: a whole cluster, application included, in one thread, on virtual time,
 * from one seed.
 *
 * <p>{@link io.quorate.core.sim.Simulation} gives every {@link io.quorate.core.sim.SimNode} its own
 * {@link io.quorate.core.Environment}, whose network, disk, clock and threads fail as real ones do.
 * {@link io.quorate.core.sim.Campaign} runs many seeds under faults that a {@link
 * io.quorate.core.sim.Swarm} chooses, and {@link io.quorate.core.sim.History} checks the clients'
 * results against a {@link io.quorate.core.sim.Model}. The same seed gives the same run, event by
 * event.
 */
package io.quorate.core.sim;
