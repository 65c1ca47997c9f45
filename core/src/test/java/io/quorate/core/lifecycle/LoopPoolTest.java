package io.quorate.core.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LoopPoolTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 3, 4})
  void the_shards_of_a_store_use_all_loops_and_keep_their_own(int loops) {
    EnvironmentOptions options = EnvironmentOptions.of(NodeId.of("a"), "test").withLoops(loops);
    try (Environment node = Environment.real(options)) {
      List<EventLoop> first = loopsOfShards(node);

      assertThat(first.stream().distinct()).hasSize(loops);
      assertThat(loopsOfShards(node)).isEqualTo(first);
    }
  }

  private static List<EventLoop> loopsOfShards(Environment node) {
    return IntStream.range(0, 8).mapToObj(i -> LoopPool.loop(node, "apply", "map." + i)).toList();
  }
}
