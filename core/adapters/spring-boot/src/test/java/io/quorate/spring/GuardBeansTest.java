package io.quorate.spring;

import static io.quorate.spring.GuardedTest.application;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.BreakerRegistry;
import io.quorate.resilience.CircuitBreaker;
import io.quorate.resilience.CircuitBreakerOptions;
import io.quorate.resilience.Guard;
import io.quorate.resilience.Listener;
import io.quorate.resilience.Retry;
import jakarta.validation.constraints.NotBlank;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.actuate.autoconfigure.endpoint.PropertiesEndpointAccessResolver;
import org.springframework.boot.actuate.endpoint.Access;
import org.springframework.boot.actuate.endpoint.EndpointId;
import org.springframework.boot.actuate.endpoint.annotation.Endpoint;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.i18n.LocaleContextHolder;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.MethodValidationPostProcessor;
import org.springframework.web.context.request.RequestAttributes;
import org.springframework.web.context.request.RequestContextHolder;
import reactor.core.publisher.Mono;

/** Guarded methods together with the application's guards, listeners, breakers and threads. */
@Timeout(120)
class GuardBeansTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  @Validated
  static class Ranker {
    @Guarded(value = "ranker", fallback = "otherwise")
    public @NotBlank String call(Callable<String> work) throws Exception {
      return work.call();
    }

    @Async
    @Guarded("ranker")
    public CompletableFuture<String> later(Callable<String> work) throws Exception {
      return CompletableFuture.completedFuture(work.call());
    }

    @Guarded(value = "ranker", fallback = "spare")
    public Mono<String> failOver(Mono<String> spare) {
      return Mono.error(new IllegalStateException("down"));
    }

    String otherwise(Callable<String> work) {
      return "fallback";
    }

    Mono<String> spare(Mono<String> spare) {
      return spare;
    }
  }

  private static Callable<String> failingOnce(Callable<String> then) {
    AtomicInteger attempts = new AtomicInteger();
    return () -> {
      if (attempts.incrementAndGet() == 1) {
        throw new IllegalStateException("down");
      }
      return then.call();
    };
  }

  @Configuration
  static class OwnGuard {
    @Bean
    Guard ranker() {
      return Guard.named("ranker").retry(Retry.idempotent(2)).breaker().build();
    }
  }

  /** Returns applications whose guard retries once: from the settings, and from a bean. */
  private static List<ApplicationContextRunner> applications() {
    return List.of(
        application("retry.attempts=2", "retry.idempotent=true", "breaker.enabled=true")
            .withBean("client", Ranker.class),
        application().withUserConfiguration(OwnGuard.class).withBean("client", Ranker.class));
  }

  /** Depends on a guarded bean, as a listener that sends alerts may. */
  static class Events implements Listener {
    @Autowired Ranker ranker;
    final List<String> seen = new CopyOnWriteArrayList<>();

    @Override
    public void onRetry(String guard, int attempt, long delayNanos) {
      seen.add(guard + " retry");
    }

    @Override
    public void onTransition(
        String breaker, CircuitBreaker.State from, CircuitBreaker.State to, long nowNanos) {
      seen.add(breaker + " " + to);
    }
  }

  @Test
  void listeners_and_the_registry_share_the_guard_of_a_method() {
    for (ApplicationContextRunner application : applications()) {
      application
          .withBean(Events.class)
          .run(context -> {
            Ranker ranker = context.getBean(Ranker.class);
            assertThat(ranker.call(failingOnce(() -> "ranked"))).isEqualTo("ranked");

            context.getBean(BreakerRegistry.class).breaker("ranker").forceOpen();

            assertThat(ranker.call(() -> "ranked")).isEqualTo("fallback");
            assertThat(context.getBean(Events.class).seen)
                .containsExactly("ranker retry", "ranker FORCED_OPEN");
          });
    }
  }

  @Configuration
  static class OwnRegistry {
    @Bean
    BreakerRegistry registry() {
      return BreakerRegistry.with(CircuitBreakerOptions.defaults()).maxBreakers(1).build();
    }

    @Bean
    CircuitBreaker early(BreakerRegistry registry) {
      return registry.breaker("ranker");
    }
  }

  @Test
  void a_registry_of_the_application_has_the_breaker_from_the_start_and_never_evicts_it() {
    application("breaker.enabled=true")
        .withUserConfiguration(OwnRegistry.class)
        .run(context -> {
          BreakerRegistry registry = context.getBean(BreakerRegistry.class);
          List.of("a", "b", "c").forEach(registry::breaker);

          assertThat(context.getBean(QuorateGuards.class).get("ranker").breaker())
              .containsSame(context.getBean(CircuitBreaker.class))
              .containsSame(registry.breaker("ranker"));
        });
  }

  @Test
  void the_endpoint_shows_and_forces_a_breaker_but_is_read_only_by_default() {
    applications()
        .get(0)
        .run(context -> {
          QuorateBreakersEndpoint endpoint = context.getBean(QuorateBreakersEndpoint.class);
          Ranker ranker = context.getBean(Ranker.class);

          endpoint.setState("ranker", CircuitBreaker.State.FORCED_OPEN);
          assertThat(ranker.call(() -> "ranked")).isEqualTo("fallback");
          assertThat(endpoint.breakers().get("ranker")).containsEntry("state", "FORCED_OPEN");
          endpoint.setState("ranker", CircuitBreaker.State.CLOSED);
          assertThat(ranker.call(() -> "ranked")).isEqualTo("ranked");

          assertThatThrownBy(() -> endpoint.setState("rankr", CircuitBreaker.State.CLOSED))
              .hasMessageContaining("was rankr");
          assertThat(endpoint.breaker("rankr")).isNull();
          Endpoint declared = QuorateBreakersEndpoint.class.getAnnotation(Endpoint.class);
          assertThat(
                  new PropertiesEndpointAccessResolver(context.getEnvironment())
                      .accessFor(EndpointId.of(declared.id()), declared.defaultAccess()))
              .isEqualTo(Access.READ_ONLY);
        });
  }

  @Test
  void a_retry_on_another_thread_sees_the_locale_and_the_request() {
    RequestAttributes request =
        (RequestAttributes)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {RequestAttributes.class},
                (proxy, method, arguments) -> "acme");
    Callable<String> describe =
        () ->
            LocaleContextHolder.getLocale()
                + " "
                + RequestContextHolder.currentRequestAttributes().getSessionId();
    LocaleContextHolder.setLocale(Locale.KOREA);
    RequestContextHolder.setRequestAttributes(request);
    try {
      for (ApplicationContextRunner application : applications()) {
        application.run(context ->
            assertThat(context.getBean(Ranker.class).later(failingOnce(describe)))
                .succeedsWithin(MINUTE)
                .isEqualTo("ko_KR acme"));
      }
    } finally {
      LocaleContextHolder.resetLocaleContext();
      RequestContextHolder.resetRequestAttributes();
    }
  }

  @Configuration
  @EnableAsync
  static class Pool {
    @Bean
    Executor taskExecutor() {
      return new SimpleAsyncTaskExecutor("pool-");
    }
  }

  @Test
  void the_retry_of_an_async_method_runs_in_the_pool_of_the_application() {
    applications()
        .get(0)
        .withUserConfiguration(Pool.class)
        .run(context ->
            assertThat(
                    context
                        .getBean(Ranker.class)
                        .later(failingOnce(() -> Thread.currentThread().getName())))
                .succeedsWithin(MINUTE)
                .isEqualTo("pool-1"));
  }

  @Test
  void an_invalid_result_is_a_failure() {
    applications()
        .get(0)
        .withBean(MethodValidationPostProcessor.class)
        .run(context -> {
          assertThat(context.getBean(Ranker.class).call(() -> "")).isEqualTo("fallback");
          assertThat(context.getBean(QuorateGuards.class).get("ranker").stats().retries()).isOne();
        });
  }

  @Test
  void a_cancelled_subscription_cancels_the_fallback() {
    application("bulkhead=1")
        .withBean("client", Ranker.class)
        .run(context -> {
          CompletableFuture<String> spare = new CompletableFuture<>();

          context.getBean(Ranker.class).failOver(Mono.fromFuture(spare)).subscribe().dispose();

          assertThat(spare).isCancelled();
        });
  }

  @Test
  void the_budget_of_retries_has_a_setting() {
    Map.of("0", false, "100", true)
        .forEach((percent, retriesAll) ->
            application(
                    "retry.idempotent=true", "retry.backoff=1us", "retry.budget-percent=" + percent)
                .withBean("client", Ranker.class)
                .run(context -> {
                  for (int call = 0; call < 500; call++) {
                    context.getBean(Ranker.class).call(failingOnce(() -> "ranked"));
                  }
                  Guard guard = context.getBean(QuorateGuards.class).get("ranker");
                  assertThat(guard.stats().retriesRefused() == 0).isEqualTo(retriesAll);
                }));
  }

  @Test
  void so_does_its_reserve() {
    application(
            "retry.idempotent=true",
            "retry.backoff=1us",
            "retry.budget-percent=0",
            "retry.budget-reserve=500")
        .withBean("client", Ranker.class)
        .run(context -> {
          for (int call = 0; call < 500; call++) {
            context.getBean(Ranker.class).call(failingOnce(() -> "ranked"));
          }
          Guard guard = context.getBean(QuorateGuards.class).get("ranker");
          assertThat(guard.stats().retriesRefused()).isZero();
        });
  }
}
