package io.quorate.core.pubsub;

import io.quorate.core.argument.Text;
import io.quorate.core.pubsub.broker.BrokerLimits;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * Options of a subscription.
 *
 * <p>A member that joins a group gets its partitions at once, but a key only after the former owner
 * has settled its running message. A member that closes or is suspended has 10 s for that. A busy
 * member returns messages without a key that have waited for a second. On a {@link
 * TopicKind#MEMORY} topic, such a message goes to the owner of its partition.
 *
 * <p>On replicated topics, the default of 256 credits grows for a fast subscriber, to 8,192 small
 * messages or about 4 MiB. Any other number is fixed. A crash repeats the messages that were not
 * settled.
 *
 * @param group whose members share the partitions, and whose position the broker keeps, also while
 *     there is no member; empty for a subscriber that gets all by itself, as long as it is there
 * @param start where it begins, unless its group exists already
 * @param credits deliveries that it may have and not have settled; no more come until it settles
 *     some. 1 to 65,536
 * @param acknowledgement selects automatic or manual acknowledgement
 * @param retryDelay after which a message comes again when the subscriber has thrown; 0 to 1 day.
 *     Further delays of the message grow; see {@link Redelivery}
 * @param handlingLimit how long {@link Subscriber#onDelivery} may take for one message before
 *     others of the group are given it, where the bus acknowledges and the topic's {@link
 *     Redelivery#ackTimeout} is shorter: the bus asks the broker for more time as long as the
 *     subscriber is at work. 0 to 365 days
 * @param concurrency the most messages that the subscriber handles at once, never two of one key; 1
 *     to 1,024, and no more than {@code credits} take effect
 * @param rejectOn the exceptions, with their subclasses, that make a dead letter at once
 * @param name the name of the subscriber in logs, metrics and dead letters
 */
public record SubscribeOptions(
    Optional<String> group,
    StartPosition start,
    int credits,
    Acknowledgement acknowledgement,
    Duration retryDelay,
    Duration handlingLimit,
    int concurrency,
    List<Class<? extends Throwable>> rejectOn,
    Optional<String> name) {
  private static final Duration HANDLING_LIMIT = Duration.ofHours(1);

  /** Equal to {@link StartPosition#LATEST}; its identity shows that no start was chosen. */
  private static final StartPosition UNCHOSEN = new StartPosition.Latest();

  /** Settlement of deliveries by the bus or by the subscriber. */
  public enum Acknowledgement {
    /** The bus, when {@link Subscriber#onDelivery} returns. */
    AUTOMATIC,
    /** The subscriber, then or later, on any thread. */
    MANUAL
  }

  public SubscribeOptions {
    Objects.requireNonNull(start, "start");
    Objects.requireNonNull(acknowledgement, "acknowledgement");
    Objects.requireNonNull(retryDelay, "retryDelay");
    Objects.requireNonNull(handlingLimit, "handlingLimit");
    rejectOn = List.copyOf(rejectOn);
    group.ifPresent(given -> Text.requireName("group", given));
    if (name.filter(String::isBlank).isPresent()) {
      throw new IllegalArgumentException("name must not be blank, was '" + name.get() + "'");
    }
    if (credits < 1 || credits > BrokerLimits.MAX_CREDITS) {
      throw new IllegalArgumentException(
          "credits must be 1 to " + BrokerLimits.MAX_CREDITS + ", was " + credits);
    }
    if (concurrency < 1 || concurrency > 1_024) {
      throw new IllegalArgumentException("concurrency must be 1 to 1024, was " + concurrency);
    }
    if (retryDelay.isNegative() || retryDelay.compareTo(Duration.ofDays(1)) > 0) {
      throw new IllegalArgumentException("retryDelay must be 0 to 1 day, was " + retryDelay);
    }
    if (handlingLimit.isNegative() || handlingLimit.compareTo(Duration.ofDays(365)) > 0) {
      throw new IllegalArgumentException(
          "handlingLimit must be 0 to 365 days, was " + handlingLimit);
    }
  }

  /**
   * No group, from now on, 256 credits, acknowledged by the bus, again after 1 s, an hour to handle
   * a message, one message at a time.
   */
  public static SubscribeOptions defaults() {
    return new SubscribeOptions(
        Optional.empty(),
        UNCHOSEN,
        256,
        Acknowledgement.AUTOMATIC,
        Duration.ofSeconds(1),
        HANDLING_LIMIT,
        1,
        List.of(),
        Optional.empty());
  }

  /** As {@link #defaults}, as a member of {@code group}, which begins with all that is there. */
  public static SubscribeOptions group(String group) {
    return defaults().withGroup(group);
  }

  /** A new group begins with the oldest message, unless {@link #withStart} chooses another one. */
  @SuppressWarnings("ReferenceEquality") // See UNCHOSEN.
  public SubscribeOptions withGroup(String group) {
    return new SubscribeOptions(
        Optional.of(group),
        start == UNCHOSEN ? StartPosition.EARLIEST : start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }

  /**
   * Lets the subscriber handle several messages at once, on as many threads.
   *
   * @since 0.4.0
   */
  public SubscribeOptions withConcurrency(int concurrency) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }

  /**
   * Makes a message a dead letter at once if the subscriber throws one of {@code exceptions}, or
   * its future fails with one. Subclasses count, and causes do not.
   *
   * @since 0.5.0
   */
  public SubscribeOptions withRejectOn(List<Class<? extends Throwable>> exceptions) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        exceptions,
        name);
  }

  /**
   * Returns whether {@code failure} is among {@link #rejectOn}.
   *
   * @since 0.5.0
   */
  public boolean rejects(Throwable failure) {
    return rejectOn.stream().anyMatch(type -> type.isInstance(failure));
  }

  /**
   * Names the subscriber in logs, metrics and the causes of its dead letters.
   *
   * @since 0.5.0
   */
  public SubscribeOptions withName(String name) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        Optional.of(name));
  }

  public SubscribeOptions withStart(StartPosition start) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }

  public SubscribeOptions withCredits(int credits) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }

  /** The subscriber settles each delivery itself. */
  public SubscribeOptions acknowledgedByHand() {
    return new SubscribeOptions(
        group,
        start,
        credits,
        Acknowledgement.MANUAL,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }

  public SubscribeOptions withRetryDelay(Duration retryDelay) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }

  public SubscribeOptions withHandlingLimit(Duration handlingLimit) {
    return new SubscribeOptions(
        group,
        start,
        credits,
        acknowledgement,
        retryDelay,
        handlingLimit,
        concurrency,
        rejectOn,
        name);
  }
}
