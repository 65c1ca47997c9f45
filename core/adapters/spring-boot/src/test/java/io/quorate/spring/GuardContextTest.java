package io.quorate.spring;

import static io.quorate.spring.GuardedTest.application;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.RejectedException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.MDC;
import org.slf4j.helpers.BasicMDCAdapter;
import org.slf4j.spi.MDCAdapter;
import org.springframework.aop.Advisor;
import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Role;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;
import org.springframework.security.authorization.method.AuthorizationManagerBeforeMethodInterceptor;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Schedulers;

/** Guarded methods together with transactions, the MDC and Spring Security. */
class GuardContextTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private final MDCAdapter usualMdc = MDC.getMDCAdapter();

  /** The tests' logger discards the MDC, so this installs an adapter that stores it. */
  private static void install(MDCAdapter adapter) throws ReflectiveOperationException {
    Method setter = MDC.class.getDeclaredMethod("setMDCAdapter", MDCAdapter.class);
    setter.setAccessible(true);
    setter.invoke(null, adapter);
  }

  @BeforeEach
  void logIn() throws ReflectiveOperationException {
    install(new BasicMDCAdapter());
    MDC.put("request", "r1");
    SecurityContextHolder.getContext()
        .setAuthentication(new TestingAuthenticationToken("ada", "", "ROLE_USER"));
  }

  @AfterEach
  void logOut() throws ReflectiveOperationException {
    install(usualMdc);
    SecurityContextHolder.clearContext();
  }

  @Configuration
  @EnableTransactionManagement
  static class UsualOrder {}

  @Configuration
  @EnableTransactionManagement(order = 0)
  static class EarlyOrder {}

  /** Inserts one row in each attempt. Only the third attempt of a call succeeds. */
  static class Orders {
    private final JdbcTemplate database;
    private int attempts;

    Orders(DataSource source) {
      database = new JdbcTemplate(source);
      database.execute("create table orders (attempt int)");
    }

    @Guarded("ranker")
    @Transactional
    void insert() {
      database.update("insert into orders values (?)", ++attempts);
      if (attempts % 3 != 0) {
        throw new IllegalStateException("conflict");
      }
    }

    @Guarded("ranker")
    @Transactional
    CompletableFuture<String> insertAsync() {
      insert();
      return CompletableFuture.completedFuture("stored");
    }

    List<Integer> rows() {
      return database.queryForList("select attempt from orders order by 1", Integer.class);
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {UsualOrder.class, EarlyOrder.class})
  void each_retry_gets_a_new_transaction(Class<?> transactions) {
    DataSource source =
        new EmbeddedDatabaseBuilder()
            .generateUniqueName(true)
            .setType(EmbeddedDatabaseType.H2)
            .build();
    application("retry.attempts=3", "retry.idempotent=true")
        .withUserConfiguration(transactions)
        .withBean(DataSourceTransactionManager.class, source)
        .withBean(Orders.class, source)
        .run(context -> {
          Orders orders = context.getBean(Orders.class);

          orders.insert();
          assertThat(orders.insertAsync()).succeedsWithin(MINUTE);

          assertThat(orders.rows()).containsExactly(3, 6);
        });
  }

  /** Records the context of each attempt, all of which fail, and of each fallback. */
  static class Ranker {
    private final List<String> contexts = new CopyOnWriteArrayList<>();

    private String record() {
      String user = SecurityContextHolder.getContext().getAuthentication().getName();
      contexts.add(user + " " + MDC.get("request"));
      return "fallback";
    }

    List<String> contexts() {
      return contexts;
    }

    @Guarded(value = "ranker", fallback = "record")
    String blocking() {
      throw new IllegalStateException(record());
    }

    @Guarded(value = "ranker", fallback = "stageFallback")
    CompletableFuture<String> stage() {
      return CompletableFuture.failedFuture(new IllegalStateException(record()));
    }

    CompletableFuture<String> stageFallback() {
      return CompletableFuture.completedFuture(record());
    }

    @Guarded(value = "ranker", fallback = "monoFallback")
    Mono<String> mono() {
      return Mono.error(new IllegalStateException(record()));
    }

    Mono<String> monoFallback() {
      return Mono.just(record());
    }

    @Guarded(value = "ranker", fallback = "record")
    String deniedFurtherIn() {
      throw new AccessDeniedException(record());
    }

    @PreAuthorize("hasRole('ADMIN')")
    @Guarded(value = "ranker", fallback = "record")
    String restricted() {
      return "secret";
    }
  }

  @Test
  void attempts_and_fallbacks_see_the_mdc_and_the_user_of_the_caller() {
    application("retry.attempts=3", "retry.idempotent=true")
        .withBean(Ranker.class)
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);

          ranker.blocking();
          assertThat(ranker.stage()).succeedsWithin(MINUTE);
          ranker.mono().subscribeOn(Schedulers.single()).block(MINUTE);

          assertThat(ranker.contexts()).hasSize(12).containsOnly("ada r1");
          Mono<Boolean> isClean =
              Mono.fromCallable(
                  () -> SecurityContextHolder.getContext().getAuthentication() == null);
          assertThat(isClean.subscribeOn(Schedulers.single()).block(MINUTE)).isTrue();
        });
  }

  @Configuration
  @EnableCaching(order = 1000)
  static class CachedRanker {
    @Cacheable("ranks")
    @Guarded("ranker")
    public String rank(String user) {
      return "tea";
    }
  }

  @Test
  void a_cache_that_is_ordered_first_serves_hits_while_the_breaker_is_open() {
    application("breaker.enabled=true")
        .withBean(ConcurrentMapCacheManager.class, () -> new ConcurrentMapCacheManager())
        .withUserConfiguration(CachedRanker.class)
        .run(context -> {
          CachedRanker ranker = context.getBean(CachedRanker.class);
          ranker.rank("ada");
          context.getBean(QuorateGuards.class).get("ranker").breaker().orElseThrow().forceOpen();

          assertThat(ranker.rank("ada")).isEqualTo("tea");
          assertThatThrownBy(() -> ranker.rank("bob")).isInstanceOf(RejectedException.class);
        });
  }

  @Configuration
  static class MethodSecurity {
    @Bean
    @Role(BeanDefinition.ROLE_INFRASTRUCTURE)
    static Advisor preAuthorize() {
      return AuthorizationManagerBeforeMethodInterceptor.preAuthorize();
    }
  }

  @Test
  void a_denial_inside_the_method_is_neither_retried_nor_answered() {
    application("retry.attempts=3", "retry.idempotent=true")
        .withBean(Ranker.class)
        .run(context -> {
          Ranker ranker = context.getBean(Ranker.class);

          assertThatThrownBy(ranker::deniedFurtherIn).isInstanceOf(AccessDeniedException.class);
          assertThat(ranker.contexts()).hasSize(1);
        });
  }

  @Test
  void no_fallback_answers_a_denied_call() {
    application("retry.attempts=3", "retry.idempotent=true")
        .withUserConfiguration(MethodSecurity.class)
        .withBean(Ranker.class)
        .run(context ->
            assertThatThrownBy(context.getBean(Ranker.class)::restricted)
                .isInstanceOf(AccessDeniedException.class));
  }
}
