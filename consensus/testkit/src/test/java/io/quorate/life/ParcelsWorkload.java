package io.quorate.life;

import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.TopicOptions;
import java.time.Duration;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/** A topic whose retention is shorter than a slow backup. A restored consumer must skip nothing. */
final class ParcelsWorkload {
  private static final TopicOptions PARCELS =
      OrdersWorkload.ORDERS.withRetention(Retention.defaults().withMaxAge(Duration.ofSeconds(20)));

  private final Life life;

  /** The sequences that the consumer has handled. */
  private final SortedSet<Long> shipped = new TreeSet<>();

  ParcelsWorkload(Life life) {
    this.life = life;
  }

  void open(Shop shop) {
    OrdersWorkload.consume(
        shop,
        "parcels",
        PARCELS,
        parcel ->
            shop.booked
                .put("parcel" + parcel.sequence(), "")
                .thenRun(() -> shipped.add(parcel.sequence())));
  }

  CompletableFuture<?> work(Shop shop) {
    return shop.cluster.topics().publish("parcels", Message.of("parcel"));
  }

  CompletableFuture<?> checkRestored(Shop restored) {
    // After a named loss, a sequence may stand for two parcels.
    if (life.era() > 0) {
      return CompletableFuture.allOf();
    }
    // The sequence of a new parcel shows where the restored topic ends.
    return restored
        .cluster
        .topics()
        .publish("parcels", Message.of("last"))
        .thenCompose(receipt ->
            StoresWorkload.contents(restored.booked)
                .thenAccept(found -> {
                  List<Long> holes =
                      shipped.headSet(receipt.sequence()).stream()
                          .filter(sequence -> !found.containsKey("parcel" + sequence))
                          .toList();
                  if (!holes.isEmpty()) {
                    throw Check.WORK.violated("the restored consumer skips the parcels " + holes);
                  }
                }));
  }
}
