package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.MalformedException;
import io.quorate.core.pubsub.broker.SubscriberNote;
import io.quorate.core.pubsub.broker.SubscriberNoteCodec;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Settlement;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand.Verdict;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerEffect;
import io.quorate.core.pubsub.broker.protocol.BrokerSnapshot;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import io.quorate.core.storage.Storage;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Replicas of a broker that are fed the same, restored in between, and compared. */
@Tag("campaign")
class BrokerReplayTest {
  private static final int SEEDS = 150;
  private static final int STEPS = 400;

  @Test
  void a_replica_restored_at_any_moment_does_what_the_others_do() {
    compareWithRestored(false);
  }

  @Test
  void so_does_a_replica_that_is_upgraded_on_the_way() {
    compareWithRestored(true);
  }

  private static void compareWithRestored(boolean upgrades) {
    int deliveries = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
      Random random = new Random(seed);
      Script script = new Script(random);
      script.upgrades = upgrades;
      BrokerCore original = new BrokerCore();
      BrokerCore replica = new BrokerCore();
      long now = 0;
      for (int i = 0; i < STEPS; i++) {
        now += random.nextInt(4) == 0 ? random.nextInt(400) : 0;
        BrokerCommand command = throughBytes(script.next());
        if (random.nextInt(20) == 0) {
          replica = CoreBench.restored(CoreBench.bytes(replica));
        }

        BrokerCore.Step step = original.step(now, command);

        BrokerCore.Step same = replica.step(now, command);
        assertThat(same.outcomes()).as("seed %d step %d", seed, i).isEqualTo(step.outcomes());
        assertThat(withoutTellingAgain(same))
            .as("seed %d step %d", seed, i)
            .isEqualTo(withoutTellingAgain(step));
        script.heard(step.effects());
        CoreBench.singles(step.effects()).forEach(BrokerReplayTest::throughBytes);
        assertThat(Outcome.CODEC.decode(Outcome.CODEC.encode(step.outcomes())))
            .isEqualTo(step.outcomes());
      }
      assertThat(CoreBench.bytes(replica)).as("seed %d", seed).isEqualTo(CoreBench.bytes(original));
      assertThat(script.deliveries).as("seed %d delivers something", seed).isPositive();
      deliveries += script.deliveries;
    }
    assertThat(deliveries).isGreaterThan(10 * SEEDS);
  }

  @Test
  void a_replica_whose_messages_leave_the_heap_does_what_the_others_do() {
    compareWithOneOfSmallHeap(false);
  }

  @Test
  void messages_for_later_come_alike_on_all_replicas() {
    compareWithOneOfSmallHeap(true);
  }

  private static BrokerCore smallCore(Storage files) {
    return CoreBench.withFiles(CoreBench.folder(files), 5_000);
  }

  private static void compareWithOneOfSmallHeap(boolean later) {
    int written = 0;
    for (int seed = 0; seed < SEEDS; seed++) {
      Random random = new Random(seed);
      Script script = new Script(random);
      script.padding = "x".repeat(900);
      script.later = later;
      BrokerCore original = new BrokerCore();
      Storage files = Storage.inMemory();
      BrokerCore small = smallCore(files);
      long now = 0;
      for (int i = 0; i < STEPS; i++) {
        now += random.nextInt(4) == 0 ? random.nextInt(400) : 0;
        BrokerCommand command = script.next();
        if (random.nextInt(50) == 0) {
          byte[] state = CoreBench.bytes(small);
          small.close();
          small = smallCore(files);
          CoreBench.restore(small, state);
        }

        BrokerCore.Step step = original.step(now, command);

        BrokerCore.Step same = small.step(now, command);
        assertThat(same.outcomes()).as("seed %d step %d", seed, i).isEqualTo(step.outcomes());
        assertThat(withoutTellingAgain(same))
            .as("seed %d step %d", seed, i)
            .isEqualTo(withoutTellingAgain(step));
        script.heard(step.effects());
      }
      // Blocks end elsewhere in the snapshot of the other.
      assertThat(CoreBench.bytes(CoreBench.restored(CoreBench.bytes(small))))
          .as("seed %d", seed)
          .isEqualTo(CoreBench.bytes(original));
      written += files.list("history").isEmpty() ? 0 : 1;
      small.close();
    }
    assertThat(written).isGreaterThan(SEEDS / 2);
  }

  /** A slow member, a backlog, and handlers that throw for most messages. */
  @Test
  void a_restored_replica_orders_late_retries_as_the_others_do() {
    Random random = new Random(1);
    CoreBench bench = new CoreBench();
    bench.one(new BrokerCommand.Upgrade(BrokerCommand.Upgrade.RETRY_LEVEL));
    bench.create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(2));
    bench.open("s");
    bench.subscribe("s", 1, "t", "g", 2);
    for (int i = 0; i < 200; i++) {
      bench.publish("t", i % 3 == 0 ? "" : "key " + i, "job");
    }
    List<BrokerEffect.Deliver> open = new ArrayList<>(bench.deliveries());
    int mostAttempts = 0;

    for (int i = 0; i < 400; i++) {
      BrokerEffect.Deliver next = open.removeFirst();
      mostAttempts = Math.max(mostAttempts, next.attempt());
      BrokerCommand.Verdict verdict =
          random.nextInt(5) == 0 ? BrokerCommand.Verdict.ACK : BrokerCommand.Verdict.NACK;
      BrokerCommand settle =
          new BrokerCommand.Settle(
              "s",
              List.of(
                  SubscriberNoteCodec.encode(1, new SubscriberNote.Threw(next.tag(), 10)),
                  new BrokerCommand.Settlement(1, next.tag(), 1, verdict, 0, "")));
      BrokerCore replica = CoreBench.restored(CoreBench.bytes(bench.core));
      bench.nowMillis += 100;
      replica.step(bench.nowMillis, settle);
      bench.step(settle);

      assertThat(CoreBench.bytes(replica)).as("step %d", i).isEqualTo(CoreBench.bytes(bench.core));
      open.addAll(bench.deliveries());
    }
    assertThat(mostAttempts).isGreaterThan(4);
  }

  @Test
  void a_capture_does_not_change_while_the_core_goes_on() throws Exception {
    for (int seed = 0; seed < 30; seed++) {
      Random random = new Random(seed);
      Script script = new Script(random);
      BrokerCore core = new BrokerCore();
      for (int i = 0; i < STEPS; i++) {
        script.heard(core.step(i, script.next()).effects());
      }
      byte[] before = CoreBench.bytes(core);
      BrokerSnapshot capture = core.freeze();

      for (int i = 0; i < STEPS; i++) {
        script.heard(core.step(STEPS + i, script.next()).effects());
      }

      var out = new java.io.ByteArrayOutputStream();
      capture.writeTo(out);
      assertThat(out.toByteArray()).as("seed %d", seed).isEqualTo(before);
    }
  }

  @Test
  void a_snapshot_that_is_cut_off_or_has_a_flipped_bit_is_refused() {
    CoreBench bench = new CoreBench();
    bench.create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(1));
    bench.publish("t", "k", "value");
    byte[] bytes = CoreBench.bytes(bench.core);

    for (int i = 0; i < bytes.length; i++) {
      byte[] cut = java.util.Arrays.copyOf(bytes, i);
      assertThatThrownBy(() -> CoreBench.restored(cut)).isInstanceOf(MalformedException.class);
      byte[] flipped = bytes.clone();
      flipped[i] ^= 0x10;
      assertThatThrownBy(() -> CoreBench.restored(flipped)).isInstanceOf(MalformedException.class);
    }
  }

  /** Only who was there when a message was given up tells the next owner of it as well. */
  private static List<BrokerEffect> withoutTellingAgain(BrokerCore.Step step) {
    return CoreBench.singles(step.effects()).stream()
        .filter(effect ->
            !(effect instanceof BrokerEffect.Missed missed
                && missed.gap().reason() == Gap.Reason.GIVEN_UP))
        .toList();
  }

  private static BrokerCommand throughBytes(BrokerCommand command) {
    BrokerCommand read = BrokerCommand.CODEC.decode(BrokerCommand.CODEC.encode(command));
    assertThat(read).isEqualTo(command);
    return read;
  }

  private static void throughBytes(BrokerEffect effect) {
    assertThat(BrokerEffect.CODEC.decode(BrokerEffect.CODEC.encode(effect))).isEqualTo(effect);
  }

  /** Random commands, some of which settle what was delivered. */
  private static final class Script {
    private static final List<String> TOPICS = List.of("a.x", "a.y", "b.x", "dead");

    private final Random random;
    private final List<BrokerEffect.Deliver> open = new ArrayList<>();
    private int subscriptions;
    String padding = "";

    /** True if some messages are for later. */
    boolean later;

    /** True if the broker is upgraded, and some messages have no key. */
    boolean upgrades;

    private int messages;
    int deliveries;

    Script(Random random) {
      this.random = random;
    }

    void heard(List<BrokerEffect> effects) {
      for (BrokerEffect effect : CoreBench.singles(effects)) {
        if (effect instanceof BrokerEffect.Deliver deliver) {
          open.add(deliver);
          deliveries++;
        }
      }
    }

    BrokerCommand next() {
      if (upgrades && random.nextInt(6) == 0) {
        return upgraded();
      }
      if (later && random.nextInt(4) == 0) {
        return later();
      }
      return switch (random.nextInt(16)) {
        case 0 -> new BrokerCommand.OpenSession(session(), 1_500);
        case 1 -> new BrokerCommand.Create(topic(), options());
        case 2 -> subscribe();
        case 3 ->
            random.nextInt(3) == 0
                ? new BrokerCommand.Unsubscribe(session(), random.nextInt(subscriptions + 1))
                : new BrokerCommand.KeepAlive(session());
        case 4 -> new BrokerCommand.Resume(session());
        case 5 ->
            random.nextInt(4) == 0
                ? new BrokerCommand.CloseSession(session())
                : new BrokerCommand.Tick();
        case 6 -> new BrokerCommand.Ask(topic(), message(), new ReplyTo(session(), messages));
        case 7 -> new BrokerCommand.Answer(new ReplyTo(session(), 1), message());
        case 8 ->
            switch (random.nextInt(12)) {
              case 0, 1 -> new BrokerCommand.DropGroup(topic(), "g");
              case 2 -> new BrokerCommand.Delete(topic());
              case 3, 4 -> new BrokerCommand.Change(topic(), options());
              default -> new BrokerCommand.Tick();
            };
        case 9, 10, 11 -> CoreBench.publishing(topic(), List.of(message(), message()));
        default -> settle();
      };
    }

    private BrokerCommand upgraded() {
      if (open.isEmpty() || random.nextInt(10) == 0) {
        return new BrokerCommand.Upgrade(
            random.nextInt(4) == 0
                ? BrokerCommand.Upgrade.RETRY_LEVEL
                : BrokerCommand.Upgrade.LEVEL);
      }
      BrokerEffect.Deliver some = open.get(random.nextInt(open.size()));
      if (random.nextInt(8) == 0) {
        return new BrokerCommand.Requeue(
            new DeadLetterReason(some.topic(), some.partition(), some.sequence(), "g", 1, "")
                .onto(some.message()));
      }
      if (random.nextInt(16) == 0) {
        return new BrokerCommand.Dismiss(
            some.topic(), DeadLetters.OPERATOR_GROUP, some.partition(), List.of(some.sequence()));
      }
      SubscriberNote note =
          List.of(
                  new SubscriberNote.Shares(),
                  new SubscriberNote.Extends(some.tag()),
                  new SubscriberNote.BacksOff(some.tag()),
                  new SubscriberNote.Threw(some.tag(), 10),
                  new SubscriberNote.Asks(some.tag()))
              .get(random.nextInt(5));
      return new BrokerCommand.Settle(
          some.session(), List.of(SubscriberNoteCodec.encode(some.subscription(), note)));
    }

    private BrokerCommand later() {
      if (random.nextInt(10) == 0) {
        return new BrokerCommand.Clock(1_000_000 + random.nextInt(10_000));
      }
      List<Message> some = new ArrayList<>();
      for (int i = random.nextInt(4); i >= 0; i--) {
        some.add(message().withDeliverAt(Instant.ofEpochMilli(1_000_000 + random.nextInt(30_000))));
      }
      return new BrokerCommand.Schedule(topic(), Optional.empty(), some);
    }

    private BrokerCommand settle() {
      if (open.isEmpty()) {
        return new BrokerCommand.Tick();
      }
      BrokerEffect.Deliver delivery = open.remove(random.nextInt(open.size()));
      Verdict verdict = Verdict.values()[Math.max(0, random.nextInt(6) - 3)];
      return new BrokerCommand.Settle(
          delivery.session(),
          List.of(
              new Settlement(
                  delivery.subscription(),
                  delivery.tag(),
                  verdict == Verdict.ACK ? 1 + random.nextInt(4) : 1,
                  verdict,
                  random.nextInt(3) * 100,
                  "reason")));
    }

    private BrokerCommand subscribe() {
      String pattern = List.of("a.x", "a.*", "**", "dead").get(random.nextInt(4));
      StartPosition start =
          List.of(
                  StartPosition.LATEST,
                  StartPosition.EARLIEST,
                  StartPosition.RETAINED,
                  new StartPosition.FromSequence(3),
                  new StartPosition.Since(Duration.ofMillis(300)))
              .get(random.nextInt(5));
      return new BrokerCommand.Subscribe(
          session(),
          subscriptions++,
          TopicPattern.of(pattern),
          random.nextBoolean() ? Optional.of("g") : Optional.empty(),
          start,
          1 + random.nextInt(6));
    }

    private String session() {
      return "s" + random.nextInt(3);
    }

    private String topic() {
      return TOPICS.get(random.nextInt(TOPICS.size()));
    }

    private Message message() {
      if (upgrades && random.nextBoolean()) {
        return Message.of("m" + messages++);
      }
      Message message =
          Message.of("m" + messages + padding)
              .withKey("k" + random.nextInt(4))
              .withHeader("h", "v");
      return random.nextBoolean() ? message.withProducer("p", messages++ / 2) : message;
    }

    private TopicOptions options() {
      TopicOptions options =
          TopicOptions.of(TopicKind.values()[random.nextInt(3)])
              .withPartitions(1 + random.nextInt(3))
              .withMaxMessageBytes(1_000)
              .withDedup(4, 2)
              .withOverflow(Overflow.values()[random.nextInt(2)])
              .withRetention(
                  new Retention(5, 10_000, Duration.ofMillis(2_000), random.nextInt(4) == 0))
              .withRedelivery(
                  Redelivery.defaults()
                      .withMaxDeliveries(3)
                      .withAckTimeout(Duration.ofMillis(700))
                      .withMaxUnsettled(8));
      return random.nextBoolean()
          ? options.withRedelivery(options.redelivery().withDeadLetterTopic("dead"))
          : options;
    }
  }
}
