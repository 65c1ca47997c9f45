package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.quorate.micrometer.ResilienceMeters;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.TimedOutException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.net.ConnectException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.aop.config.AopConfigUtils;
import org.springframework.aop.support.AopUtils;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.availability.ApplicationAvailabilityBean;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.core.NestedRuntimeException;
import reactor.core.publisher.Mono;

/** The calls of guarded methods, and the effect of each setting. */
@Timeout(120)
class GuardedTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final AtomicInteger attempts = new AtomicInteger();

  static ApplicationContextRunner application(String... settings) {
    ApplicationContextRunner runner =
        new ApplicationContextRunner()
            .withConfiguration(AutoConfigurations.of(QuorateAutoConfiguration.class))
            .withBean(ApplicationAvailabilityBean.class);
    for (String setting : settings) {
      runner = runner.withPropertyValues("quorate.guards.ranker." + setting);
    }
    return runner;
  }

  private static ApplicationContextRunner ranker(String... settings) {
    return application(settings).withBean(Ranker.class);
  }

  private static Guard guard(ApplicationContext context) {
    return context.getBean(QuorateGuards.class).get("ranker");
  }

  static class Ranker {
    @Guarded("ranker")
    String call(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded(value = "ranker", fallback = "otherwise")
    String callOrElse(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded(value = "ranker", fallback = "stageOtherwise")
    CompletionStage<String> stage(Supplier<CompletableFuture<String>> work) {
      return work.get();
    }

    @Guarded(value = "ranker", fallback = "monoOtherwise")
    Mono<String> mono(Supplier<Mono<String>> work) {
      return work.get();
    }

    String otherwise(Callable<String> work, IOException failure) {
      return "any input";
    }

    String otherwise(Callable<String> work, FileNotFoundException failure) {
      return "no file";
    }

    CompletableFuture<String> stageOtherwise(
        Supplier<CompletableFuture<String>> work, TimedOutException failure) {
      return CompletableFuture.completedFuture("late");
    }

    Mono<String> monoOtherwise(Supplier<Mono<String>> work, TimedOutException failure) {
      return Mono.just("late");
    }
  }

  /** Returns work that throws {@code failure} in its first {@code failures} attempts. */
  private Callable<String> failing(int failures, Exception failure) {
    attempts.set(0);
    return () -> {
      if (attempts.incrementAndGet() <= failures) {
        throw failure;
      }
      return "ranked";
    };
  }

  @Test
  void a_blocking_method_is_retried_and_its_last_exception_reaches_the_caller() {
    ranker("retry.attempts=3", "retry.idempotent=true")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          IOException down = new IOException("down");

          assertThat(ranker.call(failing(2, down))).isEqualTo("ranked");
          assertThatThrownBy(() -> ranker.call(failing(3, down))).isSameAs(down);
          assertThat(attempts).hasValue(3);
          assertThat(guard(context).stats().retries()).isEqualTo(4);
          assertThat(context.getBean(NodeAdminHolder.class).get()).as("the node").isEmpty();
        });
  }

  @Test
  void the_most_specific_fallback_answers_after_the_retries() {
    ranker("retry.attempts=2", "retry.idempotent=true")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          RuntimeException other = new IllegalStateException();

          assertThat(ranker.callOrElse(failing(9, new IOException()))).isEqualTo("any input");
          assertThat(attempts).hasValue(2);
          assertThat(ranker.callOrElse(failing(9, new FileNotFoundException())))
              .isEqualTo("no file");
          assertThatThrownBy(() -> ranker.callOrElse(failing(9, other))).isSameAs(other);
        });
  }

  @Test
  void a_stage_and_a_mono_are_retried() {
    ranker("retry.attempts=3", "retry.idempotent=true")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          Mono<String> twice = Mono.fromCallable(failing(2, new IOException()));
          assertThat(ranker.stage(twice::toFuture)).succeedsWithin(MINUTE).isEqualTo("ranked");

          Mono<String> thrice = Mono.fromCallable(failing(3, new IOException("down")));
          Mono<String> guarded = ranker.mono(() -> thrice);
          assertThat(attempts).as("before the subscription").hasValue(0);
          assertThat(guarded.onErrorReturn(IOException.class, "down").block()).isEqualTo("down");
          assertThat(guarded.block()).isEqualTo("ranked");
          assertThat(ranker.mono(Mono::empty).blockOptional()).isEmpty();
        });
  }

  @Test
  void a_time_limit_ends_each_kind_of_method() {
    for (String limit : List.of("timeout=20ms", "deadline=20ms")) {
      ranker(limit)
          .run(context -> {
            Ranker ranker = context.getBean(Ranker.class);
            Callable<String> endless = () -> new CompletableFuture<String>().get();

            assertThatThrownBy(() -> ranker.call(endless)).isInstanceOf(TimedOutException.class);
            assertThat(ranker.stage(CompletableFuture::new))
                .succeedsWithin(MINUTE)
                .isEqualTo("late");
            assertThat(ranker.mono(Mono::never).block()).isEqualTo("late");
          });
    }
  }

  @Test
  void a_blocking_method_that_returns_late_has_timed_out_and_is_not_repeated() {
    ranker("timeout=200ms", "retry.attempts=9", "retry.idempotent=true")
        .run(context -> {
          Callable<String> late =
              () -> {
                attempts.incrementAndGet();
                while (!Thread.currentThread().isInterrupted()) {
                  LockSupport.park();
                }
                return "committed";
              };

          assertThatThrownBy(() -> context.getBean(Ranker.class).call(late))
              .isInstanceOf(TimedOutException.class);
          assertThat(attempts).hasValue(1);
        });
  }

  @Test
  void a_mono_gets_the_context_of_its_subscriber_and_is_cancelled_with_it() {
    ranker("bulkhead=1")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          CountDownLatch cancelled = new CountDownLatch(1);
          ranker
              .mono(() -> Mono.<String>never().doOnCancel(cancelled::countDown))
              .subscribe()
              .dispose();
          cancelled.await();

          Mono<String> user =
              ranker.mono(() -> Mono.deferContextual(view -> Mono.just(view.get("user"))));
          assertThat(user.contextWrite(view -> view.put("user", "ada")).block()).isEqualTo("ada");
        });
  }

  @Test
  void an_open_breaker_refuses_methods_and_code_and_shows_in_health_and_metrics() {
    ranker("breaker.window=4", "breaker.failure-percent=25", "breaker.open-for=1h")
        .withBean(SimpleMeterRegistry.class)
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          for (int call = 0; call < 4; call++) {
            ranker.callOrElse(failing(call / 3, new IOException()));
          }

          assertThatThrownBy(() -> ranker.call(() -> "ranked"))
              .isInstanceOf(RejectedException.CircuitOpen.class);
          assertThatThrownBy(() -> guard(context).call(() -> "ranked"))
              .isInstanceOf(RejectedException.CircuitOpen.class);
          assertThat(context.getBean(QuorateHealthIndicator.class).health().getDetails())
              .containsEntry("openBreakers", List.of("ranker"))
              .containsEntry("guards", Map.of("ranker", "OPEN"));
          SimpleMeterRegistry registry = context.getBean(SimpleMeterRegistry.class);
          context.getBean(ResilienceMeters.class).bindTo(registry);
          assertThat(
                  registry
                      .get("resilience.guard.calls")
                      .tag("name", "ranker")
                      .functionCounter()
                      .count())
              .isEqualTo(6);
        });
  }

  @Test
  void a_bulkhead_and_a_rate_limit_refuse_calls_beyond_their_permits() {
    ranker("bulkhead=1", "rate-limit.permits=2", "rate-limit.period=1d")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          CompletableFuture<String> running = new CompletableFuture<>();
          ranker.stage(() -> running);
          assertThatThrownBy(() -> ranker.call(() -> "concurrent"))
              .isInstanceOf(RejectedException.LimitExceeded.class);

          running.complete("first");

          assertThat(ranker.call(() -> "second")).isEqualTo("second");
          assertThatThrownBy(() -> ranker.call(() -> "third"))
              .isInstanceOf(RejectedException.LimitExceeded.class);
        });
  }

  @Test
  void a_call_may_wait_for_its_permit() {
    ranker("bulkhead=1", "wait-for-permit=1h")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          CompletableFuture<String> running = new CompletableFuture<>();
          ranker.stage(() -> running);
          CompletionStage<String> waiting =
              ranker.stage(() -> CompletableFuture.completedFuture("second"));
          assertThat(waiting).isNotDone();

          running.complete("first");

          assertThat(waiting).succeedsWithin(MINUTE).isEqualTo("second");
        });
  }

  @Test
  void an_ignored_exception_is_neither_retried_nor_counted() {
    ranker(
            "retry.attempts=3",
            "retry.idempotent=true",
            "breaker.window=1",
            "ignored-exceptions=java.io.IOException")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          for (Exception answer :
              List.of(new FileNotFoundException(), new IllegalArgumentException())) {
            assertThatThrownBy(() -> ranker.call(failing(9, answer))).isSameAs(answer);
            assertThat(attempts).hasValue(1);
          }
          assertThat(guard(context).breaker().orElseThrow().stats().failures()).isZero();
        });
  }

  private static final class ClientException extends NestedRuntimeException {
    ClientException(Throwable cause) {
      super("the request failed", cause);
    }
  }

  @Test
  void a_call_that_is_not_idempotent_is_repeated_only_if_it_was_not_sent() {
    ranker("retry.idempotent=false")
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);
          Exception reset = new ClientException(new IOException("reset"));

          assertThat(ranker.call(failing(1, new ClientException(new ConnectException()))))
              .isEqualTo("ranked");
          assertThatThrownBy(() -> ranker.call(failing(1, reset))).isSameAs(reset);
        });
  }

  interface Client {
    @Guarded(value = "ranker", fallback = "cached")
    String fetch(String key);

    default String cached(String key) {
      return "cached " + key;
    }
  }

  @Test
  void an_annotation_on_an_interface_guards_a_lambda_and_a_generated_client() {
    Client lambda =
        key -> {
          attempts.incrementAndGet();
          throw new IllegalStateException("down");
        };
    Client generated =
        (Client)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {Client.class},
                (proxy, method, arguments) ->
                    AopUtils.invokeJoinpointUsingReflection(lambda, method, arguments));
    for (Client client : List.of(lambda, generated)) {
      attempts.set(0);
      application("retry.attempts=2", "retry.idempotent=true")
          .withBean(Client.class, () -> client)
          .run(context -> {
            assertThat(context.getBean(Client.class).fetch("tea")).isEqualTo("cached tea");
            assertThat(attempts).hasValue(2);
          });
    }
  }

  @Test
  void an_application_without_guards_gets_no_proxies_and_no_node() {
    application()
        .run(context -> {
          assertThat(context)
              .doesNotHaveBean(AopConfigUtils.AUTO_PROXY_CREATOR_BEAN_NAME)
              .doesNotHaveBean(GuardAdvisor.class);
          assertThat(context.getBean(NodeAdminHolder.class).get()).isEmpty();
        });
  }
}
