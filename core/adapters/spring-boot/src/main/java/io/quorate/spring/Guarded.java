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
 * <p>The start also fails for a result of type {@code Flux}. A time limit interrupts the method,
 * even an asynchronous one, or one that blocks before it returns a future. On a virtual thread, the
 * interrupt closes a socket. A late result is never used. Attempts and fallbacks see the caller's
 * MDC, locale, request and security context; a retry that outlives its request finds that request
 * closed.
 *
 * <p>A transactional method that throws an ignored exception follows Spring's rules, and is not
 * retried. With an exception in {@code noRollbackFor}, it commits, and the call ends with that
 * exception. If it returns in time, it commits without a time limit, and the caller gets the result
 * or the exception of an {@code afterCommit} callback. If it returns an incomplete future, or a
 * lazy {@code Mono} under JDBC, it commits at once, and gets no retry and no fallback unless it is
 * {@code readOnly}. If the method only calls transactional beans, a time limit rolls back the
 * transaction that it interrupts, and any that Spring's {@code Retryable} begins to repeat it.
 * Earlier transactions stay committed.
 *
 * <p>The method's access checks apply to its fallback in any order of advice. An invalid argument
 * reaches the caller even while the breaker is open; an invalid result is a failure. A cache runs
 * inside the guard by default, so hits use permits and count as successes. The order of a cache
 * outside the guard must exceed 600, that of Spring Security's last check. A cache that precedes an
 * access check is moved behind it, with a warning.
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
