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
 * attributes may contain placeholders such as {@code ${orders.threads}}.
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

  /** The consumer group, whose members share the messages. It begins with the oldest message. */
  String group();

  /** The most messages that this process handles at once, never two of one key; 1 to 1,024. */
  String concurrency() default "1";
}
