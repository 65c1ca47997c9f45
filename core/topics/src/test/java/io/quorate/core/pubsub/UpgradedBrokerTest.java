package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect.Deliver;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The rules that an upgrade adds to a broker's core. */
class UpgradedBrokerTest {
  private static final TopicOptions ONE = TopicOptions.of(TopicKind.DURABLE).withPartitions(1);
  private static final TopicOptions SMALL =
      ONE.withRetention(Retention.defaults().withMaxMessages(2).withMaxAge(Duration.ofSeconds(1)));
  private static final String LETTERS = "quorate-failed.t";

  private final CoreBench bench = new CoreBench();

  UpgradedBrokerTest() {
    bench.one(new BrokerCommand.Upgrade(BrokerCommand.Upgrade.LEVEL));
    bench.open("a");
    bench.open("b");
  }

  private long stored(String topic) {
    return bench.core.topics(TopicPattern.of(topic)).get(0).partitions().get(0).messages();
  }

  private String refusalOf(BrokerCommand command) {
    return ((Outcome.Refused) bench.one(command)).refusal().text();
  }

  private String refusalOfMessage() {
    return refusalOf(CoreBench.publishing("t", List.of(Message.of("more").withKey("more"))));
  }

  private Message firstLetter(String topic) {
    return bench.core.read(topic, OptionalInt.of(0), 0, 1).get(0).message();
  }

  private void rejectAll() {
    bench.deliveries().forEach(each -> bench.settle(each, Verdict.REJECT, 0));
  }

  private Outcome note(String session, SubscriberNote note) {
    return bench.one(
        new BrokerCommand.Settle(session, List.of(SubscriberNoteCodec.encode(1, note))));
  }

  @Test
  void a_snapshot_has_the_new_version_only_after_the_upgrade() {
    int version = 8; // After the length and the checksum of the first block.
    assertThat(CoreBench.bytes(new BrokerCore())[version]).isEqualTo((byte) 1);
    assertThat(CoreBench.bytes(bench.core)[version]).isEqualTo((byte) 5);
    assertThat(CoreBench.restored(CoreBench.bytes(bench.core)).isUpgraded()).isTrue();
  }

  /** Few keys and little room, so that backlogs come and go, also across snapshots. */
  @Test
  void keys_with_backlogs_get_each_message_once_and_in_order() {
    Random random = new Random(1);
    Redelivery tight = ONE.redelivery().withMaxUnsettled(16).withMaxDeliveries(1_000);
    bench.create("t", ONE.withRedelivery(tight));
    bench.subscribe("a", 1, "t", "g", 8);
    List<String> published = new ArrayList<>();
    List<String> handled = new ArrayList<>();
    Deque<BrokerEffect.Deliver> open = new ArrayDeque<>();
    long ahead = 0;
    for (int step = 0; step < 6_000; step++) {
      if (step < 2_000) {
        String key = "k" + random.nextInt(1 + random.nextInt(4));
        published.add(key + " " + step);
        bench.publish("t", key, key + " " + step);
      }
      bench.pass(1);
      open.addAll(bench.deliveries());
      BrokerEffect.Deliver first = open.poll();
      Verdict verdict = random.nextInt(40) == 0 ? Verdict.NACK : Verdict.ACK;
      if (first != null && bench.settle(first, verdict, 40) == Outcome.DONE) {
        handled.add(first.message().text());
        ahead = Math.max(ahead, first.sequence() - handled.size());
      }
      if (step % 50 == 0) {
        bench.core = CoreBench.restored(CoreBench.bytes(bench.core));
        GroupStatus group = bench.core.topics(TopicPattern.of("t")).get(0).groups().get("g");
        assertThat(group.lag()).isEqualTo(published.size() - handled.size());
      }
    }

    Comparator<String> byKey = Comparator.comparing(text -> text.substring(0, 2));
    assertThat(handled.stream().sorted(byKey)).isEqualTo(published.stream().sorted(byKey).toList());
    assertThat(ahead).as("messages that were overtaken").isGreaterThan(tight.maxUnsettled());
  }

  @Test
  void a_backlog_does_not_repeat_a_message_that_was_settled_out_of_order() {
    bench.create("t", ONE.withRedelivery(ONE.redelivery().withMaxUnsettled(4)));
    bench.subscribe("a", 1, "t", "g", 8);
    Stream.of("0", "1", "2", "3").forEach(text -> bench.publish("t", "k", text));
    List<BrokerEffect.Deliver> first = bench.deliveries();
    bench.ack(first.get(2));
    bench.nack(first.get(0), 1);
    bench.publish("t", "k", "4");

    bench.publish("t", "", "no key");
    bench.pass(1);

    List<BrokerEffect.Deliver> second = bench.deliveries();
    assertThat(CoreBench.texts(second)).containsExactly("no key", "0");
    second.forEach(bench::ack);
    assertThat(CoreBench.texts(bench.deliveries())).containsExactly("1", "3", "4");
  }

  @Test
  void a_topic_keeps_its_messages_for_the_first_subscriber() {
    bench.create("t", SMALL);
    bench.publish("t", "", "1");
    bench.publish("t", "", "2");
    bench.pass(2_000);

    assertThat(refusalOfMessage()).contains("no subscriber", "DROP_OLDEST");
    assertThat(bench.core.unreadTopics()).containsExactly("t");
    assertThat(bench.core.overdueTopics()).containsExactly("t");
    assertThat(bench.core.nextDeadlineMillis().orElseThrow()).isGreaterThan(bench.nowMillis);

    bench.subscribe("a", 1, "t", "g", 10);
    bench.ack(bench.deliveries().get(0));
    assertThat(stored("t")).isEqualTo(1);
  }

  @Test
  void a_broadcast_outlives_its_listener() {
    bench.create("t", SMALL);
    bench.subscribe("a", 1, "t", "", 10);
    bench.publish("t", "", "1");
    bench.publish("t", "", "2");
    assertThat(refusalOfMessage()).contains("a subscriber without a group", "session a");
    bench.deliveries().forEach(bench::ack);
    bench.one(new BrokerCommand.CloseSession("a"));

    bench.publish("t", "", "3");
    bench.publish("t", "", "4");

    assertThat(refusalOfMessage()).contains("DROP_OLDEST");
  }

  @Test
  void a_reader_counts_as_a_subscriber_and_creates_no_dead_letter() {
    bench.create("t", SMALL);
    bench.one(
        new BrokerCommand.Subscribe(
            "a", 1, TopicPattern.of("t"), Optional.empty(), StartPosition.EARLIEST, 10, true));

    for (int i = 0; i < 5; i++) {
      bench.publish("t", "", "unreadable");
      rejectAll();
    }

    assertThat(bench.gaps()).hasSize(5);
    assertThat(bench.core.hasTopic(LETTERS)).isFalse();
  }

  @Test
  void default_limits_bound_the_history_but_not_the_backlog() {
    bench.create("t", ONE);
    bench.create("lossy", ONE.withOverflow(Overflow.DROP_OLDEST));
    List<Message> jobs = Collections.nCopies(10_001, Message.of("job"));
    bench.step(CoreBench.publishing("t", jobs));
    bench.step(CoreBench.publishing("lossy", jobs));
    assertThat(stored("t")).isEqualTo(10_001);
    assertThat(stored("lossy")).isEqualTo(10_000);

    bench.subscribe("a", 1, "t", "g", 1, StartPosition.LATEST);
    bench.publish("t", "", "job");

    assertThat(stored("t")).isEqualTo(10_000);
  }

  @Test
  void a_backlog_shrinks_to_the_limits_as_it_is_settled() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    bench.step(CoreBench.publishing("t", Collections.nCopies(10_005, Message.of("job"))));
    List<Deliver> first = bench.deliveries();

    first.subList(0, 2).forEach(bench::ack);
    assertThat(stored("t")).isEqualTo(10_003);
    first.subList(2, 10).forEach(bench::ack);

    assertThat(stored("t")).isEqualTo(10_000);
  }

  @Test
  void a_tombstone_waits_for_every_group() {
    bench.create("t", SMALL.asCompacted());
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", "kept", "value");
    bench.publish("t", Message.tombstone("gone"));
    bench.pass(2_000);
    assertThat(refusalOfMessage()).contains("group g");

    bench.deliveries().forEach(bench::ack);

    assertThat(stored("t")).isEqualTo(1);
  }

  @Test
  void a_requeued_message_reaches_only_the_group_that_failed() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    Message largest = Message.of(new byte[ONE.maxMessageBytes() - 1]).withKey("k");
    bench.publish("t", largest);
    rejectAll();
    bench.subscribe("b", 1, "**", "other", 10);
    assertThat(bench.deliveries()).extracting(Deliver::topic).containsExactly("t");

    bench.one(new BrokerCommand.Requeue(firstLetter(LETTERS)));

    assertThat(bench.deliveries())
        .singleElement()
        .matches(again -> again.session().equals("a") && again.message().equals(largest));
  }

  @Test
  void a_letter_whose_group_is_gone_is_not_requeued() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "", 10);
    bench.publish("t", "", "bad");
    rejectAll();
    bench.one(new BrokerCommand.CloseSession("a"));

    assertThat(refusalOf(new BrokerCommand.Requeue(firstLetter(LETTERS)))).contains("discard");
  }

  @Test
  void a_requeued_value_never_replaces_a_newer_one() {
    bench.create("t", ONE.asCompacted());
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", "k", "old");
    rejectAll();
    BrokerCommand requeue = new BrokerCommand.Requeue(firstLetter(LETTERS));
    bench.one(requeue);
    bench.ack(bench.deliveries().get(0));
    bench.publish("t", "k", "new");

    bench.one(requeue);

    assertThat(CoreBench.texts(bench.deliveries())).containsExactly("new");
  }

  @Test
  void dead_letters_wait_for_an_operator_and_create_no_further_ones() {
    String topic = "t".repeat(200);
    String letters = DeadLetters.defaultTopicOf(topic);
    bench.create(topic, ONE);
    bench.subscribe("a", 1, topic, "g", 10);
    bench.subscribe("b", 1, "quorate-failed.**", "alerts", 10);
    bench.publish(topic, "", "bad");
    rejectAll();
    rejectAll();

    bench.pass(Duration.ofDays(30).toMillis());

    assertThat(DeadLetters.waiting(bench.core.topics(TopicPattern.of("**"))))
        .containsExactly(Map.entry(letters, 1L));
  }

  @Test
  void a_message_stays_while_its_dead_letter_topic_is_full() {
    bench.create(LETTERS, ONE.withRetention(Retention.defaults().withMaxMessages(1)));
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", "", "1");
    bench.publish("t", "", "2");
    rejectAll();

    bench.keepAliveFor(30_000, "a");

    assertThat(bench.deliveries())
        .singleElement()
        .matches(again -> again.message().text().equals("2") && again.attempt() == 6);
  }

  @Test
  void a_success_ends_the_delays_of_an_outage_and_no_others() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    List.of("outage", "by hand", "good").forEach(text -> bench.publish("t", "", text));
    List<Deliver> all = bench.deliveries();
    note("a", new SubscriberNote.BacksOff(all.get(0).tag()));
    bench.nack(all.get(0), 600_000);
    bench.nack(all.get(1), 600_000);

    bench.ack(all.get(2));

    assertThat(CoreBench.texts(bench.deliveries())).containsExactly("outage");
  }

  @Test
  void from_level_8_on_a_delay_depends_on_its_own_message_alone() {
    bench.one(new BrokerCommand.Upgrade(BrokerCommand.Upgrade.RETRY_LEVEL));
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    List.of("of 0.4.0", "of 0.5.0", "good").forEach(text -> bench.publish("t", "", text));
    List<Deliver> all = bench.deliveries();
    note("a", new SubscriberNote.BacksOff(all.get(0).tag()));
    bench.nack(all.get(0), 600_000);
    note("a", new SubscriberNote.Threw(all.get(1).tag(), 1_000));
    bench.nack(all.get(1), 600_000);

    bench.ack(all.get(2));

    assertThat(bench.deliveries()).isEmpty();
    bench.keepAliveFor(2_000, "a");
    assertThat(CoreBench.texts(bench.deliveries())).containsExactly("of 0.5.0");
  }

  /** A replica of 0.4.0 must come to the same state. */
  @Test
  void before_level_8_the_notes_about_retries_have_no_effect() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", "", "job");
    Deliver job = bench.deliveries().get(0);

    assertThat(note("a", new SubscriberNote.Asks(job.tag()))).isEqualTo(new Outcome.PutBack(2));
    assertThat(note("a", new SubscriberNote.Threw(job.tag(), 1))).isEqualTo(new Outcome.PutBack(2));
    bench.nack(job, 600_000);

    bench.keepAliveFor(2_000, "a");
    assertThat(bench.deliveries()).isEmpty();
  }

  @Test
  void each_dead_letter_is_reported_once_for_the_log() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", "", "job");

    rejectAll();

    assertThat(bench.core.takeNewLetters())
        .singleElement()
        .matches(letter -> letter.topic().equals(LETTERS) && letter.reason().group().equals("g"));
    assertThat(bench.core.takeNewLetters()).isEmpty();
  }

  @Test
  void an_extended_delivery_is_not_repeated_and_a_late_one_is_fenced() {
    bench.create("t", ONE);
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", "", "job");
    Deliver job = bench.deliveries().get(0);
    bench.keepAliveFor(20_000, "a");
    assertThat(note("a", new SubscriberNote.Extends(job.tag()))).isEqualTo(Outcome.DONE);
    bench.keepAliveFor(20_000, "a");
    assertThat(bench.deliveries()).isEmpty();

    bench.keepAliveFor(10_000, "a");

    assertThat(bench.deliveries()).hasSize(1);
    assertThat(note("a", new SubscriberNote.Extends(job.tag())))
        .isInstanceOf(Outcome.Refused.class);
    assertThat(bench.settle(job, Verdict.ACK, 0)).isInstanceOf(Outcome.Refused.class);
  }

  /** Returns a key of the partition that moves when a second member joins. */
  private String createMovingKey() {
    bench.create("t", ONE.withPartitions(2));
    bench.create("probe", ONE.withPartitions(2));
    return Stream.of("k", "l", "m", "n", "o")
        .filter(key -> bench.publish("probe", key, "").partition() == 1)
        .findFirst()
        .orElseThrow();
  }

  @Test
  void a_key_waits_for_the_former_owner_of_its_partition() {
    String key = createMovingKey();
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", key, "running");
    bench.publish("t", key, "queued");
    List<Deliver> former = bench.deliveries();
    bench.subscribe("b", 1, "t", "g", 10);
    bench.publish("t", key, "new");
    assertThat(bench.deliveries()).isEmpty();
    bench.settle(former.get(1), Verdict.RELEASE, 0);
    bench.core = CoreBench.restored(CoreBench.bytes(bench.core));
    assertThat(bench.deliveries()).isEmpty();

    bench.ack(former.get(0));

    assertThat(bench.deliveries())
        .extracting(each -> each.session() + " " + each.message().text())
        .containsExactly("b queued", "b new");
  }

  @Test
  void a_key_moves_when_its_former_owner_has_lost_its_lease() {
    String key = createMovingKey();
    bench.subscribe("a", 1, "t", "g", 10);
    bench.publish("t", key, "running");
    bench.subscribe("b", 1, "t", "g", 10);
    bench.deliveries();

    bench.keepAliveFor(CoreBench.LEASE, "b");

    assertThat(bench.deliveries())
        .singleElement()
        .matches(again -> again.session().equals("b") && again.attempt() == 2);
  }

  @Test
  void a_message_without_a_key_passes_those_that_wait_for_a_busy_owner() {
    String key = createMovingKey();
    bench.subscribe("a", 1, "t", "g", 1);
    bench.subscribe("b", 1, "t", "g", 1);
    note("a", new SubscriberNote.Shares());
    note("b", new SubscriberNote.Shares());
    bench.publish("t", key, "long");
    bench.publish("t", key, "next");
    bench.publish("t", "", "first partition");
    bench.publish("t", "", "second partition");

    bench.ack(bench.deliveries().get(1));

    assertThat(bench.deliveries())
        .extracting(each -> each.session() + " " + each.message().text())
        .containsExactly("a second partition");
  }

  @Test
  void an_idle_member_gets_the_messages_of_a_full_owner_once_that_shares() {
    bench.create("t", ONE.withPartitions(2));
    bench.subscribe("a", 1, "t", "g", 1);
    bench.subscribe("b", 1, "t", "g", 10);
    note("b", new SubscriberNote.Shares());
    bench.step(CoreBench.publishing("t", Collections.nCopies(6, Message.of("job"))));
    assertThat(bench.deliveries()).hasSize(4);

    note("a", new SubscriberNote.Shares());

    assertThat(bench.deliveries()).extracting(Deliver::session).containsExactly("b", "b");
  }

  @Test
  void a_member_without_partitions_works_off_a_backlog_even_after_a_restore() {
    bench.create("t", ONE.withPartitions(2));
    bench.open("c");
    for (String session : List.of("a", "b", "c")) {
      bench.subscribe(session, 1, "t", "g", 1);
      note(session, new SubscriberNote.Shares());
    }
    bench.step(CoreBench.publishing("t", Collections.nCopies(5, Message.of("job"))));
    bench.deliveries().stream().filter(each -> each.session().equals("c")).forEach(bench::ack);
    Deliver fourth = bench.deliveries().get(0);
    bench.core = CoreBench.restored(CoreBench.bytes(bench.core));

    bench.ack(fourth);

    assertThat(bench.deliveries()).extracting(Deliver::session).containsExactly("c");
  }

  @Test
  void idle_topics_of_a_pattern_add_no_cost_to_an_acknowledgement() {
    bench.create("tenant.busy", ONE.withPartitions(2));
    bench.subscribe("a", 1, "tenant.*", "g", 10);
    long alone = bytesAllocatedForJobs();

    for (int i = 0; i < 500; i++) {
      bench.create("tenant.idle" + i, ONE.withPartitions(2));
    }
    bench.heard.clear();

    assertThat(bytesAllocatedForJobs()).isLessThan(2 * alone);
  }

  private long bytesAllocatedForJobs() {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();
    for (int i = 0; i < 500; i++) {
      bench.publish("tenant.busy", "", "job");
      bench.ack(bench.deliveries().get(0));
    }
    return threads.getCurrentThreadAllocatedBytes() - before;
  }

  @Test
  void a_member_of_the_former_release_gets_its_own_partitions_and_no_others() {
    bench.create("t", ONE.withPartitions(2));
    bench.subscribe("a", 1, "t", "g", 1);
    bench.subscribe("b", 1, "t", "g", 10);
    note("b", new SubscriberNote.Shares());

    for (int i = 0; i < 6; i++) {
      bench.publish("t", "", "job");
    }

    assertThat(bench.deliveries())
        .hasSize(4)
        .allMatch(each -> each.session().equals(each.partition() == 0 ? "a" : "b"));
  }
}
