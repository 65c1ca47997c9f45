package io.quorate.examples.readme;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Compares the messages that the troubleshooting page quotes with those of the library. */
class TroubleshootingTest {
  private static final Pattern QUOTED = Pattern.compile("(?m)^\\| `([^`]+)` \\|");

  private static final List<String> LITERALS =
      MainSources.all().stream().map(MainSources::literalsOf).flatMap(List::stream).toList();

  @Test
  void every_quoted_message_occurs_in_the_main_sources() {
    String page = Readme.text(Readme.ROOT.resolve("examples/manual/operate/troubleshooting.md"));
    List<String> quoted = QUOTED.matcher(page).results().map(found -> found.group(1)).toList();

    assertThat(quoted).hasSizeGreaterThan(20).allMatch(TroubleshootingTest::occurs);
  }

  @Test
  void a_message_that_the_library_does_not_have_is_noticed() {
    assertThat(occurs("the disk is nearly full of messages")).isFalse();
  }

  private static boolean occurs(String fragment) {
    return LITERALS.stream().anyMatch(literal -> literal.contains(fragment));
  }
}
