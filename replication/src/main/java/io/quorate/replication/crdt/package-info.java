/**
 * Values that replicas change independently and merge later: counters, a set, a map, and a register
 * that keeps concurrent writes. All are immutable. A {@link io.quorate.replication.crdt.Merge}
 * combines two values; it is commutative, associative and idempotent, so the order and number of
 * merges do not matter.
 *
 * @see <a href="https://hal.inria.fr/inria-00555588">Shapiro et al., A comprehensive study of
 *     Convergent and Commutative Replicated Data Types</a>
 */
package io.quorate.replication.crdt;
