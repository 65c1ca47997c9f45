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
 * <p>Any failure rolls the method's transaction back, unless {@code noRollbackFor} names it.
 * Separate transactions of other beans follow Spring's rules. A deletion in a compacted topic
 * becomes a dead letter, unless the method takes an {@code Optional}. An undeclared topic, or a
 * {@code List} for a topic of single values, fails the start. The start waits for topics and
 * listeners for at most 10 s; after that, only the readiness does.
 *
 * <p>With an {@code ObservationRegistry}, the observations are {@code quorate.topic.publish} and
 * {@code quorate.topic.listener}, with the tags {@code topic}, {@code group}, {@code listener} and
 * {@code error}.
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
