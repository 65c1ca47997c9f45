package io.quorate.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.TopicPattern;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class TopicNameMapperTest {
  private static final List<String> SEGMENTS = List.of("a", "b", "quorate-x", "__c", "", "shop");

  @Test
  void a_topic_named_like_the_prefix_is_not_subscribed() {
    TopicNameMapper names = new TopicNameMapper("shop");
    Pattern all = names.outside(TopicPattern.of("**"));

    assertThat(all.matcher("shop").matches()).isFalse();
    assertThat(all.matcher("shop.orders").matches()).isTrue();
    assertThat(all.matcher("shop." + "a".repeat(201)).matches()).isFalse();
  }

  @Test
  void kafka_subscribes_to_exactly_the_topics_that_the_bus_shows() {
    Random random = new Random(1);
    List<String> patterns = List.of("**", "*", "a.**", "**.a", "a.*.b", "a.**.b", "a", "*.**");
    int matches = 0;
    for (String prefix : List.of("", "shop", "a")) {
      TopicNameMapper names = new TopicNameMapper(prefix);
      for (String each : patterns) {
        TopicPattern pattern = TopicPattern.of(each);
        Pattern outside = names.outside(pattern);
        for (int i = 0; i < 2_000; i++) {
          String name = randomName(random);
          boolean shown = names.inside(name).filter(pattern::matches).isPresent();
          assertThat(outside.matcher(name).matches())
              .as("prefix '%s', pattern %s, topic %s", prefix, each, name)
              .isEqualTo(shown);
          matches += shown ? 1 : 0;
        }
      }
    }
    assertThat(matches).isGreaterThan(100);
  }

  private static String randomName(Random random) {
    StringBuilder name = new StringBuilder(SEGMENTS.get(random.nextInt(SEGMENTS.size())));
    for (int i = random.nextInt(5); i > 0; i--) {
      name.append('.').append(SEGMENTS.get(random.nextInt(SEGMENTS.size())));
    }
    return name.toString();
  }
}
