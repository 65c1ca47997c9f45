package io.quorate.consensus.topic;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.Receipt;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.Subscription;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/** Shown in the manual: a replica that starts late learns which model to serve. */
final class ModelUpdatesExample {
  private static final String TOPIC = "model.updated";

  private final MessageBus bus;
  private final CompletableFuture<Void> created;

  ModelUpdatesExample(Cluster cluster) {
    bus = cluster.topics();
    TopicOptions newestOfEachKey = TopicOptions.of(TopicKind.DURABLE).asCompacted();
    // This node may start long before the others.
    created = bus.ready().thenCompose(ready -> bus.create(TOPIC, newestOfEachKey));
  }

  CompletableFuture<Receipt> announce(String model, String version) {
    return created.thenCompose(done -> bus.publish(TOPIC, Message.of(version).withKey(model)));
  }

  CompletableFuture<Subscription> follow(BiConsumer<String, String> reload) {
    SubscribeOptions retained = SubscribeOptions.defaults().withStart(StartPosition.RETAINED);
    Subscriber subscriber =
        update -> reload.accept(update.message().key().orElseThrow(), update.message().text());
    return created.thenCompose(done -> bus.subscribe(TOPIC, retained, subscriber));
  }
}
