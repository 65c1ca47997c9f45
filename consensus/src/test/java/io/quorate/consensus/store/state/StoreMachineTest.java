package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.replica.Replica;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

public class StoreMachineTest {
  private final StoreMachine machine = new StoreMachine(1 << 20, Optional.empty());
  private long index;

  StoreMachineTest() {
    machine.joined(replica());
  }

  /** A group that only provides the machine's share of the heap. */
  @SuppressWarnings("unchecked")
  public static Replica<StoreCommand, StoreResult> replica() {
    return (Replica<StoreCommand, StoreResult>)
        Proxy.newProxyInstance(
            StoreMachineTest.class.getClassLoader(),
            new Class<?>[] {Replica.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "fitting" -> arguments[0];
                  case "files" -> Optional.empty();
                  default -> null;
                });
  }

  @Test
  void a_renewed_value_has_one_time_at_which_it_expires() {
    put(0, "k", 1_000);
    put(500, "k", 1_000);

    assertThat(machine.nextDeadlineMillis()).hasValue(1_500);
    machine.timePassed(new Applied(++index, 1, 1_499));
    assertThat(machine.records().get(bytes("k"))).isNotNull();
    machine.timePassed(new Applied(++index, 1, 1_500));
    assertThat(machine.records().get(bytes("k"))).isNull();
    assertThat(machine.nextDeadlineMillis()).isEmpty();
  }

  @Test
  void a_value_that_was_deleted_or_replaced_for_ever_leaves_no_deadline() {
    put(0, "deleted", 1_000);
    put(0, "replaced", 1_000);
    change(10, new Change(bytes("deleted"), null, 0));
    put(10, "replaced", 0);

    assertThat(machine.nextDeadlineMillis()).isEmpty();
  }

  private void put(long timeMillis, String key, long ttlMillis) {
    change(timeMillis, new Change(bytes(key), bytes("v"), ttlMillis));
  }

  private void change(long timeMillis, Change change) {
    machine.apply(
        new Applied(++index, 1, timeMillis),
        new StoreCommand(List.of(), List.of(change), List.of()));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
