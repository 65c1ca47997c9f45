package io.quorate.consensus.store.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.codec.ByteReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RecentChangesTest {
  private final RecentChanges recent = new RecentChanges(() -> 10_000);
  private final List<String> woken = new ArrayList<>();
  private long index;

  @Test
  void a_change_wakes_the_watchers_of_its_key_and_its_prefixes_and_no_others() {
    watch("a", true);
    watch("b", true);
    watch("", false);
    watch("a", false);
    watch("ab", false);

    put("a");
    assertThat(woken).containsExactlyInAnyOrder("a", "", "a*");
    woken.clear();
    put("abc");
    // These watchers have not read since they were woken.
    assertThat(woken).containsExactly("ab*");
  }

  @Test
  void a_watcher_that_slept_while_other_keys_filled_the_memory_has_missed_nothing() {
    RecentChanges.Watcher watcher = watch("a", true);
    IntStream.range(0, 1_000).forEach(i -> put("b" + i));
    put("a");

    RecentChanges.Page page = recent.next(watcher);

    assertThat(woken).containsExactly("a");
    assertThat(page.gap()).isZero();
    assertThat(page.changes()).extracting(KeyChange::index).containsExactly(1_001L);
    assertThat(recent.rest(watcher)).isTrue();
  }

  @Test
  void a_watcher_learns_that_the_state_has_jumped() {
    RecentChanges.Watcher watcher = watch("a", true);
    recent.jumpedTo(50);

    assertThat(woken).containsExactly("a");
    assertThat(recent.next(watcher).gap()).isEqualTo(51);
  }

  @Test
  void every_watcher_reads_each_change_of_its_keys_once_in_order() {
    Random random = new Random(4);
    List<String> keys = List.of("a", "ab", "abc", "b", "ba");
    List<RecentChanges.Watcher> watchers = new ArrayList<>();
    List<List<Long>> read = new ArrayList<>();
    List<List<Long>> expected = new ArrayList<>();
    for (String key : keys) {
      watchers.add(watch(key, true));
      watchers.add(watch(key, false));
      read.addAll(List.of(new ArrayList<>(), new ArrayList<>()));
      expected.addAll(List.of(new ArrayList<>(), new ArrayList<>()));
    }
    for (int i = 0; i < 5_000; i++) {
      String key = keys.get(random.nextInt(keys.size()));
      put(key);
      for (int k = 0; k < keys.size(); k++) {
        if (key.equals(keys.get(k))) {
          expected.get(2 * k).add(index);
        }
        if (key.startsWith(keys.get(k))) {
          expected.get(2 * k + 1).add(index);
        }
      }
      int reader = random.nextInt(watchers.size());
      read(watchers.get(reader), read.get(reader));
    }
    for (int reader = 0; reader < watchers.size(); reader++) {
      read(watchers.get(reader), read.get(reader));
    }

    assertThat(read).isEqualTo(expected);
  }

  private void read(RecentChanges.Watcher watcher, List<Long> read) {
    do {
      RecentChanges.Page page = recent.next(watcher);
      assertThat(page.gap()).isZero();
      page.changes().forEach(change -> read.add(change.index()));
    } while (!recent.rest(watcher));
  }

  private RecentChanges.Watcher watch(String key, boolean whole) {
    RecentChanges.Watcher watcher =
        recent.watch(
            index + 1,
            new KeyFilter(bytes(key), whole),
            () -> woken.add(whole || key.isEmpty() ? key : key + "*"));
    assertThat(recent.next(watcher).changes()).isEmpty();
    assertThat(recent.rest(watcher)).isTrue();
    return watcher;
  }

  private void put(String key) {
    recent.add(++index, bytes(key), new ByteReader(bytes("v")), false);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
