package io.quorate.replication.local.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.replication.Tag;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class HeapIndexTest {
  private static final Tag TAG = new Tag(1, NodeId.of("a"), 1);

  private static Entry entry(long key, int offset) {
    return new Entry(new Key(Codec.LONG.encode(key)), TAG, false, 0, 1, offset, 10, 1);
  }

  @Test
  void it_equals_a_map_after_any_changes_of_any_number_of_keys() {
    Random random = new Random(1);
    HeapIndex index = new HeapIndex(true);
    Map<Key, Entry> expected = new TreeMap<>();
    for (int i = 0; i < 100_000; i++) {
      Entry entry = entry(random.nextInt(40_000), i);
      if (random.nextInt(4) == 0) {
        index.remove(entry.key());
        expected.remove(entry.key());
      } else {
        index.put(entry);
        expected.put(entry.key(), entry);
      }
    }

    assertThat(index.totals().keys()).isEqualTo(expected.size());
    List<Entry> all = new ArrayList<>();
    index.forEach(all::add);
    all.sort(Comparator.comparing(Entry::key));
    assertThat(all).containsExactlyElementsOf(expected.values());
    expected.forEach((key, entry) -> assertThat(index.get(key)).isSameAs(entry));
    assertThat(index.scan(new Key(new byte[0]), entry(100, 0).key(), 1_000))
        .hasSameSizeAs(
            all.stream().filter(e -> e.key().compareTo(entry(100, 0).key()) < 0).toList());
  }

  @Test
  void the_keys_of_a_range_of_hashes_are_listed() {
    HeapIndex index = new HeapIndex(false);
    List<Entry> all = new ArrayList<>();
    for (int size : new int[] {0, 1, 30, 1_000, 50_000}) {
      while (all.size() < size) {
        all.add(entry(all.size(), 0));
        index.put(all.get(all.size() - 1));
      }
      for (int from : new int[] {0, 1, 255, 256, 40_000, 65_535}) {
        for (int to : new int[] {0, 1, 256, 257, 40_001, 65_536}) {
          List<Entry> expected =
              all.stream()
                  .filter(e -> e.key().hash() >>> 48 >= from && e.key().hash() >>> 48 < to)
                  .toList();
          assertThat(Set.copyOf(index.entries(from, to)))
              .as("%s keys from %s to %s", size, from, to)
              .isEqualTo(Set.copyOf(expected));
        }
      }
    }
  }

  @Test
  void keys_that_stay_are_visited_once_while_others_come_and_go() {
    HeapIndex index = new HeapIndex(false);
    for (int i = 0; i < 10_000; i++) {
      index.put(entry(i, 0));
    }
    List<Long> visited = new ArrayList<>();
    int next = 10_000;
    for (Iterator<Entry> all = index.iterator(); all.hasNext(); next++) {
      visited.add(Codec.LONG.decode(all.next().key().bytes()));
      index.put(entry(next, 0));
      index.remove(entry(next / 2, 0).key());
    }

    assertThat(visited).doesNotHaveDuplicates();
    assertThat(visited.stream().filter(key -> key < 5_000)).hasSize(5_000);
  }
}
