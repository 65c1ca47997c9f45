package io.quorate.replication.quorum.core;

import io.quorate.core.NodeId;
import java.util.Map;
import java.util.Set;

/**
 * The zones that the nodes have stated, as far as one node knows them.
 *
 * @param unknown the nodes that may have stated a zone which this node has not learned yet
 */
public record StatedZones(Map<NodeId, String> zones, Set<NodeId> unknown) {}
