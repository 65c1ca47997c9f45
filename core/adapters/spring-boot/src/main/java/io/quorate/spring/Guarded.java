package io.quorate.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean's method through the guard that {@code quorate.guards.NAME} configures, or else
 * through the {@code Guard} bean of that name.
 *
 * <p>The method may block, or return a {@code CompletionStage}, a {@code CompletableFuture} or a
 * {@code Mono}. Each attempt calls the method again, in a new transaction if the method begins one.
 * A failed or late attempt is rolled back, whatever its exception. If it has joined a transaction
 * of the caller, it marks that rollback-only, and is not repeated. An {@code
 * IllegalArgumentException} is not retried. A call on {@code this} bypasses Spring's proxy, and so
 * the guard.
 *
 * <p>The application does not start if the guard is unknown, if no fallback fits, if fallbacks form
 * a cycle, or if the method is private, static or final.
 *
 * @since 0.3.0
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface Guarded {
  /** The name of the guard. */
  String value();

  /**
   * The name of a method of the same bean that answers when the call has failed or was refused.
   *
   * <p>The fallback has the parameters and the return type of the guarded method. With an exception
   * as a further, last parameter, it handles only failures of that type. Among several such
   * methods, the most specific one is called. Its own {@code @Transactional}, {@code @Guarded} and
   * security annotations apply; those of its class do not. A fallback receives ignored exceptions
   * too, but no denial of Spring Security, no invalid argument, and no exception after a commit
   * that {@code noRollbackFor} has asked for.
   */
  String fallback() default "";
}
