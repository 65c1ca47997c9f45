package io.quorate.examples.readme.settings;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.util.List;

/** A node that has a store for settings. */
public abstract class Accounts extends Profiles {
  protected final List<NodeId> nodes = List.of(n1);
  protected final Raft raft = Raft.open(environment);
  protected final ConsistentStore<String, byte[]> settings =
      ConsistentStore.open(raft, "settings", List.of(n1), Codec.STRING, Codec.BYTES);
}
