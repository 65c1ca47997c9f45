/**
 * Maps keys to nodes: slots, rings and all other strategies except ranges implement {@link
 * io.quorate.partitioning.Partitioner}.
 *
 * <p>Placements are immutable values with an epoch and a 64-bit fingerprint. A lookup takes no
 * lock. A membership change yields a new placement and the exact list of moves.
 */
package io.quorate.partitioning;
