package shop;

import static io.quorate.core.Blocking.await;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.replication.quorum.QuorumStore;
import java.math.BigDecimal;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.PutMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;

/** The cart, the checkout and the recommendations of one customer. A cart is a list of items. */
@RestController
@RequestMapping("/customers/{user}")
class CustomerController {
  private final QuorumStore<String, String> carts;
  private final ConsistentStore<String, String> prices;
  private final Coordination shared;
  private final Ranker ranker;

  CustomerController(
      QuorumStore<String, String> carts,
      ConsistentStore<String, String> prices,
      Coordination shared,
      Ranker ranker) {
    this.carts = carts;
    this.prices = prices;
    this.shared = shared;
    this.ranker = ranker;
  }

  @PutMapping("/cart")
  void fill(@PathVariable String user, @RequestBody String items) {
    await(carts.put(user, items));
  }

  @GetMapping("/cart")
  String cart(@PathVariable String user) {
    return await(carts.get(user)).value().orElse("");
  }

  /** Empties the cart and returns its total. The lock keeps a double click from paying twice. */
  @PostMapping("/checkout")
  CompletableFuture<String> checkout(@PathVariable String user) {
    return shared
        .lock("checkout-" + user)
        .withLock(
            Duration.ofSeconds(10),
            held -> {
              BigDecimal total = total(cart(user));
              return carts.delete(user).thenApply(emptied -> total.toPlainString());
            });
  }

  private BigDecimal total(String cart) {
    BigDecimal total = BigDecimal.ZERO;
    for (String item : cart.isEmpty() ? new String[0] : cart.split(",")) {
      total = total.add(new BigDecimal(await(prices.get(item)).orElseThrow().value()));
    }
    return total;
  }

  @GetMapping("/recommendations")
  String recommendations(@PathVariable String user) {
    return ranker.rank(user);
  }
}
