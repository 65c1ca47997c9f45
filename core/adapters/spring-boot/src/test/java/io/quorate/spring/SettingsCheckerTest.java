package io.quorate.spring;

import static io.quorate.spring.GuardedTest.application;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Wrong settings fail the start with their remedy, and ordinary ones do not. */
class SettingsCheckerTest {
  private static ApplicationContextRunner withVariables(Map<String, Object> variables) {
    return application()
        .withInitializer(context ->
            context
                .getEnvironment()
                .getPropertySources()
                .addFirst(
                    new SystemEnvironmentPropertySource("test-systemEnvironment", variables)));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "member.n1=host:1 | quorate.member.n1 is not a setting; the nearest one is quorate.members",
        "tls.privat-key=k | the nearest one is quorate.tls.private-key",
        "zone.name=a | the nearest one is quorate.zone",
        "balancers.ranker.url=u | the nearest one is quorate.balancers.ranker.urls",
        "guards.a.timout=1s | the nearest one is quorate.guards.a.timeout",
        "guard-defaults.retry.atempts=2 | the nearest one is quorate.guard-defaults.retry.attempts",
        "removal-after=60 | quorate.removal-after must have a unit",
        "guards.a.timeout=${LIMIT:5} | quorate.guards.a.timeout must have a unit",
        "guards.a.breaker.open-for=30 | quorate.guards.a.breaker.open-for must have a unit",
        "guards.a.retry.attempts=3 | quorate.guards.a.retry: retry.idempotent is missing",
        "guard-defaults.retry.idempotent=true | retry.idempotent must not be true"
      })
  void a_wrong_setting_fails_the_start(String setting, String complaint) {
    application()
        .withPropertyValues("quorate." + setting)
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining(complaint));
  }

  @Test
  void other_spellings_and_foreign_variables_are_no_mistake() {
    withVariables(
            Map.of(
                "QUORATE_PORT", "tcp://10.0.0.1:7400",
                "QUORATE_SERVICE_HOST", "10.0.0.1",
                "QUORATE_NODE", "127.0.0.1:7400",
                "QUORATE_MEMBERS_SHOP0", "127.0.0.1:2",
                "QUORATE_BALANCERS_FRAUDCHECK_URLS", "http://127.0.0.1:2"))
        .withSystemProperties("quorate.version=1")
        .withPropertyValues(
            "quorate.readyWithoutQuorum=true",
            "quorate.stores_on_disk=true",
            "quorate.initial-members[0]=shop-0",
            "quorate.members.shop-0=127.0.0.1:1",
            "quorate.members.shop.example.org=127.0.0.1:3",
            "quorate.balancers.fraud-check.urls=http://127.0.0.1:1",
            "quorate.guards.once.retry.attempts=1",
            "quorate.guards.once.breaker.slow-call=0",
            "quorate.guards.once.timeout=PT2S",
            "quorate.guards[a.b].ignored-exceptions[0]=java.io.IOException")
        .run(context -> {
          assertThat(context.getBean(QuorateProperties.class).members())
              .isEqualTo(Map.of("shop-0", "127.0.0.1:2", "shop.example.org", "127.0.0.1:3"));
          assertThat(context.getBean(QuorateBalancers.class).all()).containsOnlyKeys("fraud-check");
        });
  }

  @Test
  void guards_share_defaults_key_by_key() {
    withVariables(Map.of("QUORATE_GUARDDEFAULTS_BULKHEAD", "7"))
        .withPropertyValues(
            "quorate.guard-defaults.timeout=2s",
            "quorate.guard-defaults.retry.attempts=5",
            "quorate.guard-defaults.retry.idempotent=false",
            "quorate.guard-defaults.ignored-exceptions[0]=java.io.IOException",
            "quorate.guards.reads.retry.idempotent=true",
            "quorate.guards.writes.timeout=9s",
            "quorate.guards.usual=")
        .run(context -> {
          Map<String, GuardProperties> guards = QuorateGuards.bind(context.getEnvironment());

          assertThat(guards.values())
              .extracting(guard ->
                  "%s %s %s %s %s %s"
                      .formatted(
                          guard.timeout(),
                          guard.retry().attempts(),
                          guard.retry().idempotent(),
                          guard.bulkhead(),
                          guard.ignoredExceptions().size(),
                          guard.breaker()))
              .containsExactly(
                  "PT2S 5 true 7 1 null", "PT2S 5 false 7 1 null", "PT9S 5 false 7 1 null");
        });
  }

  @Test
  void insecure_is_refused_beside_tls_unless_its_files_are_empty() {
    for (String file : List.of("node.pem", "")) {
      application()
          .withPropertyValues(
              "quorate.insecure=true",
              "quorate.tls.certificates=" + file,
              "quorate.tls.private-key=" + file,
              "quorate.tls.authorities=" + file)
          .run(context -> {
            if (file.isEmpty()) {
              assertThat(context).hasNotFailed();
            } else {
              assertThat(context).getFailure().hasStackTraceContaining("would turn off");
            }
          });
    }
  }

  /**
   * With its own {@code listen}, the node cannot tell from its socket that the address is its own.
   */
  @ParameterizedTest
  @Tag("slow")
  @CsvSource({"127.0.0.1, false", "localhost, true"})
  void a_single_listed_member_bootstraps(String host, boolean listens, @TempDir Path directory)
      throws Exception {
    int port;
    try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    application()
        .withPropertyValues(
            "quorate.node=n1",
            "quorate.members.n1=" + host + ":" + port,
            "quorate.listen=" + (listens ? "127.0.0.1:" + port : ""),
            "quorate.directory=" + directory)
        .run(context -> {
          assertThat(context.getBean(ClusterProperties.class).bootstrap())
              .isEqualTo(ClusterProperties.Bootstrap.ALL);
          assertThat(context.getBean(Cluster.class).ready()).succeedsWithin(Duration.ofMinutes(1));
        });
  }
}
