package io.quorate.resilience.balance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.judge.TargetName;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TargetNameTest {
  private static final URI CACHE = URI.create("redis://app:tea-for-two@cache-0.invalid/0");

  /** A target as the argument of a log line, or as a part of a message. */
  private static final Pattern RAW_TARGET =
      Pattern.compile("\\{}\",\\s+target\\b|\" \\+ (replica\\.)?target\\b|\\btarget \\+ \"");

  @Test
  void a_name_has_no_user_password_or_token() {
    assertThat(TargetName.of(CACHE)).isEqualTo("redis://cache-0.invalid/0");
    assertThat(TargetName.of("jdbc:postgresql://db/shop?user=app&password=tea&ssl=true"))
        .isEqualTo("jdbc:postgresql://db/shop?user=app&password=***&ssl=true");
    assertThat(TargetName.of("app:tea@ranker:80")).isEqualTo("ranker:80");
    assertThat(TargetName.of("https://ranker/v1?access_token=tea"))
        .isEqualTo("https://ranker/v1?access_token=***");
    assertThat(TargetName.of("http://ranker:8080/ada@home"))
        .isEqualTo("http://ranker:8080/ada@home");
  }

  @Test
  void errors_name_a_replica_without_its_password() {
    assertThatThrownBy(
            () -> LoadBalancer.<URI>builder().build(List.of(Replica.of(CACHE), Replica.of(CACHE))))
        .hasMessageContaining("cache-0.invalid")
        .hasMessageNotContaining("tea-for-two");
  }

  @Test
  void no_log_line_or_message_of_the_balancers_has_a_raw_target() throws IOException {
    assertThat("log.warn(\"unhealthy target={}\", target);").containsPattern(RAW_TARGET);
    try (Stream<Path> files = Files.list(Path.of("src/main/java/io/quorate/resilience/balance"))) {
      for (Path file : files.toList()) {
        assertThat(RAW_TARGET.matcher(Files.readString(file)).find()).as("%s", file).isFalse();
      }
    }
  }
}
