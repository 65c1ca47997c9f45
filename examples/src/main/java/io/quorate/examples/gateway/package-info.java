/** A gateway that composes the ring, Raft, the quorum store, the breaker and the balancer. */
package io.quorate.examples.gateway;
