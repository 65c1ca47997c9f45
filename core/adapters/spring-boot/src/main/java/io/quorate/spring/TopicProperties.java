package io.quorate.spring;

import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.TopicKind;
import java.time.Duration;
import org.springframework.util.unit.DataSize;

/**
 * The settings under {@code quorate.topics.NAME}. Spring binds missing ones to null. This type is
 * public for the completion in IDEs.
 *
 * @param kind the delivery guarantee; {@code durable} by default
 * @param partitions the largest number of processes of a group that work on messages with keys; 4
 *     by default
 * @param compacted whether the topic keeps only the newest message of each key
 * @param maxMessages the messages that each partition keeps; 10,000 by default
 * @param maxSize the bytes that each partition keeps; 16MB by default
 * @param maxAge the time for which a message is kept; 7 days by default
 * @param overflow the handling of a full partition; only {@code memory} topics drop by default
 * @param maxMessageSize the size of the largest message; 1MB by default
 * @param maxDeliveries the failures after which a message becomes a dead letter; by default 5, or
 *     20 if the listener throws
 * @param deadLetterTopic the topic for dead letters; {@code quorate-failed.NAME} by default
 * @param codec the name of a {@code Codec} bean; by default, values other than {@code String} and
 *     {@code byte[]} are JSON
 * @since 0.4.0
 */
public record TopicProperties(
    TopicKind kind,
    Integer partitions,
    Boolean compacted,
    Integer maxMessages,
    DataSize maxSize,
    Duration maxAge,
    Overflow overflow,
    DataSize maxMessageSize,
    Integer maxDeliveries,
    String deadLetterTopic,
    String codec) {}
