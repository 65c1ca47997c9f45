package shop;

import io.quorate.core.pubsub.TypedTopic;
import io.quorate.spring.QuorateTopics;
import java.util.concurrent.CompletableFuture;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;

/** Accepts orders, even while the database is down. The {@link Bookkeeper} books them later. */
@RestController
class OrderController {
  private final TypedTopic<Order> orders;

  OrderController(QuorateTopics topics) {
    this.orders = topics.get("orders", Order.class);
  }

  /** Answers once a majority has stored the order. */
  @PutMapping("/customers/{user}/orders/{id}")
  CompletableFuture<String> place(
      @PathVariable String user, @PathVariable String id, @RequestParam long cents) {
    return orders.publish(user, new Order(id, user, cents)).thenApply(stored -> "accepted");
  }
}
