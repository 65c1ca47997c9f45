/** Acquires locks, renews their leases, and releases them when a node closes. Not exported. */
package io.quorate.consensus.store.lease;
