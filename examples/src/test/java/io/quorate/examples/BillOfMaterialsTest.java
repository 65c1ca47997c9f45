package io.quorate.examples;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class BillOfMaterialsTest {
  @Test
  void the_bill_of_materials_has_exactly_the_published_modules() throws IOException {
    List<String> published = new ArrayList<>();
    // Several profiles may name a module.
    for (String module : Set.copyOf(find("<module>(.*)</module>", pom("")))) {
      if (!pom(module).contains("<maven.deploy.skip>true")) {
        published.addAll(find("(?m)^  <artifactId>(.*)</artifactId>", pom(module)));
      }
    }
    assertThat(find("<artifactId>(quorate-.*)</artifactId>", pom("core/bom")))
        .contains("quorate-spring-boot-starter")
        .containsExactlyInAnyOrderElementsOf(published);
  }

  private static String pom(String module) throws IOException {
    return Files.readString(Path.of("..", module, "pom.xml"));
  }

  private static List<String> find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(found -> found.group(1)).toList();
  }
}
