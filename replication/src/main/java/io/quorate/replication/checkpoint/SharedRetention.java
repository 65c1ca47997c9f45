package io.quorate.replication.checkpoint;

import io.quorate.core.AgreedValue;
import io.quorate.core.Registration;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.SharedOptions;
import io.quorate.replication.cluster.StoreHost;

/**
 * Passes a store's retention from the application's nodes to those that only maintain the store.
 */
final class SharedRetention {
  private final ClusterNode cluster;
  private final CheckpointOptions options;
  private final Copies copies;
  private final String valueName;

  SharedRetention(ClusterNode cluster, StoreHost host, CheckpointOptions options, Copies copies) {
    this.cluster = cluster;
    this.options = options;
    this.copies = copies;
    this.valueName = host.valueName("options");
  }

  /**
   * Publishes this node's options, but does not lower the retention, so a reader's defaults delete
   * nothing. Returns an action that may lower the retention. Run it when this node collects.
   */
  Runnable publish() {
    SharedOptions own =
        SharedOptions.in(options.directory())
            .with("keepLast", options.keepLast())
            .with("copies", options.copies());
    own.publish(
        cluster,
        valueName,
        copies.scope(),
        former -> own.with("keepLast", Math.max(options.keepLast(), former.get("keepLast", 0))));
    return () -> own.publish(cluster, valueName, copies.scope());
  }

  /** Keeps as many checkpoints and copies as the application has last asked for on any node. */
  Registration follow() {
    AgreedValue<byte[]> shared = cluster.agreed(valueName);
    Scope open = copies.scope();
    // A watch may replay former values, by which this node would delete too much.
    Runnable read =
        () ->
            BackgroundFailureLogger.watch(
                open,
                "read the options",
                open.repeat(shared::read, StepRetryRule.pausing(200_000_000L, 5_000_000_000L))
                    .thenAccept(found ->
                        found
                            .map(its -> SharedOptions.decode(its.value()))
                            .ifPresent(its ->
                                copies.retain(
                                    (int) its.get("keepLast", Integer.MAX_VALUE),
                                    (int) its.get("copies", 1)))));
    Registration watch = shared.watch(unconfirmed -> read.run());
    read.run();
    return watch;
  }
}
