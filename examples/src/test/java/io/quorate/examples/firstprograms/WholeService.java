package io.quorate.examples.firstprograms;

import io.quorate.consensus.cluster.*;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.*;
import io.quorate.replication.checkpoint.*;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.resilience.balance.*;
import java.net.URI;
import java.time.*;
import java.util.Map;

final class WholeService {
  final Cluster cluster;
  final QuorumStore<String, Long> features; // replication factor 3
  final EventualStore<String, Long> clicks; // writable during a partition
  final CheckpointStore models;
  final LoadBalancer<URI> peers;

  WholeService(ClusterOptions options, URI http) {
    cluster = Cluster.open(options);
    features = QuorumStore.open(cluster, "features", Codec.STRING, Codec.LONG);
    clicks = EventualStore.open(cluster, "clicks", Codec.STRING, Codec.LONG);
    models = CheckpointStore.open(cluster, "ranker");
    cluster.label("http", http.toString()).join();
    cluster.ready().join();
    Resolver<URI> listed = Resolver.of(() -> cluster.labels("http"), URI::create);
    peers = LoadBalancer.<URI>builder().resolver(listed).build();
    TopicOptions recent = TopicOptions.of(TopicKind.DURABLE).withOverflow(Overflow.DROP_OLDEST);
    cluster.topics().create("clicked", recent).join(); // never full, even without a subscriber
    cluster.coordination().daily("train", LocalTime.of(2, 0), ZoneOffset.UTC, run -> train());
  }

  void click(String user, long item) {
    clicks.put(user, item).join();
    cluster.topics().publish("clicked", Message.of(user)).join();
  }

  void train() {
    long step = models.latest().join().map(last -> last.step() + 1).orElse(0L);
    ShardSource weights = ShardSource.of(new byte[] {42}); // your model here
    models.save(step, Map.of(), Map.of("weights", weights), SaveProgress.NONE).join();
    features.put("model", step).join();
  }

  /** Takes this node's name, the initial members, and the URL of this node's HTTP server. */
  public static void main(String... args) {
    var service = new WholeService(ClusterOptions.of(args[0], args[1]), URI.create(args[2]));
    Runtime.getRuntime().addShutdownHook(new Thread(service.cluster::close));
    service.cluster.ended().join(); // throws if an error stops the node
  }
}
