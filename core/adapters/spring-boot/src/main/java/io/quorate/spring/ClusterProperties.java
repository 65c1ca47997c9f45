package io.quorate.spring;

import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.store.StoreOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The settings that become {@link ClusterOptions}, and the readiness rule.
 *
 * @param initialMembers the members with which the cluster began, if others were added later
 * @param bootstrap the initial members that must run before a new cluster begins
 * @param storesOnDisk whether strong and sharded stores keep their data on disk instead of in the
 *     heap
 * @param removalAfter the time after which an unreachable member is removed; never by default
 * @param readyWithoutQuorum whether the application takes traffic while it cannot reach a majority
 */
@ConfigurationProperties("quorate")
record ClusterProperties(
    @DefaultValue List<String> initialMembers,
    @DefaultValue("all") Bootstrap bootstrap,
    @DefaultValue("false") boolean storesOnDisk,
    Duration removalAfter,
    @DefaultValue("false") boolean readyWithoutQuorum) {
  enum Bootstrap {
    MAJORITY,
    ALL
  }

  StoreOptions stores() {
    return StoreOptions.defaults().withOnDisk(storesOnDisk);
  }

  /** Returns the options of a node whose address in {@code quorate.members} is {@code own}. */
  ClusterOptions options(Raft raft, SortedSet<NodeId> members, Optional<Address> own) {
    Collection<NodeId> firstMembers =
        initialMembers.isEmpty() ? members : initialMembers.stream().map(NodeId::of).toList();
    ClusterOptions options = ClusterOptions.of(raft, firstMembers).withStores(stores());
    if (own.isPresent()) {
      // The node listens already. This only tells its own address from those of its peers.
      options = options.withEnvironment(node -> node.withListen(own.get()));
    }
    if (removalAfter != null) {
      options = options.withRemovalAfter(removalAfter);
    }
    return bootstrap == Bootstrap.MAJORITY ? options.withMajorityBootstrap(members) : options;
  }
}
