package io.quorate.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Subscribes a method of a singleton bean to a topic of {@code quorate.topics}.
 *
 * <p>The method takes the value, and optionally its {@code Delivery}. It returns {@code void}, a
 * {@code CompletionStage} or a {@code Mono}. The message is acknowledged once the method's
 * transaction has committed and its result has completed. After a failure or a crash, the message
 * is delivered again, so the method must tolerate repeats.
 *
 * <p>Deliveries begin when the node is ready. At shutdown, they finish before other beans stop. All
 * texts may contain placeholders such as {@code ${orders.threads}}.
 *
 * <p>A listener is not found if its bean is lazy and is declared by an interface, because its class
 * is unknown until Spring creates the bean. Declare such a bean by its class.
 *
 * @since 0.4.0
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface TopicListener {
  /** As the {@link #group}, gives each process all messages that are published while it runs. */
  String EVERY_PROCESS = "*";

  /** The name of the topic. */
  String topic();

  /** The consumer group, whose members share the messages. */
  String group();

  /** The most messages that this process handles at once, never two of one key; 1 to 1,024. */
  String concurrency() default "1";

  /**
   * The first message of a new group: {@code earliest} or {@code latest}. By default a group begins
   * with the oldest message, and {@link #EVERY_PROCESS} with the next one.
   *
   * @since 0.5.0
   */
  String start() default "";

  /**
   * The exceptions, with their subclasses, that make a message a dead letter at once.
   *
   * @since 0.5.0
   */
  Class<? extends Throwable>[] rejectOn() default {};

  /**
   * With {@code false}, the listener is paused until {@link TopicListeners#resume}.
   *
   * @since 0.5.0
   */
  String autoStartup() default "true";
}
