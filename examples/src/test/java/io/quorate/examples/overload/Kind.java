package io.quorate.examples.overload;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;

/** A component of a cluster that can fill a link. */
enum Kind {
  STORE,
  SHARDED,
  QUORUM,
  TOPICS;

  /** The calls of one node. */
  record Calls(
      BiFunction<String, byte[], CompletableFuture<?>> put,
      Function<String, CompletableFuture<?>> get) {}

  Calls open(Cluster cluster) {
    return switch (this) {
      case STORE -> {
        var store = cluster.store("one", Codec.STRING, Codec.BYTES);
        yield new Calls(store::put, store::get);
      }
      case SHARDED -> {
        var store =
            cluster.sharded(
                "many", Codec.STRING, Codec.BYTES, new ShardOptions(32, 3, Optional.empty()));
        yield new Calls(store::put, store::get);
      }
      case QUORUM -> {
        var store = QuorumStore.open(cluster, "quorum", Codec.STRING, Codec.BYTES);
        yield new Calls(store::put, store::get);
      }
      case TOPICS -> {
        MessageBus bus = cluster.topics();
        TopicOptions unread = TopicOptions.of(TopicKind.DURABLE).withOverflow(Overflow.DROP_OLDEST);
        CompletableFuture<?> created =
            cluster.ready().thenCompose(ready -> bus.create("events", unread));
        yield new Calls(
            (key, value) -> created.thenCompose(topic -> bus.publish("events", Message.of(value))),
            key -> {
              throw new UnsupportedOperationException("topics have no keys to read");
            });
      }
    };
  }
}
