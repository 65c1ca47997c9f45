package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import jakarta.validation.Valid;
import jakarta.validation.constraints.Null;
import java.util.Locale;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.i18n.LocaleContextHolder;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.authentication.TestingAuthenticationToken;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.MethodValidationPostProcessor;

/** Ordinary uses that the rules for validation, security and contexts must not stop. */
class GuardBystanderTest {
  @AfterEach
  void clearContexts() {
    SecurityContextHolder.clearContext();
    LocaleContextHolder.resetLocaleContext();
  }

  static class Order {
    @Null Long id;
  }

  @Validated
  static class Orders {
    @Guarded(value = "ranker", fallback = "queue")
    public String place(@Valid Order order) {
      order.id = 17L;
      throw new IllegalStateException("down");
    }

    String queue(Order order) {
      return "queued";
    }
  }

  @Test
  void the_fallback_answers_although_the_method_has_made_its_argument_invalid() {
    GuardedTest.application("breaker.enabled=true")
        .withBean(MethodValidationPostProcessor.class)
        .withBean(Orders.class)
        .run(context ->
            assertThat(context.getBean(Orders.class).place(new Order())).isEqualTo("queued"));
  }

  @Configuration
  @EnableCaching(order = 1000)
  @SuppressWarnings("deprecation") // Its check has the lowest precedence.
  @org.springframework.security.config.annotation.method.configuration.EnableGlobalMethodSecurity(
      prePostEnabled = true)
  static class InnerSecurity {}

  static class Prices {
    @PreAuthorize("hasRole('USER')")
    @Cacheable("prices")
    @Guarded("ranker")
    public int price(String item) {
      return 250;
    }
  }

  private static void logIn(String role) {
    SecurityContextHolder.getContext()
        .setAuthentication(new TestingAuthenticationToken("ada", "", role));
  }

  @Test
  void only_entitled_callers_get_hits_from_an_open_breaker_if_security_is_ordered_last() {
    GuardedTest.application("breaker.enabled=true")
        .withUserConfiguration(InnerSecurity.class)
        .withBean(ConcurrentMapCacheManager.class, () -> new ConcurrentMapCacheManager())
        .withBean(Prices.class)
        .run(context -> {
          Prices prices = context.getBean(Prices.class);
          logIn("ROLE_USER");
          prices.price("tea");
          context.getBean(QuorateGuards.class).get("ranker").breaker().orElseThrow().forceOpen();

          assertThat(prices.price("tea")).isEqualTo(250);
          logIn("ROLE_GUEST");
          assertThatThrownBy(() -> prices.price("tea")).isInstanceOf(AccessDeniedException.class);
        });
  }

  @Test
  void a_retry_that_outlives_its_request_gets_the_default_locale() {
    AtomicBoolean hasEnded = new AtomicBoolean();
    LocaleContextHolder.setLocaleContext(() -> {
      if (hasEnded.get()) {
        throw new IllegalStateException("the request has been recycled");
      }
      return Locale.KOREAN;
    });
    Executor caller = CallerContext.capture();
    LocaleContextHolder.resetLocaleContext();

    assertThat(CallerContext.<Locale>call(caller, LocaleContextHolder::getLocale))
        .isEqualTo(Locale.KOREAN);
    hasEnded.set(true);
    assertThat(CallerContext.<Locale>call(caller, LocaleContextHolder::getLocale))
        .isEqualTo(Locale.getDefault());
  }
}
