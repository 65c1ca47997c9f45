package io.quorate.consensus.coordination;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.store.Scan;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class LimitKeysTest {
  private static final String OWN_NAME = "named/1/10/self";

  private static LimitUsage usage(int slots, String... keys) {
    List<Scan.Item<String, Long>> items =
        Stream.concat(Stream.of(keys), IntStream.range(0, slots).mapToObj(i -> LimitKeys.USED + i))
            .map(key -> new Scan.Item<>(key, 1L, 1))
            .toList();
    return new LimitUsage(new Scan<>(1, items), "self");
  }

  @Test
  void a_claim_is_not_allowed_once_processes_share_slots() {
    assertThat(LimitKeys.allowsClaim(usage(LimitKeys.SLOTS - 1, OWN_NAME))).isTrue();
    assertThat(LimitKeys.allowsClaim(usage(LimitKeys.SLOTS, OWN_NAME))).isFalse();
  }

  @Test
  void a_claim_depends_on_the_version_of_the_first_of_two_own_names() {
    List<Scan.Item<String, Long>> names =
        List.of(new Scan.Item<>(OWN_NAME, 0L, 5), new Scan.Item<>("named/2/20/self", 0L, 6));
    LimitUsage use = new LimitUsage(new Scan<>(6, names), "self");

    assertThat(use.ownNames().get(0).permits()).isEqualTo(10);
    assertThat(use.nameVersion()).isEqualTo(5);
  }
}
