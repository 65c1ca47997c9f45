package io.quorate.core.pubsub.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.TopicPattern;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class PatternIndexTest {
  private static final List<String> SEGMENTS = List.of("a", "b", "a-b", "a_b", "ab", "A", "0");

  private static String random(Random random, boolean wildcards) {
    StringBuilder name = new StringBuilder();
    for (int i = random.nextInt(3); i >= 0; i--) {
      int kind = wildcards ? random.nextInt(4) : 3;
      String segment = SEGMENTS.get(random.nextInt(SEGMENTS.size()));
      name.append(name.isEmpty() ? "" : ".").append(kind == 0 ? "*" : kind == 1 ? "**" : segment);
    }
    return name.toString().replace("**.**", "**");
  }

  @Test
  void a_pattern_finds_the_same_topics_as_a_look_at_all_of_them() {
    Random random = new Random(7);
    TreeMap<String, String> topics = new TreeMap<>();
    for (int i = 0; i < 200; i++) {
      String name = random(random, false);
      topics.put(name, name);
    }
    for (int i = 0; i < 2_000; i++) {
      TopicPattern pattern = TopicPattern.of(random(random, true).replace("**.**", "**"));
      assertThat(PatternIndex.matching(topics, pattern))
          .as("%s", pattern)
          .isEqualTo(topics.keySet().stream().filter(pattern::matches).toList());
    }
  }
}
