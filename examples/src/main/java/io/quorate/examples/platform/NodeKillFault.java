package io.quorate.examples.platform;

import io.quorate.consensus.raft.Role;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A fault that kills a node. The fault is overcome when a write that would have needed the node is
 * acknowledged.
 */
final class NodeKillFault implements Fault {
  /** A node of the feature store; empty for the leader of the strongly consistent store. */
  private final Optional<PlatformNode> target;

  private final Platform platform;
  private final Ledger ledger;
  private PlatformNode node;
  private long struckNanos;

  NodeKillFault(Optional<PlatformNode> target, Platform platform, Ledger ledger) {
    this.target = target;
    this.platform = platform;
    this.ledger = ledger;
  }

  @Override
  public String name() {
    return target.isPresent() ? "store node killed" : "Raft leader killed";
  }

  @Override
  public String strike() throws Exception {
    Predicate<PlatformApplication> leads = its -> its.facts.node().status().role() == Role.LEADER;
    node = target.isPresent() ? target.get() : platform.await(leads, "an election");
    node.kill();
    struckNanos = System.nanoTime();
    return target.isPresent()
        ? "store node " + node.id() + " is killed"
        : node.id() + ", the leader of the strong store, is killed";
  }

  @Override
  public boolean isOvercome() throws Exception {
    return target.isPresent()
        ? ledger.hasWrittenFeatureSince(struckNanos, node.id())
        : ledger.hasWrittenFactSince(struckNanos);
  }

  @Override
  public String mend() throws Exception {
    platform.revive(node);
    return node.id() + " is back, and fetches missed writes from its peers";
  }
}
