package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Guard;
import jakarta.validation.ConstraintViolationException;
import jakarta.validation.constraints.NotBlank;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;
import org.springframework.security.concurrent.DelegatingSecurityContextExecutor;
import org.springframework.security.config.annotation.method.configuration.EnableGlobalMethodSecurity;
import org.springframework.security.config.annotation.method.configuration.EnableMethodSecurity;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.MethodValidationPostProcessor;
import reactor.core.Exceptions;
import reactor.core.publisher.Mono;

/**
 * A guard with each pair of Spring's other advice, for each kind of result. The methods have all
 * annotations, and each application enables two of them. The cases without transactions are the
 * control: there, the rows of failed attempts stay.
 */
@Tag("slow")
@Timeout(300)
class GuardAdvicePairsTest {
  private static final String FALLBACK = "fallback";

  enum Advice {
    TRANSACTIONS(Transactions.class),
    EARLY_TRANSACTIONS(EarlyTransactions.class),
    SECURITY(Security.class),
    LATE_SECURITY(LateSecurity.class),
    CACHING(Caching.class),
    EARLY_CACHING(EarlyCaching.class),
    VALIDATION(Validation.class),
    ASYNC(Asynchrony.class);

    private final Class<?> configuration;

    Advice(Class<?> configuration) {
      this.configuration = configuration;
    }

    boolean isVariantOf(Advice other) {
      return name().endsWith(other.name());
    }
  }

  enum Result {
    VALUE,
    FUTURE,
    MONO,
    ASYNC_FUTURE
  }

  @Configuration
  @EnableTransactionManagement
  static class Transactions {}

  @Configuration
  @EnableTransactionManagement(order = 0)
  static class EarlyTransactions {}

  @Configuration
  @EnableMethodSecurity
  static class Security {}

  @Configuration
  @SuppressWarnings("deprecation")
  @EnableGlobalMethodSecurity(prePostEnabled = true)
  static class LateSecurity {}

  @Configuration
  @EnableCaching
  static class Caching {}

  @Configuration
  @EnableCaching(order = 0)
  static class EarlyCaching {}

  @Configuration
  static class Validation {
    @Bean
    static MethodValidationPostProcessor validation() {
      return new MethodValidationPostProcessor();
    }
  }

  @Configuration
  @EnableAsync
  static class Asynchrony {}

  /** Each attempt inserts a row, and then runs {@code work}. */
  @Validated
  @Transactional
  @PreAuthorize("hasRole('ADMIN')")
  static class Orders {
    private final JdbcTemplate database;

    Orders(DataSource source) {
      database = new JdbcTemplate(source);
    }

    @Guarded(value = "ranker", fallback = "otherwise")
    @Cacheable(cacheNames = "orders", key = "#p0")
    public String value(@NotBlank String id, Callable<String> work) throws Exception {
      database.update("insert into orders values (?)", id);
      return work.call();
    }

    @Guarded(value = "ranker", fallback = "futureOtherwise")
    @Cacheable(cacheNames = "orders", key = "#p0")
    public CompletableFuture<String> future(@NotBlank String id, Callable<String> work) {
      try {
        return CompletableFuture.completedFuture(value(id, work));
      } catch (Exception e) {
        return CompletableFuture.failedFuture(e);
      }
    }

    @Guarded(value = "ranker", fallback = "monoOtherwise")
    @Cacheable(cacheNames = "orders", key = "#p0")
    public Mono<String> mono(@NotBlank String id, Callable<String> work) {
      try {
        return Mono.just(value(id, work));
      } catch (Exception e) {
        return Mono.error(e);
      }
    }

    @Async
    @Guarded(value = "ranker", fallback = "futureOtherwise")
    @Cacheable(cacheNames = "orders", key = "#p0")
    public CompletableFuture<String> async(@NotBlank String id, Callable<String> work)
        throws Exception {
      return CompletableFuture.completedFuture(value(id, work));
    }

    private String otherwise(String id, Callable<String> work) {
      return FALLBACK;
    }

    private CompletableFuture<String> futureOtherwise(String id, Callable<String> work) {
      return CompletableFuture.completedFuture(FALLBACK);
    }

    private Mono<String> monoOtherwise(String id, Callable<String> work) {
      return Mono.just(FALLBACK);
    }
  }

  static List<Set<Advice>> pairs() {
    List<Set<Advice>> pairs = new ArrayList<>();
    for (Advice one : Advice.values()) {
      for (Advice other : Advice.values()) {
        if (one.compareTo(other) < 0 && !other.isVariantOf(one)) {
          pairs.add(EnumSet.of(one, other));
        }
      }
    }
    return pairs;
  }

  @ParameterizedTest
  @MethodSource("pairs")
  void the_rules_hold_on_platform_threads(Set<Advice> pair) throws Exception {
    check(pair, new SimpleAsyncTaskExecutor());
  }

  @ParameterizedTest
  @MethodSource("pairs")
  void the_rules_hold_on_virtual_threads(Set<Advice> pair) throws Exception {
    SimpleAsyncTaskExecutor threads = new SimpleAsyncTaskExecutor();
    threads.setVirtualThreads(true);
    check(pair, threads);
  }

  private static void check(Set<Advice> pair, Executor threads) throws Exception {
    run(pair, threads, "timeout=1m", Scenario::checkFailuresAndCallers);
    run(pair, threads, "timeout=40ms", Scenario::checkTimeLimit);
  }

  private interface Check {
    void run(Scenario scenario) throws Exception;
  }

  private static void run(Set<Advice> pair, Executor threads, String limit, Check check)
      throws Exception {
    EmbeddedDatabase source =
        new EmbeddedDatabaseBuilder()
            .generateUniqueName(true)
            .setType(EmbeddedDatabaseType.H2)
            .build();
    new JdbcTemplate(source).execute("create table orders (id varchar(40))");
    ApplicationContextRunner application =
        GuardedTest.application(limit, "retry.attempts=2", "retry.idempotent=true")
            .withPropertyValues("quorate.guards.ranker.breaker.min-calls=60")
            .withUserConfiguration(
                pair.stream().map(advice -> advice.configuration).toArray(Class<?>[]::new))
            .withBean(
                "taskExecutor",
                Executor.class,
                () -> new DelegatingSecurityContextExecutor(threads))
            .withBean(ConcurrentMapCacheManager.class, () -> new ConcurrentMapCacheManager())
            .withBean(DataSourceTransactionManager.class, source)
            .withBean(Orders.class, source);
    try {
      application.run(context -> {
        for (Result result : Result.values()) {
          Scenario scenario = new Scenario(pair, result, context, new JdbcTemplate(source));
          FutureTask<Void> caller =
              new FutureTask<>(() -> {
                logIn("ADMIN");
                check.run(scenario);
                return null;
              });
          threads.execute(caller);
          try {
            caller.get();
          } catch (ExecutionException e) {
            throw new AssertionError(pair + " " + result + ": " + e.getCause(), e.getCause());
          }
        }
      });
    } finally {
      source.shutdown();
    }
  }

  private static void logIn(String role) {
    SecurityContextHolder.getContext()
        .setAuthentication(new TestingAuthenticationToken("ada", "", "ROLE_" + role));
  }

  private record Scenario(
      Set<Advice> pair, Result result, ApplicationContext context, JdbcTemplate database) {
    boolean has(Advice advice) {
      return pair.stream().anyMatch(each -> each.isVariantOf(advice));
    }

    void checkFailuresAndCallers() throws Exception {
      AtomicInteger attempts = new AtomicInteger();
      Callable<String> failsOnce =
          () -> {
            if (attempts.incrementAndGet() == 1) {
              throw new IOException("reset");
            }
            return "stored";
          };
      assertThat(call("retried", failsOnce)).isEqualTo("stored");
      assertThat(rows("retried")).isEqualTo(has(Advice.TRANSACTIONS) ? 1 : 2);

      Callable<String> fails =
          () -> {
            throw new IOException("down");
          };
      assertThat(call("failed", fails)).isEqualTo(FALLBACK);
      assertThat(rows("failed")).isEqualTo(has(Advice.TRANSACTIONS) ? 0 : 2);
      assertThat(call("retried", fails)).isEqualTo(has(Advice.CACHING) ? "stored" : FALLBACK);

      Guard guard = context.getBean(QuorateGuards.class).get("ranker");
      long retries = guard.stats().retries();
      checkWrongCallers();
      assertThat(guard.stats().retries()).isEqualTo(retries);

      guard.breaker().orElseThrow().forceOpen();
      checkWrongCallers();
      assertThat(call("refused", () -> "stored")).isEqualTo(FALLBACK);
      assertThat(rows("refused")).isZero();
      boolean isCacheOutside =
          pair.contains(Advice.EARLY_CACHING) && !pair.contains(Advice.EARLY_TRANSACTIONS);
      assertThat(call("retried", fails)).isEqualTo(isCacheOutside ? "stored" : FALLBACK);
      guard.breaker().orElseThrow().reset();
    }

    private void checkWrongCallers() {
      if (has(Advice.VALIDATION)) {
        assertThatThrownBy(() -> callWith("", () -> "stored"))
            .isInstanceOf(ConstraintViolationException.class);
      }
      if (has(Advice.SECURITY)) {
        logIn("GUEST");
        for (String id : List.of("retried", "new")) {
          assertThatThrownBy(() -> call(id, () -> "stored"))
              .isInstanceOf(AccessDeniedException.class);
        }
        assertThat(rows("new")).isZero();
        logIn("ADMIN");
      }
    }

    void checkTimeLimit() throws Exception {
      Callable<String> waits =
          () -> {
            new CountDownLatch(1).await();
            return "never";
          };
      Callable<String> returnsLate =
          () -> {
            while (!Thread.currentThread().isInterrupted()) {
              LockSupport.park();
            }
            return "half";
          };
      assertThat(call("interrupted", waits)).isEqualTo(FALLBACK);
      assertThat(call("late", returnsLate)).isEqualTo(FALLBACK);
      assertThat(call("late", waits)).as("the late result is not cached").isEqualTo(FALLBACK);
      if (has(Advice.TRANSACTIONS)) {
        assertThat(rows("interrupted") + rows("late")).isZero();
      } else {
        assertThat(rows("interrupted")).isPositive();
      }
      assertThat(Thread.currentThread().isInterrupted()).isFalse();
    }

    private int rows(String id) {
      return database.queryForObject(
          "select count(*) from orders where id = ?", Integer.class, result + id);
    }

    private String call(String id, Callable<String> work) throws Exception {
      return callWith(result + id, work);
    }

    private String callWith(String key, Callable<String> work) throws Exception {
      Orders orders = context.getBean(Orders.class);
      try {
        return switch (result) {
          case VALUE -> orders.value(key, work);
          case FUTURE -> orders.future(key, work).get();
          case MONO -> orders.mono(key, work).block();
          case ASYNC_FUTURE -> orders.async(key, work).get();
        };
      } catch (ExecutionException e) {
        throw (Exception) e.getCause();
      } catch (RuntimeException e) {
        throw (Exception) Exceptions.unwrap(e);
      }
    }
  }
}
