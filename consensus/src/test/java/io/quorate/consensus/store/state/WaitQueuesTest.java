package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class WaitQueuesTest {
  private static final KeyFilter LOCK = new KeyFilter(bytes("lock"), true);
  private static final KeyFilter PERMITS = new KeyFilter(bytes("permit/"), false);

  private final WaitQueues waitQueues = new WaitQueues();
  private final RecordTable records = new HeapRecordTable(Optional.empty());
  private final List<String> told = new ArrayList<>();
  private final Set<Long> gone = new HashSet<>();

  /** Wraps around during the tests. */
  private long nowNanos = Long.MAX_VALUE - 5;

  @Test
  void callers_get_a_lock_in_the_order_in_which_they_asked() {
    lock(1);
    write("lock");
    lock(2);
    lock(3);
    assertThat(told).containsExactly("1 GO");

    delete("lock");
    lock(1);
    write("lock");
    delete("lock");
    write("lock");
    delete("lock");

    assertThat(told).containsExactly("1 GO", "2 GO", "3 GO", "1 GO");
  }

  @Test
  void a_caller_that_does_not_take_its_turn_or_has_died_delays_nobody() {
    write("lock");
    lock(1);
    lock(2);
    lock(3);
    lock(4);
    gone.add(1L);
    delete("lock");
    assertThat(told).containsExactly("2 GO");

    waitQueues.decline(LOCK, 2, records, nowNanos);
    assertThat(told).containsExactly("2 GO", "3 GO");
    nowNanos += WaitQueues.GRACE_NANOS;
    waitQueues.tick(records, nowNanos);

    assertThat(told).containsExactly("2 GO", "3 GO", "4 GO");
  }

  @Test
  void a_caller_that_does_not_wait_is_refused_while_others_wait() {
    write("lock");
    join(LOCK, 1, 1, 1, 0, false);
    // The holder may have released the lock in the log.
    assertThat(told).containsExactly("1 GO");
    lock(2);
    lock(3);
    join(LOCK, 1, 1, 4, 0, false);
    assertThat(told).containsExactly("1 GO", "4 TAKEN");
    delete("lock");
    join(LOCK, 1, 1, 5, 0, false);
    assertThat(told).containsExactly("1 GO", "4 TAKEN", "2 GO");
    write("lock");

    assertThat(told).containsExactly("1 GO", "4 TAKEN", "2 GO", "5 TAKEN");
  }

  @Test
  void callers_keep_their_order_when_another_node_leads() {
    write("lock");
    lock(1);
    nowNanos += 10;
    lock(2);
    waitQueues.clear();
    assertThat(told).containsExactly("1 AGAIN", "2 AGAIN");
    assertThat(waitQueues.isEmpty()).isTrue();
    nowNanos += 10;
    lock(3);
    join(LOCK, 1, 1, 2, 10, true);
    join(LOCK, 1, 1, 1, 20, true);
    told.clear();
    for (int i = 0; i < 3; i++) {
      delete("lock");
      write("lock");
    }

    assertThat(told).containsExactly("1 GO", "2 GO", "3 GO");
    assertThat(waitQueues.isEmpty()).isTrue();
  }

  @Test
  void a_request_for_many_permits_waits_for_them_and_is_not_overtaken() {
    join(PERMITS, 4, 3, 1, 0, true);
    write("permit/0");
    write("permit/1");
    write("permit/2");
    join(PERMITS, 4, 2, 2, 0, true);
    join(PERMITS, 4, 1, 3, 0, true);
    assertThat(told).containsExactly("1 GO");
    delete("permit/0");

    assertThat(told).containsExactly("1 GO", "2 GO");
    write("permit/0");
    write("permit/3");
    delete("permit/1");
    assertThat(told).containsExactly("1 GO", "2 GO", "3 GO");
  }

  private void lock(long id) {
    join(LOCK, 1, 1, id, 0, true);
  }

  private void join(
      KeyFilter resource, int capacity, int size, long id, long waitedNanos, boolean patient) {
    waitQueues.join(
        new TurnRequest(resource, capacity, size, id, waitedNanos, patient),
        new WaitQueues.Caller() {
          @Override
          public boolean isGone() {
            return gone.contains(id);
          }

          @Override
          public void answer(TurnReply reply) {
            told.add(id + " " + reply.answer());
          }
        },
        records,
        nowNanos);
    nowNanos++;
  }

  private void write(String key) {
    records.put(bytes(key), new StoreRecord(new byte[0], 1, 0));
    waitQueues.changed(bytes(key), true);
    waitQueues.settle(records, nowNanos);
  }

  private void delete(String key) {
    records.remove(bytes(key));
    waitQueues.changed(bytes(key), false);
    waitQueues.settle(records, nowNanos);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
