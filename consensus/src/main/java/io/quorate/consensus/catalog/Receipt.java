package io.quorate.consensus.catalog;

import io.quorate.core.NodeId;
import io.quorate.core.catalog.ComponentId;
import java.util.Optional;

/**
 * The outcome of one node's removal from one component.
 *
 * @param loss the reason why writes may be lost; empty after a handoff
 */
public record Receipt(NodeId node, ComponentId component, Optional<String> loss) {}
