package io.quorate.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean's method through the guard that {@code quorate.guards.NAME} configures.
 *
 * <p>The method may block, or return a {@code CompletionStage}, a {@code CompletableFuture} or a
 * {@code Mono}. Each attempt calls the method again, in a new transaction if the method begins one.
 * All attempts join a transaction of the caller. An {@code IllegalArgumentException} is not
 * retried. A call on {@code this} bypasses Spring's proxy, and so the guard.
 *
 * <p>The application does not start if the guard is unknown, if no fallback fits, or if the method
 * is private, static or final.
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
   * methods, the most specific one is called. The call is made on {@code this}. A fallback receives
   * ignored exceptions too, but no denial of Spring Security.
   */
  String fallback() default "";
}
