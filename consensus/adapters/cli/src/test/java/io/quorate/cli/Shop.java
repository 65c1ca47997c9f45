package io.quorate.cli;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.cluster.ClusterOptions;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Redelivery;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.transport.TlsOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.quorum.QuorumStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;

/**
 * A plain Java service without code for operations. Arguments: the node and the initial members.
 */
public final class Shop {
  private Shop() {}

  /** Runs until the process is ended. */
  public static void main(String[] arguments) {
    String name = arguments[0].split("=", 2)[0];
    TlsOptions tls =
        TlsOptions.of(Path.of(name + ".crt"), Path.of(name + ".key"), Path.of("ca.crt"));
    Cluster cluster = Cluster.open(ClusterOptions.of(arguments[0], arguments[1]).withTls(tls));
    Runtime.getRuntime().addShutdownHook(new Thread(cluster::close));
    cluster.store("prices", Codec.STRING, Codec.LONG);
    cluster.sharded("accounts", Codec.STRING, Codec.LONG, new ShardOptions(4, 5, Optional.empty()));
    work(cluster, cluster.topics());
  }

  /**
   * Opens the other kinds of store, and exits unless the node becomes ready. Then holds a lock, and
   * handles orders, of which the first node to run publishes two.
   */
  static void work(Cluster cluster, MessageBus bus) {
    QuorumStore<String, Long> features =
        QuorumStore.open(cluster, "features", Codec.STRING, Codec.LONG);
    EventualStore<String, Long> clicks =
        EventualStore.open(cluster, "clicks", Codec.STRING, Codec.LONG);
    MergingStore.open(cluster, "highest", Codec.STRING, Codec.LONG, 0L, Math::max);
    CheckpointStore models = CheckpointStore.open(cluster, "ranker");
    try {
      cluster.ready().join();
    } catch (CompletionException e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    Redelivery once = Redelivery.defaults().withMaxDeliveries(1).withDeadLetterTopic("failed");
    bus.create("orders", TopicOptions.of(TopicKind.DURABLE).withRedelivery(once)).join();
    bus.subscribe(
            "orders",
            SubscribeOptions.group("shipping"),
            order -> Integer.parseInt(order.message().text()))
        .join();
    if (cluster.coordination().counter("starts").add(1).join() == 1) {
      features.put("ada", 1L).join();
      clicks.put("ada", 2L).join();
      models
          .save(1, Map.of(), Map.of("weights", ShardSource.of(new byte[1])), SaveProgress.NONE)
          .join();
      bus.publish("orders", Message.of("17")).join();
      bus.publish("orders", Message.of("no number")).join();
    }
    cluster.coordination().lock("billing").acquire(Duration.ofDays(1)).join();
  }
}
