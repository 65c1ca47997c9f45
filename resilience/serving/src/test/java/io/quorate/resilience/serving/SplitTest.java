package io.quorate.resilience.serving;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SplitTest {
  private static final int USERS = 100_000;

  private static double measured(Split split, String version) {
    long users = 0;
    for (int i = 0; i < USERS; i++) {
      users += split.versionOf("user-" + i).equals(version) ? 1 : 0;
    }
    return 100.0 * users / USERS;
  }

  @Test
  void each_version_gets_its_share_of_the_users() {
    Split split = Split.all("v7").with("v8", 5).with("v9", 20);

    assertThat(measured(split, "v8")).isCloseTo(5, within(0.5));
    assertThat(measured(split, "v9")).isCloseTo(20, within(0.7));
    assertThat(split.percentOf("v7")).isEqualTo(75);
  }

  @Test
  void a_larger_share_moves_no_user_between_other_versions() {
    Split before = Split.all("v7").with("v8", 5).with("v9", 20);
    Split after = before.with("v8", 10);
    for (int i = 0; i < USERS; i++) {
      String old = before.versionOf("user-" + i);
      String now = after.versionOf("user-" + i);
      assertThat(now.equals(old) || old.equals("v7") && now.equals("v8")).isTrue();
    }
  }

  @Test
  void a_share_that_shrinks_and_grows_again_concerns_the_same_users() {
    Split before = Split.all("v7").with("v8", 10);
    Split after = before.with("v8", 2).with("v8", 10);
    for (int i = 0; i < 10_000; i++) {
      assertThat(after.versionOf("user-" + i)).isEqualTo(before.versionOf("user-" + i));
    }
  }

  @Test
  void a_rolled_back_version_cannot_return_by_accident() {
    Split split = Split.all("v7").with("v8", 5).without("v8");

    assertThat(measured(split, "v7")).isEqualTo(100);
    assertThatThrownBy(() -> split.with("v8", 1)).hasMessageContaining("v8 was rolled back");
    assertThatThrownBy(() -> split.promote("v8")).hasMessageContaining("v8 was rolled back");
    assertThat(split.allowing("v8").with("v8", 1).percentOf("v8")).isEqualTo(1);
  }

  @Test
  void wrong_shares_are_refused_with_the_limit() {
    Split split = Split.all("v7").with("v8", 60);

    assertThatThrownBy(() -> split.with("v9", 50)).hasMessageContaining("at most 40.0");
    assertThatThrownBy(() -> split.with("v9", 101)).hasMessageContaining("0 to 100, was 101");
    assertThatThrownBy(() -> split.with("v7", 10)).hasMessageContaining("main one, v7");
    assertThatThrownBy(() -> split.without("v7")).hasMessageContaining("v7");
    assertThatThrownBy(() -> split.with("v9", 0.001)).hasMessageContaining("0 or at least 0.01");
    assertThatThrownBy(() -> split.shadow("v7", 1)).hasMessageContaining("main one, v7");
  }

  @Test
  void copies_end_when_their_version_is_promoted() {
    Split split = Split.all("v7").shadow("v8", 50).with("v8", 5).promote("v8");

    assertThat(split.hasShadows()).isFalse();
  }

  @Test
  void the_encoded_form_keeps_everything_and_damage_is_noticed() {
    Split split = Split.all("v7").with("v8", 5).shadow("v9", 1).withSalt("ranker").without("v6");
    byte[] encoded = split.encode();

    assertThat(Split.decode(encoded)).isEqualTo(split);
    assertThat(Split.decode(Split.all("v7").encode()).encode())
        .isEqualTo(new byte[] {1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2, 'v', '7', 0, 0, 0, 0});
    Random random = new Random(11);
    for (int i = 0; i < 10_000; i++) {
      byte[] damaged = Arrays.copyOf(encoded, random.nextInt(encoded.length + 1));
      if (damaged.length > 0) {
        damaged[random.nextInt(damaged.length)] = (byte) random.nextInt();
      }
      try {
        Split.decode(damaged);
      } catch (IllegalArgumentException e) {
        assertThat(e).isNotNull(); // No other exception may be thrown.
      }
    }
  }
}
