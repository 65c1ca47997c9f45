package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** The division of a checkpoint's shards into tasks. */
class ShardWriterTest {
  private static final ShardSource SMALL = ShardSource.of(new byte[1 << 16]);
  private static final ShardSource LARGE = ShardSource.of(new byte[(1 << 16) + 1]);
  private static final ShardSource OWN = out -> out.write(1);

  @Test
  void small_arrays_share_tasks_that_keep_at_most_64_files_open_together() {
    SortedMap<String, ShardSource> sources = new TreeMap<>();
    for (int i = 0; i < 73; i++) {
      sources.put("f" + i, SMALL);
    }

    assertThat(ShardWriter.groups(sources, List.of(3, 5)))
        .map(group -> group.sources().size() + " on " + group.lane())
        .containsExactly("32 on 3", "32 on 5", "5 on 3", "4 on 5");
  }

  @Test
  void a_source_of_the_user_and_a_large_array_have_their_own_tasks() {
    SortedMap<String, ShardSource> sources =
        new TreeMap<>(Map.of("a", OWN, "b", SMALL, "c", OWN, "d", LARGE, "e", SMALL));

    assertThat(ShardWriter.groups(sources, List.of(0)))
        .map(group -> group.sources().stream().map(Map.Entry::getKey).toList())
        .containsExactly(List.of("a"), List.of("b", "e"), List.of("c"), List.of("d"));
  }
}
