package io.quorate.life;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.OperationException;
import io.quorate.core.storage.StorageException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;

/**
 * A service with its workload and its checks. One instance serves all nodes of one simulated life,
 * so it can record what was acknowledged. Methods run on the node's callback executor and must not
 * wait for futures.
 *
 * @param <S> the service in one process
 */
public interface Application<S> {
  /** Opens the service, at each start of a node. The node serves once the cluster is ready. */
  S open(Cluster cluster);

  /**
   * Begins one request. Faults may cause an {@link OperationException} or a {@link
   * StorageException}.
   */
  CompletableFuture<?> work(S service, RandomGenerator random);

  /** Begins a request that fails unless the node has all that it needs to serve. */
  default CompletableFuture<?> probe(S service, RandomGenerator random) {
    return work(service, random);
  }

  /**
   * Examines the data after the faults and the work have ended. It is called on each node, and is
   * repeated for up to two minutes while it fails, since work may still be in progress. Each
   * request of a {@link Step#BURST} adds a second.
   */
  CompletableFuture<?> check(S service);

  /**
   * Examines a second cluster, into which a new archive has been restored. Another instance of this
   * application has opened {@code restored}. Repeated like {@link #check}.
   *
   * @param backupNanos the time in this instance's life at which the backup began
   * @since 0.2.0
   */
  default CompletableFuture<?> checkRestored(S restored, long backupNanos) {
    return CompletableFuture.completedFuture(null);
  }

  /**
   * Opens the stores that some versions of the service leave closed, and returns whether there are
   * any. Called at most once in a process: after {@link #open}, or after {@link
   * Step#UNOPENED_STORES} only when the operator needs the stores.
   *
   * @since 0.2.0
   */
  default boolean openOptional(S service) {
    return false;
  }

  /**
   * Chooses an optional store that {@link Step#DROP} then deletes, and returns its {@code
   * KIND/NAME}. No node has the store open. From now on, the checks should expect it to be empty.
   *
   * @since 0.2.0
   */
  default Optional<String> abandonOptional() {
    return Optional.empty();
  }

  /**
   * Stores about 100 kB of new data, and completes with the number of bytes. With the default of 0,
   * {@link Step#LARGE_DATA} and {@link Step#FILLED_DISKS} have no effect.
   *
   * @since 0.2.0
   */
  default CompletableFuture<Integer> grow(S service, RandomGenerator random) {
    return CompletableFuture.completedFuture(0);
  }
}
