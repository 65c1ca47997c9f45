package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.replica.InternalReplica;
import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.MalformedException;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

public class StoreMachineTest {
  private final StoreMachine machine = new StoreMachine(1 << 20, Optional.empty());
  private long index;

  StoreMachineTest() {
    machine.joined(replica());
  }

  /** An implementation of {@code type} whose methods all return {@code result}. */
  private static Object returning(Class<?> type, Object result) {
    return Proxy.newProxyInstance(
        StoreMachineTest.class.getClassLoader(),
        new Class<?>[] {type},
        (proxy, method, arguments) -> result);
  }

  /** A group that only provides the machine's share of the heap, and a clock that stands still. */
  @SuppressWarnings("unchecked")
  public static InternalReplica<StoreCommand, StoreResult> replica() {
    Object environment = returning(Environment.class, returning(Clock.class, 0L));
    return (InternalReplica<StoreCommand, StoreResult>)
        Proxy.newProxyInstance(
            StoreMachineTest.class.getClassLoader(),
            new Class<?>[] {InternalReplica.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "fitting" -> arguments[0];
                  case "environment" -> environment;
                  case "isFromEarlierProcess" -> false;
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
    change(10, new StoreMutation(bytes("deleted"), null, 0));
    put(10, "replaced", 0);

    assertThat(machine.nextDeadlineMillis()).isEmpty();
  }

  @Test
  void random_commands_give_the_results_of_a_map() {
    Random random = new Random(1);
    Map<String, StoreRecord> model = new HashMap<>();
    for (int step = 0; step < 3_000; step++) {
      KeyCondition condition =
          new KeyCondition(bytes("k" + random.nextInt(20)), KeyCondition.Kind.PRESENT, 0);
      StoreCommand command = new StoreCommand(List.of(condition), changes(random), changes(random));
      boolean held = model.containsKey(text(condition.key()));
      int effective = 0;
      index++;
      for (StoreMutation change : held ? command.changes() : command.otherwise()) {
        if (change.value() != null) {
          model.put(text(change.key()), new StoreRecord(change.value(), index, change.ttlMillis()));
          effective++;
        } else if (model.remove(text(change.key())) != null) {
          effective++;
        }
      }

      StoreResult result = machine.apply(new Applied(index, 1, 0), command);

      assertThat(result).isEqualTo(new StoreResult(held, index, effective));
      assertThat(machine.nextDeadlineMillis())
          .isEqualTo(
              model.values().stream()
                  .mapToLong(StoreRecord::expiryMillis)
                  .filter(at -> at > 0)
                  .min());
      StoreRecord found = machine.records().get(condition.key());
      assertThat(describe(found)).isEqualTo(describe(model.get(text(condition.key()))));
    }
  }

  @Test
  void a_command_that_is_cut_short_changes_nothing() {
    List<StoreMutation> changes =
        List.of(
            new StoreMutation(bytes("a"), bytes("1"), 0),
            new StoreMutation(bytes("b"), bytes("2"), 300));
    byte[] command = StoreCommand.CODEC.encode(new StoreCommand(List.of(), changes, changes));

    for (int length = 0; length < command.length; length++) {
      ByteReader part = new ByteReader(command, 0, length);
      assertThatThrownBy(() -> machine.applyEncoded(1, 0, 0, part))
          .isInstanceOf(MalformedException.class);
      assertThat(machine.records().get(bytes("a"))).isNull();
    }
  }

  @Test
  void overwriting_a_value_allocates_less_than_its_size() {
    int valueBytes = 2_000;
    int puts = 2_000;
    byte[] command =
        StoreCommand.CODEC.encode(
            new StoreCommand(
                List.of(),
                List.of(new StoreMutation(bytes("k"), new byte[valueBytes], 0)),
                List.of()));
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = 0;
    // The first half fills the buffer of recent changes.
    for (int i = -puts; i < puts; i++) {
      before = i == 0 ? threads.getCurrentThreadAllocatedBytes() : before;
      machine.applyEncoded(++index, 0, 0, new ByteReader(command));
    }

    assertThat((threads.getCurrentThreadAllocatedBytes() - before) / puts)
        .isLessThan(valueBytes / 4);
  }

  /** Puts and deletions; some values are too large to be stored encoded. */
  private static List<StoreMutation> changes(Random random) {
    List<StoreMutation> changes = new ArrayList<>();
    for (int count = random.nextInt(3); count > 0; count--) {
      byte[] key = bytes("k" + random.nextInt(20));
      byte[] value = new byte[random.nextInt(random.nextBoolean() ? 10 : 6_000)];
      random.nextBytes(value);
      long ttlMillis = random.nextInt(4) == 0 ? 1 + random.nextInt(1_000) : 0;
      changes.add(
          random.nextInt(3) == 0
              ? new StoreMutation(key, null, 0)
              : new StoreMutation(key, value, ttlMillis));
    }
    return changes;
  }

  private static List<Long> describe(StoreRecord record) {
    return record == null
        ? List.of()
        : List.of((long) Arrays.hashCode(record.value()), record.version(), record.expiryMillis());
  }

  private static String text(byte[] key) {
    return new String(key, StandardCharsets.UTF_8);
  }

  private void put(long timeMillis, String key, long ttlMillis) {
    change(timeMillis, new StoreMutation(bytes(key), bytes("v"), ttlMillis));
  }

  private void change(long timeMillis, StoreMutation change) {
    machine.apply(
        new Applied(++index, 1, timeMillis),
        new StoreCommand(List.of(), List.of(change), List.of()));
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
