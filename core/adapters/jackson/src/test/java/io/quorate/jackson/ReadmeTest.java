package io.quorate.jackson;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.Codec;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Runs the example of this module's page. */
class ReadmeTest {
  @Test
  void a_record_is_read_as_it_was_written() {
    record Order(String customer, Instant placed, List<String> items) {}

    Codec<Order> orders = JsonCodec.of(Order.class);
    Order order = new Order("ada", Instant.EPOCH, List.of("tea"));
    Order copy = orders.decode(orders.encode(order));

    assertThat(copy).isEqualTo(order);
  }
}
