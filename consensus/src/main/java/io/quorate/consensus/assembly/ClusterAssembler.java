package io.quorate.consensus.assembly;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.raft.Raft;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;

/**
 * Builds a {@link Cluster} on the beans of an application. It calls the constructor by reflection,
 * because every public member of {@code Cluster} is exported to all modules.
 */
public final class ClusterAssembler {
  private ClusterAssembler() {}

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
      Constructor<Cluster> constructor =
          Cluster.class.getDeclaredConstructor(
              Raft.class, Coordination.class, ClusterOptions.class);
      constructor.setAccessible(true);
      return constructor.newInstance(raft, coordination, options);
    } catch (InvocationTargetException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw (RuntimeException) e.getCause();
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("cannot call the constructor of Cluster", e);
    }
  }
}
