package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.quorate.core.IndeterminateException;
import io.quorate.core.RefusedException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests for the contract of every message bus, wherever its topics live. A test of your own bus
 * extends {@link RealBusConformance}, or {@link SimulatedBusConformance} if it runs in the
 * simulator, and says how buses come to be; what it cannot promise it {@linkplain #promises leaves
 * out}, and must refuse then.
 */
public abstract class MessageBusConformance {
  /** Features that not every system has. */
  public enum Promise {
    /**
     * A full topic with {@link Overflow#REFUSE} takes no more until all groups have settled some.
     */
    REFUSES_WHEN_FULL,
    /** A partition keeps no more than {@link Retention#maxMessages}. */
    COUNTS_MESSAGES,
    /** Topics of {@link TopicKind#DEDUP} know a message again by its producer's sequence. */
    KNOWS_PRODUCERS,
    /** A request fails at once if nobody is subscribed. */
    KNOWS_LISTENERS,
    /**
     * The content of topics and the progress of groups are reported, and groups can begin before
     * their members.
     */
    TELLS_TOPICS,
    /** Topics are changed and deleted. */
    CHANGES_TOPICS
  }

  private final List<Subscription> subscriptions = new ArrayList<>();
  private List<MessageBus> buses;

  /** For {@link RealBusConformance} and {@link SimulatedBusConformance}. */
  MessageBusConformance() {}

  /** Starts at least three buses on the same topics, on different nodes if there are several. */
  abstract List<MessageBus> startAll() throws Exception;

  /** Ends all that a test has started. */
  abstract void endAll() throws Exception;

  /** Waits for the result of {@code future}; for some minutes at most. */
  protected abstract <T> T await(CompletableFuture<T> future);

  /** Waits until {@code condition} holds; for some minutes at most. */
  protected abstract void until(BooleanSupplier condition);

  /** Lets time pass, in which nothing should happen any more. */
  protected abstract void pass(Duration time);

  /** The time by the clock that {@link #pass} moves. */
  abstract long nowNanos();

  /** The kinds of topics that the buses offer. */
  protected Set<TopicKind> kinds() {
    return EnumSet.allOf(TopicKind.class);
  }

  /** Features of the buses. Options that need any other feature must be refused by name. */
  protected Set<Promise> promises() {
    return EnumSet.allOf(Promise.class);
  }

  /** A topic of {@code kind} with options that the buses take. */
  protected TopicOptions topic(TopicKind kind) {
    return TopicOptions.of(kind);
  }

  @BeforeEach
  void startBuses() throws Exception {
    buses = startAll();
  }

  @AfterEach
  void endBuses() throws Exception {
    // A closing bus would wait for the deliveries that a test has left unsettled.
    subscriptions.forEach(subscription -> subscription.drain(Duration.ZERO));
    endAll();
  }

  /** The bus number {@code i}. */
  protected final MessageBus bus(int i) {
    return buses.get(i);
  }

  /**
   * Returns whether the buses keep {@code promise}; if not, they must refuse a topic that needs it.
   */
  private boolean keeps(Promise promise, TopicOptions needsIt, String option) {
    if (promises().contains(promise)) {
      return true;
    }
    assertThat(failureOf(bus(0).create("cannot", needsIt)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining(option);
    return false;
  }

  private Throwable failureOf(CompletableFuture<?> future) {
    until(future::isDone);
    assertThat(future).isCompletedExceptionally();
    return future.handle((value, failure) -> failure).join();
  }

  private void create(String topic, TopicOptions options) {
    await(bus(0).create(topic, options));
  }

  private Subscription subscribe(int bus, String pattern, SubscribeOptions options, Inbox inbox) {
    Subscription subscription = await(bus(bus).subscribe(pattern, options, inbox));
    subscriptions.add(subscription);
    return subscription;
  }

  private void publish(int bus, String topic, String key, String... texts) {
    List<CompletableFuture<Receipt>> receipts = new ArrayList<>();
    for (String text : texts) {
      receipts.add(bus(bus).publish(topic, Message.of(text).withKey(key)));
    }
    receipts.forEach(this::await);
  }

  /** A kind that delivers at least once. */
  private TopicKind acknowledged() {
    return kinds().contains(TopicKind.DURABLE) ? TopicKind.DURABLE : TopicKind.DEDUP;
  }

  private TopicOptions acknowledgedTopic() {
    return topic(acknowledged()).withPartitions(2);
  }

  @Test
  void every_subscriber_by_itself_gets_every_message_in_the_order_of_its_key() {
    for (TopicKind kind : kinds()) {
      String topic = "orders." + kind;
      create(topic, topic(kind));
      Inbox first = new Inbox();
      Inbox second = new Inbox();
      subscribe(1, topic, SubscribeOptions.defaults(), first);
      subscribe(2, topic, SubscribeOptions.defaults(), second);
      List<String> sent = new ArrayList<>();
      for (int i = 0; i < 200; i++) {
        sent.add("" + i);
      }

      publish(0, topic, "key", sent.toArray(String[]::new));

      until(() -> first.deliveries.size() >= 200 && second.deliveries.size() >= 200);
      assertThat(first.texts()).as("%s", kind).isEqualTo(sent);
      assertThat(second.texts()).as("%s", kind).isEqualTo(sent);
    }
  }

  @Test
  void members_of_a_group_share_the_messages_and_each_is_handled_once() {
    for (TopicKind kind : kinds()) {
      String topic = "shared." + kind;
      create(topic, topic(kind));
      Inbox first = new Inbox();
      Inbox second = new Inbox();
      subscribe(1, topic, SubscribeOptions.group("g"), first);
      subscribe(2, topic, SubscribeOptions.group("g"), second);
      for (int i = 0; i < 100; i++) {
        publish(0, topic, "key" + i, "" + i);
      }

      until(() -> first.deliveries.size() + second.deliveries.size() >= 100);
      pass(Duration.ofSeconds(1));

      List<String> all = new ArrayList<>(first.texts());
      all.addAll(second.texts());
      assertThat(all).as("%s", kind).hasSize(100).doesNotHaveDuplicates();
      assertThat(first.texts()).isNotEmpty();
      assertThat(second.texts()).isNotEmpty();
    }
  }

  @Test
  void a_message_that_was_refused_comes_again_after_its_delay_before_later_ones_of_its_key() {
    create("t", acknowledgedTopic());
    Inbox inbox =
        new Inbox(
            delivery -> {
              if (delivery.message().text().equals("1") && delivery.attempt() < 3) {
                delivery.nack(Duration.ofMillis(200));
              }
            });
    subscribe(1, "t", SubscribeOptions.defaults(), inbox);

    publish(0, "t", "key", "1", "2", "3");
    until(() -> inbox.texts().contains("3"));

    List<String> texts = inbox.texts();
    assertThat(texts.subList(texts.lastIndexOf("1"), texts.size())).containsExactly("1", "2", "3");
  }

  @Test
  void a_subscriber_that_throws_gets_the_message_again_and_then_it_is_a_dead_letter() {
    create(
        "t",
        acknowledgedTopic()
            .withRedelivery(
                Redelivery.defaults().withMaxDeliveries(3).withDeadLetterTopic("dead")));
    Inbox poisoned =
        new Inbox(
            delivery -> {
              if (delivery.message().text().equals("bad")) {
                throw new IllegalStateException("cannot read it");
              }
            });
    Inbox healthy = new Inbox();
    Inbox letters = new Inbox();
    Duration soon = Duration.ofMillis(50);
    subscribe(0, "t", SubscribeOptions.group("g").withRetryDelay(soon), poisoned);
    subscribe(1, "t", SubscribeOptions.defaults(), healthy);
    subscribe(2, "dead", SubscribeOptions.defaults(), letters);

    publish(0, "t", "key", "bad", "good");
    until(() -> !letters.deliveries.isEmpty() && poisoned.texts().contains("good"));

    assertThat(healthy.texts()).containsExactly("bad", "good");
    DeadLetterReason reason =
        DeadLetterReason.of(letters.deliveries.get(0).message()).orElseThrow();
    assertThat(reason.topic()).isEqualTo("t");
    assertThat(reason.group()).isEqualTo("g");
    assertThat(reason.deliveries()).isEqualTo(3);
    assertThat(reason.reason()).contains("cannot read it");
  }

  @Test
  void a_subscriber_whose_exception_fails_as_well_gets_the_message_again_and_later_ones() {
    create("t", acknowledgedTopic());
    Inbox mute =
        new Inbox(
            delivery -> {
              if (delivery.attempt() == 1 && delivery.message().text().equals("bad")) {
                throw new Mute();
              }
            });
    SubscribeOptions group = SubscribeOptions.group("g").withRetryDelay(Duration.ofMillis(50));
    subscribe(0, "t", group, mute);

    publish(0, "t", "key", "bad", "good");
    until(() -> mute.texts().contains("good"));

    assertThat(mute.texts()).endsWith("bad", "good").startsWith("bad", "bad");
  }

  /** Says nothing, not even what it is. */
  private static final class Mute extends RuntimeException {
    private static final long serialVersionUID = 1;

    @Override
    public String toString() {
      throw new IllegalStateException("nothing to say");
    }
  }

  @Test
  void p32_a_subscriber_that_settles_nothing_gets_its_credits_and_holds_up_nobody() {
    for (TopicKind kind : kinds()) {
      String topic = "slow." + kind;
      create(topic, topic(kind));
      Inbox stuck = new Inbox();
      Inbox quick = new Inbox();
      SubscribeOptions byHand = SubscribeOptions.defaults().acknowledgedByHand().withCredits(5);
      subscribe(1, topic, byHand, stuck);
      subscribe(2, topic, SubscribeOptions.defaults(), quick);

      for (int i = 0; i < 50; i++) {
        publish(0, topic, "key", "" + i);
      }
      until(() -> quick.texts().contains("49"));

      assertThat(stuck.texts()).as("%s", kind).isSubsetOf("0", "1", "2", "3", "4");
      until(() -> stuck.deliveries.size() == 5);
      stuck.deliveries.forEach(Delivery::ack);
      until(() -> stuck.texts().contains("9"));
    }
  }

  @Test
  void a_subscriber_that_is_overtaken_by_a_full_topic_hears_what_it_has_missed() {
    Retention little = Retention.defaults().withMaxMessages(100);
    if (!keeps(Promise.COUNTS_MESSAGES, acknowledgedTopic().withRetention(little), "maxMessages")) {
      return;
    }
    for (TopicKind kind : kinds()) {
      String topic = "overtaken." + kind;
      create(topic, topic(kind).withOverflow(Overflow.DROP_OLDEST).withRetention(little));
      Inbox stuck = new Inbox();
      SubscribeOptions byHand = SubscribeOptions.defaults().acknowledgedByHand().withCredits(5);
      subscribe(1, topic, byHand, stuck);

      for (int i = 0; i < 500; i++) {
        publish(0, topic, "key", "" + i);
      }
      until(() -> stuck.deliveries.size() == 5);
      stuck.deliveries.forEach(Delivery::ack);

      until(() -> stuck.deliveries.size() > 5);
      assertThat(stuck.gaps).as("%s", kind).isNotEmpty();
      assertThat(stuck.gaps.get(0).fromSequence()).isEqualTo(5);
      assertThat(stuck.deliveries.get(5).sequence()).isEqualTo(stuck.gaps.get(0).toSequence());
    }
  }

  @Test
  void a_late_subscriber_learns_the_newest_value_of_each_key() {
    for (TopicKind kind : kinds()) {
      String topic = "models." + kind;
      create(topic, topic(kind).asCompacted());
      publish(0, topic, "a", "a1", "a2", "a3");
      publish(0, topic, "b", "b1", "b2");
      Inbox late = new Inbox();

      subscribe(1, topic, SubscribeOptions.defaults().withStart(StartPosition.RETAINED), late);

      until(() -> late.deliveries.size() >= 2);
      assertThat(late.texts()).as("%s", kind).containsExactlyInAnyOrder("a3", "b2");
    }
  }

  @Test
  void replay_begins_at_a_sequence_or_at_an_age() {
    create("t", acknowledgedTopic().withPartitions(1));
    publish(0, "t", "key", "0", "1", "2");
    // To subscribe takes less than that, however busy the machine is.
    pass(Duration.ofSeconds(5));
    long between = nowNanos();
    pass(Duration.ofSeconds(5));
    publish(0, "t", "key", "3", "4");
    Inbox bySequence = new Inbox();
    Inbox byAge = new Inbox();

    StartPosition two = new StartPosition.FromSequence(2);
    StartPosition recent = new StartPosition.Since(Duration.ofNanos(nowNanos() - between));
    subscribe(1, "t", SubscribeOptions.defaults().withStart(two), bySequence);
    subscribe(2, "t", SubscribeOptions.defaults().withStart(recent), byAge);

    until(() -> bySequence.deliveries.size() >= 3 && byAge.deliveries.size() >= 2);
    assertThat(bySequence.texts()).containsExactly("2", "3", "4");
    assertThat(byAge.texts()).containsExactly("3", "4");
  }

  @Test
  void wildcards_match_topics_that_are_there_and_topics_that_come() {
    TopicOptions options = acknowledgedTopic();
    create("model.a.updated", options);
    Inbox one = new Inbox();
    Inbox all = new Inbox();
    subscribe(1, "model.*.updated", SubscribeOptions.defaults(), one);
    subscribe(2, "model.**", SubscribeOptions.defaults(), all);
    create("model.b.updated", options);
    create("model.b.removed", options);

    publish(0, "model.a.updated", "k", "1");
    publish(0, "model.b.updated", "k", "2");
    publish(0, "model.b.removed", "k", "3");

    until(() -> one.deliveries.size() >= 2 && all.deliveries.size() >= 3);
    assertThat(one.texts()).containsExactlyInAnyOrder("1", "2");
    assertThat(all.texts()).containsExactlyInAnyOrder("1", "2", "3");
  }

  @Test
  void a_request_that_nobody_listens_to_fails_at_once_or_by_its_deadline() {
    create("t", acknowledgedTopic());
    boolean known = promises().contains(Promise.KNOWS_LISTENERS);

    assertThat(failureOf(bus(0).request("t", Message.of("?"), Duration.ofSeconds(5))))
        .isInstanceOf(known ? NoListenerException.class : IndeterminateException.class);
  }

  @Test
  void a_request_is_answered_or_fails_by_its_deadline() {
    create("t", acknowledgedTopic());
    Duration deadline = Duration.ofSeconds(5);
    Inbox server =
        new Inbox(
            delivery -> {
              if (delivery.message().text().equals("?")) {
                delivery.reply(Message.of("!"));
              }
            });
    subscribe(1, "t", SubscribeOptions.defaults(), server);

    assertThat(await(bus(0).request("t", Message.of("?"), deadline)).text()).isEqualTo("!");
    assertThat(failureOf(bus(0).request("t", Message.of("hm"), deadline)))
        .isInstanceOf(IndeterminateException.class)
        .hasMessageContaining("no answer from t");
  }

  @Test
  void p33_a_message_published_again_with_its_sequence_is_stored_once() {
    if (!keeps(Promise.KNOWS_PRODUCERS, topic(TopicKind.DEDUP), "DEDUP")) {
      return;
    }
    create("t", topic(TopicKind.DEDUP));
    Inbox inbox = new Inbox();
    subscribe(1, "t", SubscribeOptions.defaults(), inbox);
    Message message = Message.of("1").withKey("key").withProducer("me", 1);

    Receipt first = await(bus(0).publish("t", message));
    Receipt again = await(bus(2).publish("t", message));
    publish(0, "t", "key", "2");

    until(() -> inbox.texts().contains("2"));
    assertThat(inbox.texts()).containsExactly("1", "2");
    assertThat(first.duplicate()).isFalse();
    assertThat(again).isEqualTo(new Receipt(first.partition(), first.sequence(), true));
  }

  @Test
  void a_member_that_leaves_hands_its_partitions_and_unsettled_messages_to_the_others() {
    create("t", acknowledgedTopic());
    Inbox leaving = new Inbox();
    Inbox staying = new Inbox();
    SubscribeOptions byHand = SubscribeOptions.group("g").acknowledgedByHand();
    Subscription subscription = subscribe(1, "t", byHand, leaving);
    publish(0, "t", "key", "1", "2");
    until(() -> leaving.deliveries.size() >= 2);
    leaving.deliveries.get(0).ack();

    await(subscription.drain(Duration.ZERO));
    subscribe(2, "t", SubscribeOptions.group("g"), staying);
    publish(0, "t", "key", "3");

    until(() -> staying.texts().contains("3"));
    assertThat(staying.texts()).containsExactly("2", "3");
    assertThat(leaving.closed).containsExactly("unsubscribed");
    assertThat(failureOf(leaving.deliveries.get(1).ack())).isInstanceOf(FencedException.class);
  }

  @Test
  void p31_a_group_goes_on_where_it_was_when_all_its_members_have_gone() {
    create("t", acknowledgedTopic());
    Inbox before = new Inbox();
    Subscription subscription = subscribe(1, "t", SubscribeOptions.group("g"), before);
    publish(0, "t", "key", "1");
    until(() -> before.deliveries.size() >= 1);
    await(subscription.unsubscribe());
    publish(0, "t", "key", "2");
    Inbox after = new Inbox();

    subscribe(2, "t", SubscribeOptions.group("g"), after);

    until(() -> after.deliveries.size() >= 1);
    assertThat(after.texts()).containsExactly("2");
  }

  @Test
  void a_topic_that_must_not_lose_refuses_when_full_until_the_group_has_settled_or_is_dropped() {
    TopicOptions careful = acknowledgedTopic().withPartitions(1).withOverflow(Overflow.REFUSE);
    if (!keeps(Promise.REFUSES_WHEN_FULL, careful, "REFUSE")) {
      return;
    }
    create("t", careful.withRetention(Retention.defaults().withMaxMessages(2)));
    Subscription slow =
        subscribe(1, "t", SubscribeOptions.group("slow").acknowledgedByHand(), new Inbox());
    publish(0, "t", "key", "1", "2");
    Message third = Message.of("3").withKey("key");

    assertThat(failureOf(bus(0).publish("t", third)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("t is full");
    assertThat(failureOf(bus(0).dropGroup("t", "slow"))).hasMessageContaining("1 members");
    await(slow.drain(Duration.ZERO));
    await(bus(0).createGroup("t", "later", StartPosition.LATEST));
    assertThat(failureOf(bus(0).publish("t", third))).hasMessageContaining("t is full");
    await(bus(0).dropGroup("t", "slow"));

    await(bus(0).publish("t", third));
  }

  private GroupStatus group(String topic, String group) {
    List<TopicStatus> all = await(bus(0).topics(topic));
    assertThat(all).hasSize(1);
    return all.get(0).groups().get(group);
  }

  @Test
  void a_group_that_was_created_before_its_first_member_gets_what_came_meanwhile() {
    assumeTrue(promises().contains(Promise.TELLS_TOPICS));
    create("t", acknowledgedTopic());
    publish(0, "t", "key", "before");
    await(bus(0).createGroup("t", "late", StartPosition.LATEST));
    await(bus(1).createGroup("t", "all", StartPosition.EARLIEST));
    await(bus(2).createGroup("t", "late", StartPosition.EARLIEST));
    publish(0, "t", "key", "after");
    assertThat(group("t", "late").lag()).isEqualTo(1);
    assertThat(group("t", "all").lag()).isEqualTo(2);
    assertThat(group("t", "all").members()).isZero();
    Inbox late = new Inbox();
    Inbox all = new Inbox();

    subscribe(1, "t", SubscribeOptions.group("late"), late);
    subscribe(2, "t", SubscribeOptions.group("all"), all);

    until(() -> !late.deliveries.isEmpty() && all.deliveries.size() >= 2);
    assertThat(late.texts()).containsExactly("after");
    assertThat(all.texts()).containsExactly("before", "after");
    until(() -> group("t", "late").lag() == 0 && group("t", "all").lag() == 0);
    assertThat(group("t", "all").members()).isEqualTo(1);
    assertThat(failureOf(bus(0).createGroup("none", "g", StartPosition.EARLIEST)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("none");
  }

  @Test
  void options_can_be_changed_but_for_what_the_topic_is_made_of() {
    assumeTrue(promises().contains(Promise.CHANGES_TOPICS));
    TopicOptions small = acknowledgedTopic().withMaxMessageBytes(100);
    create("t", small);
    Inbox inbox = new Inbox();
    subscribe(1, "t", SubscribeOptions.group("g"), inbox);
    Message large = Message.of(new byte[200]).withKey("key");
    assertThat(failureOf(bus(0).publish("t", large))).hasMessageContaining("203 bytes");

    await(bus(0).change("t", small.withMaxMessageBytes(300)));

    await(bus(0).publish("t", large));
    until(() -> inbox.deliveries.size() == 1);
    assertThat(await(bus(2).topics("t")).get(0).options())
        .isEqualTo(small.withMaxMessageBytes(300));
    assertThat(failureOf(bus(0).change("t", small.withPartitions(7))))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("topic t");
    assertThat(failureOf(bus(0).change("none", small))).hasMessageContaining("none");
  }

  @Test
  void a_deleted_topic_is_gone_and_its_subscribers_go_on_with_the_next_of_its_name() {
    assumeTrue(promises().contains(Promise.CHANGES_TOPICS));
    create("t.x", acknowledgedTopic());
    create("t.y", acknowledgedTopic());
    Inbox inbox = new Inbox();
    subscribe(1, "t.*", SubscribeOptions.defaults(), inbox);
    publish(0, "t.x", "key", "1");
    until(() -> inbox.texts().contains("1"));

    await(bus(0).delete("t.x"));

    assertThat(await(bus(1).topics("t.*")).stream().map(TopicStatus::topic)).containsExactly("t.y");
    assertThat(failureOf(bus(0).publish("t.x", Message.of("2")))).hasMessageContaining("t.x");
    assertThat(failureOf(bus(0).delete("t.x"))).hasMessageContaining("t.x");
    create("t.x", acknowledgedTopic().withPartitions(1));
    publish(0, "t.x", "key", "3");
    until(() -> inbox.texts().contains("3"));
    assertThat(inbox.texts()).containsExactly("1", "3");
  }

  @Test
  void bad_input_is_refused_and_names_the_culprit() {
    create("t", acknowledgedTopic().withMaxMessageBytes(100));

    assertThatThrownBy(() -> bus(0).publish("a..b", Message.of("1")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("a..b");
    assertThatThrownBy(() -> bus(0).publish("a.*", Message.of("1")))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("wildcards");
    assertThatThrownBy(() -> bus(0).subscribe("a.x*", SubscribeOptions.defaults(), new Inbox()))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("x*");
    assertThat(failureOf(bus(0).publish("none", Message.of("1"))))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("none");
    assertThat(failureOf(bus(0).subscribe("none", SubscribeOptions.defaults(), new Inbox())))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("none");
    assertThat(failureOf(bus(0).publish("t", Message.of(new byte[101]))))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("101 bytes");
    assertThat(failureOf(bus(0).dropGroup("t", "none"))).hasMessageContaining("none");
    // An existing topic is accepted, and keeps its options.
    await(bus(1).create("t", acknowledgedTopic().withMaxMessageBytes(200)));
    assertThat(failureOf(bus(1).publish("t", Message.of(new byte[101]))))
        .hasMessageContaining("101 bytes");
    assertThat(failureOf(bus(1).create("t", acknowledgedTopic().withPartitions(7))))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("topic t");

    publish(0, "t", "key", "others go on");
  }

  @Test
  void closing_a_bus_ends_its_subscriptions_and_completes_every_future() {
    create("t", acknowledgedTopic());
    Inbox inbox = new Inbox();
    subscribe(1, "t", SubscribeOptions.defaults(), inbox);
    List<CompletableFuture<?>> futures = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      futures.add(bus(1).publish("t", Message.of("" + i)));
    }
    futures.add(bus(1).request("t", Message.of("?"), Duration.ofSeconds(30)));

    bus(1).close();
    bus(1).close();
    futures.add(bus(1).publish("t", Message.of("late")));
    futures.add(bus(1).subscribe("t", SubscribeOptions.defaults(), new Inbox()));

    until(() -> futures.stream().allMatch(CompletableFuture::isDone) && !inbox.closed.isEmpty());
    assertThat(inbox.closed).containsExactly("bus was closed");
  }
}
