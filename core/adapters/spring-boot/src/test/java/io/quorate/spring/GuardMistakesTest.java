package io.quorate.spring;

import static io.quorate.spring.GuardedTest.application;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.aop.framework.ProxyFactoryBean;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import reactor.core.publisher.Flux;

/** Each mistake in an annotation or a setting fails the start, with its place and its cause. */
class GuardMistakesTest {
  static class Misspelt {
    @Guarded("rankr")
    void rank() {}
  }

  static class Private {
    @Guarded("ranker")
    private void rank() {}
  }

  static class Static {
    @Guarded("ranker")
    static void rank() {}
  }

  static class FinalMethod {
    @Guarded("ranker")
    final void rank() {}
  }

  static final class FinalClass {
    @Guarded("ranker")
    void rank() {}
  }

  static class WrongParameters {
    @Guarded(value = "ranker", fallback = "cached")
    void rank(String user) {}

    void cached(long user) {}
  }

  static class WrongResult {
    @Guarded(value = "ranker", fallback = "cached")
    List<String> rank() {
      return List.of();
    }

    List<Long> cached() {
      return List.of();
    }
  }

  static class Stream {
    @Guarded("ranker")
    Flux<String> rank() {
      return Flux.empty();
    }
  }

  static class PlainFuture {
    @Guarded("ranker")
    Future<String> rank() {
      return new CompletableFuture<>();
    }
  }

  static class Ring {
    @Guarded(value = "ranker", fallback = "spare")
    void rank() {}

    @Guarded(value = "ranker", fallback = "rank")
    void spare() {}
  }

  @Test
  void a_cycle_of_fallbacks_fails_the_start() {
    application("bulkhead=1")
        .withBean(Ring.class)
        .run(context ->
            assertThat(context).getFailure().hasMessageContainingAll("cycle", "rank -> spare"));
  }

  static final class FinalRunnable implements Runnable {
    @Override
    @Guarded("ranker")
    public void run() {}
  }

  @Test
  void a_final_class_behind_an_interface_is_no_mistake() {
    application("bulkhead=1")
        .withPropertyValues("spring.aop.proxy-target-class=false")
        .withBean(FinalRunnable.class)
        .run(context -> {
          context.getBean(Runnable.class).run();
          assertThat(context.getBean(QuorateGuards.class).get("ranker").stats().calls()).isOne();
        });
  }

  static List<Arguments> mistakes() {
    return List.of(
        Arguments.of(Misspelt.class, "quorate.guards must have rankr, has [ranker]"),
        Arguments.of(Private.class, "must not be private"),
        Arguments.of(Static.class, "must not be static"),
        Arguments.of(FinalMethod.class, "the method must not be final"),
        Arguments.of(FinalClass.class, "the class must not be final"),
        Arguments.of(WrongParameters.class, "no fallback cached(String)"),
        Arguments.of(WrongResult.class, "must return java.util.List<java.lang.String>"),
        Arguments.of(Stream.class, "returns reactor.core.publisher.Flux"),
        Arguments.of(PlainFuture.class, "returns java.util.concurrent.Future"));
  }

  @ParameterizedTest
  @MethodSource("mistakes")
  <T> void a_wrong_method_fails_the_start_even_in_a_lazy_bean(Class<T> bean, String cause) {
    for (boolean lazy : new boolean[] {false, true}) {
      application("bulkhead=1")
          .withBean("bean", bean, () -> create(bean), definition -> definition.setLazyInit(lazy))
          .run(context ->
              assertThat(context)
                  .getFailure()
                  .hasMessageContainingAll("@Guarded on " + bean.getName() + ".rank(", cause));
    }
  }

  private static <T> T create(Class<T> bean) {
    return BeanUtils.instantiateClass(bean);
  }

  interface Client {
    @Guarded("rankr")
    void rank();
  }

  @Test
  void a_mistake_in_the_product_of_a_factory_is_reported_when_it_is_created() {
    ProxyFactoryBean factory = new ProxyFactoryBean();
    factory.setInterfaces(Client.class);
    application("bulkhead=1")
        .withBean("client", ProxyFactoryBean.class, () -> factory)
        .run(context ->
            assertThatThrownBy(() -> context.getBean("client"))
                .hasStackTraceContaining("must have rankr"));
  }

  @Test
  void a_guard_that_is_set_too_late_for_the_proxies_fails_the_start() {
    application()
        .withBean(Misspelt.class)
        .withInitializer(context ->
            context.addBeanFactoryPostProcessor(
                beans -> TestPropertyValues.of("quorate.guards.rankr.bulkhead=1").applyTo(context)))
        .run(context -> assertThat(context).getFailure().hasMessageContaining("set it earlier"));
  }

  @Test
  void an_environment_variable_overrides_a_guard_and_adds_none() {
    application()
        .withPropertyValues("quorate.guards.fraud-check.breaker.enabled=true")
        .withInitializer(context ->
            context
                .getEnvironment()
                .getPropertySources()
                .addFirst(
                    new SystemEnvironmentPropertySource(
                        "test-systemEnvironment",
                        Map.of("QUORATE_GUARDS_FRAUDCHECK_BREAKER_ENABLED", "false"))))
        .run(context -> {
          QuorateGuards guards = context.getBean(QuorateGuards.class);
          assertThat(guards.all()).containsExactly(guards.get("fraud-check"));
          assertThat(guards.get("fraud-check").breaker()).isEmpty();
        });
  }

  @Test
  void an_annotation_without_any_guard_fails_the_start() {
    application()
        .withBean(Misspelt.class)
        .run(context -> assertThat(context).getFailure().hasMessageContaining("rankr, has []"));
  }

  @ParameterizedTest
  @CsvSource({
    "timout=1s, quorate.guards.ranker.timout",
    "retry.atempts=2, quorate.guards.ranker.retry.atempts",
    "retry=2, quorate.guards.ranker.retry",
    "timeout=soon, quorate.guards.ranker.timeout",
    "timeout=0, quorate.guards.ranker.timeout: ",
    "retry.attempts=0, quorate.guards.ranker.retry: ",
    "breaker.failure-percent=101, quorate.guards.ranker.breaker: ",
    "bulkhead=0, quorate.guards.ranker.bulkhead: ",
    "rate-limit.period=1m, quorate.guards.ranker.rate-limit: ",
    "wait-for-permit=1s, quorate.guards.ranker.wait-for-permit needs",
    "ignored-exceptions=java.lang.String, java.lang.String is not an exception"
  })
  void a_wrong_setting_fails_the_start(String setting, String complaint) {
    application("deadline=1s", setting)
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining(complaint));
  }

  static class Repository<T> {
    @Guarded(value = "ranker", fallback = "cached")
    T find(T key) {
      throw new IllegalStateException("down");
    }

    @Guarded(value = "ranker", fallback = "none")
    <V> List<V> all(Class<V> type) {
      throw new IllegalStateException("down");
    }

    <V> List<V> none(Class<V> type) {
      return List.of();
    }
  }

  static class Names extends Repository<String> {
    String cached(String key) {
      return "cached";
    }
  }

  @Test
  void generic_methods_and_fallbacks_are_no_mistake() {
    application("bulkhead=1")
        .withBean(Names.class)
        .run(context -> {
          assertThat(context.getBean(Names.class).find("ada")).isEqualTo("cached");
          assertThat(context.getBean(Names.class).all(Long.class)).isEmpty();
        });
  }

  @Test
  void the_metadata_for_editors_describes_the_settings() throws IOException {
    assertThat(
            Files.readString(Path.of("target/classes/META-INF/spring-configuration-metadata.json")))
        .contains("\"quorate.guards\"", GuardProperties.class.getName())
        .contains("\"quorate.rights\"", "\"quorate.operators\"");
  }
}
