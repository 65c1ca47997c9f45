package io.quorate.core.pubsub.broker;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AscendingMapTest {
  private final AscendingMap<String> map = new AscendingMap<>();

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5, 40, 300})
  void behaves_like_a_sorted_map(int window) {
    SplittableRandom random = new SplittableRandom(window);
    TreeMap<Long, String> model = new TreeMap<>();
    long highest = 0;
    for (int step = 0; step < 5_000; step++) {
      long recent = highest - random.nextInt(window);
      int choice = random.nextInt(10);
      if (choice < 4) {
        highest += random.nextInt(8) == 0 ? 5 : 1;
        long key = choice == 0 ? recent : highest;
        map.put(key, "v" + step);
        model.put(key, "v" + step);
      } else {
        long key = choice < 6 && !model.isEmpty() ? model.firstKey() : recent;
        assertThat(map.remove(key)).isEqualTo(model.remove(key));
      }

      assertThat(map.get(recent)).isEqualTo(model.get(recent));
      assertThat(map.values()).isEqualTo(new ArrayList<>(model.values()));
      assertThat(map.size()).isEqualTo(model.size());
      if (!model.isEmpty()) {
        assertThat(map.firstKey()).isEqualTo(model.firstKey());
      }
    }
  }

  @Test
  void a_visitor_may_remove_entries() {
    List.of(1L, 2L, 3L).forEach(key -> map.put(key, "v" + key));
    List<String> visited = new ArrayList<>();

    map.forEach((key, value) -> {
      visited.add(value);
      map.remove(key);
      map.remove(2);
    });

    assertThat(visited).containsExactly("v1", "v3");
    assertThat(map.isEmpty()).isTrue();
  }
}
