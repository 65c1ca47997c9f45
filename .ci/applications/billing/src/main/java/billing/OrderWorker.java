package billing;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.quorum.QuorumStore;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/** Publishes orders, and charges each order that the store does not list as paid. */
record OrderWorker(
    MessageBus bus, Coordination shared, QuorumStore<String, String> paid, Ledger ledger)
    implements Runnable {

  @Override
  public void run() {
    while (true) {
      String order = UUID.randomUUID().toString();
      bus.publish("orders", Message.of(order).withKey(order))
          .thenRun(() -> ledger.add("accepted", order));
      Calls.pause(700);
    }
  }

  /** Takes a lock, since a member that joins the group gets messages that are still in progress. */
  void handle(Delivery delivery) {
    String order = delivery.message().text();
    shared
        .lock("order-" + order)
        .withLock(
            Duration.ofMinutes(1),
            held -> {
              charge(order);
              return CompletableFuture.completedFuture(null);
            })
        .join();
  }

  private void charge(String order) {
    if (Calls.repeat(() -> paid.get(order)).value().isEmpty()) {
      ledger.add("charged", order);
      Calls.pause(200);
      Calls.repeat(() -> paid.put(order, "paid"));
      ledger.add("stored", order);
    }
  }
}
