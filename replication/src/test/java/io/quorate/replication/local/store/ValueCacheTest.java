package io.quorate.replication.local.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.replication.Tag;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ValueCacheTest {
  private final AtomicLong maxBytes = new AtomicLong(10_000);
  private final ValueCache cache = new ValueCache(maxBytes::get, () -> 10_000, true);
  private final List<Entry> entries = new ArrayList<>();

  private void add() {
    int number = entries.size();
    Tag tag = new Tag(1 + number, NodeId.of("a"), 1);
    Entry entry = new Entry(new Key(new byte[] {(byte) number}), tag, false, 0, 1, 0, 100, number);
    entries.add(entry);
    cache.add(entry, Cell.value(tag, 0, new byte[80]));
  }

  private long resident() {
    return entries.stream().filter(entry -> entry.resident != null).count();
  }

  @Test
  void what_was_replaced_leaves_at_once_and_what_counts_stays() {
    for (int i = 0; i < 5_000; i++) {
      add();
      if (i >= 20) {
        cache.remove(entries.get(i - 10));
        cache.remove(entries.get(i - 10));
      }
    }

    // Of the first ten, no newer version exists.
    assertThat(entries.subList(0, 10)).allMatch(entry -> entry.resident != null);
    assertThat(resident()).isEqualTo(20);
    maxBytes.set(1_000);
    add();
    assertThat(resident()).isEqualTo(10);
    assertThat(entries.subList(0, 10)).allMatch(entry -> entry.resident == null);
  }

  @Test
  void when_others_need_the_heap_the_oldest_values_leave_it() {
    for (int i = 0; i < 50; i++) {
      add();
    }
    assertThat(resident()).isEqualTo(50);

    maxBytes.set(1_000);
    add();

    assertThat(resident()).isEqualTo(10);
    assertThat(entries.get(50).resident).isNotNull();
  }
}
