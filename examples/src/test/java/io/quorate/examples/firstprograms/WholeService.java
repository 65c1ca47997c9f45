package io.quorate.examples.firstprograms;

import static io.quorate.core.Blocking.await;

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
    await(cluster.label("http", http.toString()));
    await(cluster.ready());
    Resolver<URI> listed = Resolver.of(() -> cluster.labels("http"), URI::create);
    peers = LoadBalancer.<URI>builder().resolver(listed).build();
    TopicOptions recent = TopicOptions.of(TopicKind.DURABLE).withOverflow(Overflow.DROP_OLDEST);
    await(cluster.topics().create("clicked", recent)); // never full, even without a subscriber
    cluster.coordination().daily("train", LocalTime.of(2, 0), ZoneOffset.UTC, run -> train());
  }

  void click(String user, long item) {
    await(clicks.put(user, item));
    await(cluster.topics().publish("clicked", Message.of(user)));
  }

  void train() {
    long step = await(models.latest()).map(last -> last.step() + 1).orElse(0L);
    ShardSource weights = ShardSource.of(new byte[] {42}); // your model here
    await(models.save(step, Map.of(), Map.of("weights", weights), SaveProgress.NONE));
    await(features.put("model", step));
  }

  /** Takes this node's name, the initial members, and the URL of this node's HTTP server. */
  public static void main(String... args) {
    var service = new WholeService(ClusterOptions.of(args[0], args[1]), URI.create(args[2]));
    Runtime.getRuntime().addShutdownHook(new Thread(service.cluster::close));
    await(service.cluster.ended()); // throws if an error stops the node
  }
}
