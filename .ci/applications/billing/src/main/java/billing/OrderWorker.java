package billing;

import io.quorate.core.pubsub.Delivery;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.quorum.QuorumStore;
import java.util.UUID;

/** Publishes orders, and charges each order that the store does not list as paid. */
record OrderWorker(MessageBus bus, QuorumStore<String, String> paid, Ledger ledger)
    implements Runnable {

  @Override
  public void run() {
    while (true) {
      String order = UUID.randomUUID().toString();
      bus.publish("orders", Message.of(order).withKey(order))
          .thenRun(() -> ledger.add("accepted", order));
      Calls.pause(600);
    }
  }

  void charge(Delivery delivery) {
    String order = delivery.message().text();
    if (Calls.repeat(() -> paid.get(order)).value().isEmpty()) {
      ledger.add("charged", order);
      Calls.pause(200);
      Calls.repeat(() -> paid.put(order, "paid"));
      ledger.add("stored", order);
    }
  }
}
