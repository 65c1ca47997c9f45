package io.quorate.life;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.Message;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores an archive under a running reader that stores its own position. */
class ReaderRestoreTest {
  private static final int ORDERS = 9;

  @AutoClose private final OperatedStores service = new OperatedStores(1);
  private final Shop shop = new Shop(service.cluster("n1"), 0, 0);

  @ParameterizedTest
  @ValueSource(ints = {0, 3})
  void a_reader_that_checks_the_version_of_its_position_skips_no_order(int readBeforeBackup) {
    service.await(shop.cluster.topics().create("orders", OrdersWorkload.ORDERS));
    for (int order = 0; order < ORDERS; order++) {
      service.await(shop.cluster.topics().publish("orders", Message.of("k" + order)));
    }
    markAsRead(readBeforeBackup);
    service.run(5);
    byte[] archive = service.succeed("backup -").output();
    markAsRead(6);
    OrdersWorkload.read(shop, new CompletableFuture<>());
    service.run(5);

    service.succeed("restore - --replace --execute", archive);
    service.run(10);

    assertThat(service.await(StoresWorkload.contents(shop.booked)).keySet())
        .filteredOn(key -> key.startsWith("read/"))
        .hasSize(ORDERS);
  }

  /** Stores the results of an earlier reader that has handled the first {@code count} orders. */
  private void markAsRead(int count) {
    for (int order = 0; order < count; order++) {
      service.await(
          shop.booked.transaction().put("read/k" + order, "").put("position", "" + order).commit());
    }
  }
}
