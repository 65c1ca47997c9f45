package io.quorate.core.pubsub;

import io.quorate.core.Environment;
import io.quorate.core.Lifecycle;
import io.quorate.core.pubsub.broker.protocol.BrokerConnection;
import io.quorate.core.pubsub.bus.BrokerBus;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Publishes to topics and subscribes to them. Safe for use by many threads; no method blocks, save
 * {@link #close}.
 *
 * <p>{@link BusOptions#timeout} limits the time for which a call waits to be sent. A call that has
 * been sent ends by the broker's time-outs: replicated topics may add {@code
 * TopicsOptions.queueTimeout} and {@code RaftOptions.operationTimeout}. Requests end by their
 * deadline.
 *
 * <p>Futures also complete when the bus is closed; cancelling one undoes nothing. Continuations run
 * on the {@linkplain Environment#callbackExecutor callback executor}, and may block. Futures fail
 * with {@link io.quorate.core.RefusedException}, which has had no effect, or with {@link
 * io.quorate.core.IndeterminateException}.
 *
 * <p>{@code RealBusConformance} in {@code quorate-testkit} tests an implementation.
 */
public interface MessageBus extends Lifecycle {
  /**
   * Opens a bus on {@code broker}; several buses may share a broker. Closing the bus does not close
   * the broker. Close the bus before the environment.
   */
  static MessageBus open(Environment environment, Broker broker, BusOptions options) {
    return new BrokerBus(environment, BrokerConnection.to(broker), options);
  }

  /**
   * Completes once this bus has reached its broker, however long that takes. Wait for it before the
   * first {@link #create} or {@link #subscribe} of a process that may start before its peers.
   *
   * @return fails if the bus is closed first
   */
  @Override
  CompletableFuture<Void> ready();

  /**
   * Creates {@code topic}, unless it exists. An existing topic keeps its options, so every start of
   * a program may call this, even after a {@link #change}. Differences are logged.
   *
   * @return fails as refused if it exists with another kind, number of partitions or compaction
   * @throws IllegalArgumentException if the name is malformed
   */
  CompletableFuture<Void> create(String topic, TopicOptions options);

  /**
   * Gives {@code topic} other options, for what is published from then on. Stored messages that
   * exceed the new retention are dropped, as far as its {@link Overflow} allows. Accepted even on a
   * full disk. Kind, partitions and compaction stay as they are.
   *
   * @return fails as refused if there is no such topic, or as {@link #delete} does
   * @throws IllegalArgumentException if the name is malformed
   */
  CompletableFuture<Void> change(String topic, TopicOptions options);

  /**
   * Deletes {@code topic} with its messages and groups. Subscriptions to it stay; if it is
   * recreated, they read it from its beginning, and receive a {@link Gap}.
   *
   * @return fails as refused if there is no such topic, or dead letters of another go there
   * @throws IllegalArgumentException if the name is malformed
   */
  CompletableFuture<Void> delete(String topic);

  /**
   * Publishes {@code message}. Messages of one bus to one topic are stored in the order published.
   *
   * <p>The futures of one topic complete in publishing order, unless a message is refused before it
   * is sent. {@code DEDUP} topics, scheduled messages, and brokers other than replicated topics
   * send only one batch in each round trip. Over a long distance, spread such messages over several
   * topics or buses. Messages without a key have an order only in a topic with one partition.
   *
   * @return where it is stored; fails as refused if there is no such topic, the message is too
   *     large, the topic is full, or too much waits to be published already
   * @throws IllegalArgumentException if the name is malformed
   */
  CompletableFuture<Receipt> publish(String topic, Message message);

  /**
   * Subscribes to all topics that match {@code pattern}, now and later. A pattern matches a
   * {@linkplain DeadLetters#defaultTopicOf default dead-letter topic} only if it begins with {@code
   * quorate-failed}.
   *
   * @param pattern a {@link TopicPattern}; without wildcards it names a topic that must exist
   * @return fails as indeterminate if the broker's answer is lost. The subscription has then ended,
   *     but the subscriber may have received messages
   * @throws IllegalArgumentException if the pattern is malformed
   */
  CompletableFuture<Subscription> subscribe(
      String pattern, SubscribeOptions options, Subscriber subscriber);

  /**
   * The status of the topics that match {@code pattern}: what they hold, and how far each group is.
   *
   * @param pattern a {@link TopicPattern}; {@code **} for all
   * @return by name; none if nothing matches. Fails as refused if this bus, or its broker, cannot
   *     tell
   * @throws IllegalArgumentException if the pattern is malformed
   */
  CompletableFuture<List<TopicStatus>> topics(String pattern);

  /**
   * Has {@code group} begin at {@code start} before its first member comes, so that the topic keeps
   * for it what is published meanwhile. Without effect if there is such a group. Where members of
   * several groups come and go, this says once where a group begins.
   *
   * @return fails as refused if there is no such topic, or it is of kind {@link TopicKind#MEMORY}
   *     and {@code start} is not {@link StartPosition#LATEST}
   * @throws IllegalArgumentException if a name is malformed
   */
  CompletableFuture<Void> createGroup(String topic, String group, StartPosition start);

  /**
   * Forgets the position of {@code group}, which has no members any more, so that a topic which
   * must not lose messages stops keeping them for it.
   *
   * @return fails as refused if there is no such group, or it has members
   * @throws IllegalArgumentException if a name is malformed
   */
  CompletableFuture<Void> dropGroup(String topic, String group);

  /**
   * Publishes {@code message} and waits for the first answer to it. The answer must not count on
   * being the only one: each group of the topic gets the request.
   *
   * <p>A bus without subscriptions closes its session after a pause of about {@link
   * BusOptions#timeout}. With a remote broker, its next request then takes about twice as long.
   *
   * <p>Use a {@code DURABLE} topic. On a {@code MEMORY} topic, a closing member of a group drops
   * requests, which then time out.
   *
   * @return the answer; fails with {@link NoListenerException} if the topic has no subscriber, and
   *     as indeterminate if no answer comes within {@code deadline} of this call. A request that
   *     could not be sent by then may fail as refused
   * @throws IllegalArgumentException if the name is malformed or {@code deadline} not positive
   */
  CompletableFuture<Message> request(String topic, Message message, Duration deadline);

  /**
   * Ends all subscriptions in good order, as {@link Subscription#unsubscribe} does, and sends the
   * messages that {@link #publish} has accepted. Then fails the remaining calls, and leaves the
   * broker. Waits for up to {@link BusOptions#timeout}, unless it is called by a subscriber or on
   * an event loop. May be called twice.
   */
  @Override
  void close();
}
