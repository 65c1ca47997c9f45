package io.quorate.core.rights;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AccessRulesTest {
  private static final String TEXT =
      """
      members n1, n2 shop-*   # the nodes
      operators ada

      client web read store/prices
      client job-* write topic/orders lock/import.*
      """;

  @Test
  void a_grant_covers_its_clients_and_targets_and_writing_includes_reading() {
    AccessRules rules = AccessRules.parse(TEXT);

    assertThat(rules.grants("web", RequiredRight.toRead("store/prices"))).isTrue();
    assertThat(rules.grants("web", RequiredRight.toWrite("store/prices"))).isFalse();
    assertThat(rules.grants("web", RequiredRight.toRead("store/prices2"))).isFalse();
    assertThat(rules.grants("web2", RequiredRight.toRead("store/prices"))).isFalse();
    assertThat(rules.grants("job-7", RequiredRight.toRead("lock/import.a"))).isTrue();
    assertThat(rules.grants("job-7", RequiredRight.toWrite("lock/export"))).isFalse();
  }

  @Test
  void only_a_grant_that_names_the_registry_gives_the_right_to_write_it() {
    AccessRules rules =
        AccessRules.parse(
            "members n1\nclient office write store/*\nclient ci write store/quorate-models");

    assertThat(rules.grants("office", RequiredRight.toWrite("store/quorate-models"))).isFalse();
    assertThat(rules.grants("office", RequiredRight.toRead("store/quorate-models"))).isTrue();
    assertThat(rules.grants("office", RequiredRight.toWrite("store/quorate-models2"))).isTrue();
    assertThat(rules.grants("ci", RequiredRight.toWrite("store/quorate-models"))).isTrue();
  }

  @Test
  void a_byte_order_mark_tabs_and_line_ends_of_windows_change_nothing() {
    String saved = "\uFEFF" + TEXT.replace("\n", " \r\n").replace("web ", "web\t");

    assertThat(AccessRules.parse(saved)).isEqualTo(AccessRules.parse(TEXT));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "member n2; member n2",
        "client web all store/a; client web all store/a",
        "client web read prices; prices",
        "client web write *; \"*\"",
        "client web write nodes; nodes",
        "client web consume topic/orders; topic/TOPIC/GROUP",
        "operators a*b; a*b"
      })
  void a_wrong_line_is_named(String line, String quoted) {
    assertThatThrownBy(() -> AccessRules.parse("members n1\n" + line))
        .hasMessageStartingWith("line 2: ")
        .hasMessageContaining(quoted);
  }

  @Test
  void grants_without_members_are_refused_because_they_would_limit_nobody() {
    assertThatThrownBy(() -> AccessRules.parse("operators ada\nclient web read store/a"))
        .hasMessageContaining("'members NAME...' is missing");
  }

  @Test
  void damaged_text_is_refused_or_grants_none_of_the_librarys_keys() {
    Random random = new Random(1);
    int read = 0;
    for (int i = 0; i < 5_000; i++) {
      char[] text = TEXT.toCharArray();
      text[random.nextInt(text.length)] = "*/ ,#\n\0éa".charAt(random.nextInt(9));
      try {
        AccessRules rules = AccessRules.parse(new String(text));
        assertThat(rules.grants("job-7", RequiredRight.toRead(RequiredRight.ALL))).isFalse();
        assertThat(rules.grants("job-7", RequiredRight.toWrite(RequiredRight.NODES))).isFalse();
        read++;
      } catch (IllegalArgumentException e) {
        assertThat(e).hasMessageMatching("(?s)line \\d: .*|a line .* is missing");
      }
    }
    assertThat(read).isBetween(500, 4_500);
  }

  @Test
  void a_consumer_may_read_its_topics_and_use_only_its_groups() {
    AccessRules rules = AccessRules.parse(TEXT + "client till consume topic/sales.*/tills-*");

    assertThat(rules.grants("till", RequiredRight.toConsume("sales.eu", "tills-1"))).isTrue();
    assertThat(rules.grants("till", RequiredRight.toRead("topic/sales.eu"))).isTrue();
    assertThat(rules.grants("till", RequiredRight.toConsume("sales.eu", "audit"))).isFalse();
    assertThat(rules.grants("till", RequiredRight.toWrite("topic/sales.eu"))).isFalse();
    assertThat(rules.grants("job-7", RequiredRight.toConsume("orders", "any"))).isTrue();
    assertThat(List.of("sales.eu", "sales.**", "*.eu", "orders", "orders.*"))
        .filteredOn(rules::namesConsumers)
        .containsExactly("sales.eu", "sales.**", "*.eu");
  }
}
