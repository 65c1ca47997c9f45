package io.quorate.consensus.cluster.assembly;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import java.lang.invoke.MethodHandles;

/**
 * Builds a {@link Cluster} on the beans of an application. {@code Cluster} registers its
 * constructor here, because its public members are exported to all modules.
 */
public final class ClusterAssembler {
  /** The private constructor of {@link Cluster}. */
  public interface Constructor {
    Cluster create(Raft raft, Coordination coordination, ClusterOptions options);
  }

  private static volatile Constructor constructor;

  private ClusterAssembler() {}

  /** Called once, by the initializer of {@link Cluster}. */
  public static void register(Constructor ofCluster) {
    constructor = ofCluster;
  }

  /**
   * Builds a cluster on parts that the caller closes, as it does the topics. Only the components
   * that this cluster opens or {@linkplain Cluster#follow follows} change with its members.
   *
   * @param coordination opened on {@code raft}, best without members
   * @param options has the initial members, the bootstrap rule, the settings of sharded stores and
   *     the removal time
   */
  public static Cluster open(Raft raft, Coordination coordination, ClusterOptions options) {
    try {
      MethodHandles.lookup().ensureInitialized(Cluster.class);
    } catch (IllegalAccessException e) {
      throw new AssertionError(e);
    }
    return constructor.create(raft, coordination, options);
  }
}
