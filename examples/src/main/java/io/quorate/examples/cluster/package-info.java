/**
 * Application components that follow cluster membership. {@link
 * io.quorate.examples.cluster.FollowingBalancer} and {@link
 * io.quorate.examples.cluster.FollowingPartitioner} apply gossip at once, since a wrong view costs
 * only a detour. Data ownership needs consensus: {@link
 * io.quorate.examples.cluster.PlacementProposer} only proposes, and a {@link
 * io.quorate.replication.quorum.PlacementRegister} accepts one placement for each epoch.
 */
package io.quorate.examples.cluster;
