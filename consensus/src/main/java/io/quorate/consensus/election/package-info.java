/**
 * Leader election and locks. {@link io.quorate.consensus.election.LeaderElection} elects one node
 * of a group; {@link io.quorate.consensus.election.DistributedLock} admits one holder at a time.
 * Both issue increasing fencing tokens, since a lease alone cannot stop a holder that was paused.
 */
package io.quorate.consensus.election;
