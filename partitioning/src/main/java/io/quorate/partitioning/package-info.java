/**
 * Maps keys to nodes: ranges, slots, rings and other strategies implement {@link
 * io.quorate.partitioning.Partitioner}.
 *
 * <p>Placements are immutable values with an epoch and a 64-bit fingerprint. A lookup takes no lock
 * and allocates nothing. A membership change yields a new placement and the exact list of moves.
 */
package io.quorate.partitioning;
