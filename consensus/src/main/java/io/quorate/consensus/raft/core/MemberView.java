package io.quorate.consensus.raft.core;

import io.quorate.core.NodeId;
import java.util.SortedSet;

/**
 * The members of a group, as known to the leader.
 *
 * @param index the index of the configuration
 * @param changing whether a change is in progress
 * @param ready the members that can vote now: the leader, voters that answer and count with their
 *     present directory, and learners that answer and have nearly all committed entries.
 */
public record MemberView(
    long index, boolean changing, Electorate members, SortedSet<NodeId> ready) {}
