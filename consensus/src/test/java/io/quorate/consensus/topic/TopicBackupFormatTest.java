package io.quorate.consensus.topic;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.core.NodeId;
import io.quorate.core.admin.Report;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A whole backup of topics in the format "QRT3", with each kind of block. */
class TopicBackupFormatTest {
  /** Later releases must still restore these bytes. */
  private static final String GOLDEN =
      """
      5152543300000025e563e5ea0101056d61696c730101904e808080088088b2a002000105b0ea0180200080804080
      088002000000257770424a0101066f7264657273010102808080088088b2a002000005b0ea018020008080408008
      800200000012acd11c0f0115056d61696c7300010673656e64657200000000119efaf9de0116056d61696c730673
      656e6465720100000000191b2a40bd0117056d61696c730000010000000777656c636f6d650200010000000d6214
      1fbc0117056d61696c7300000001010000001cc83d12780112056d61696c730001c0ef95c3b1340000000872656d
      696e6465720000000d62141fbc0117056d61696c730000000101000000149d138b010115066f7264657273000107
      62696c6c696e670000000013395c2b510116066f72646572730762696c6c696e67010100000015b3fcafdf011d06
      6f72646572730762696c6c696e67000202030000006b6748f9530117066f72646572730000030a637573746f6d65
      722031010473686f700377656200076f7264657220310a637573746f6d65722032010473686f700377656200076f
      7264657220320a637573746f6d65722033010473686f700377656200076f72646572203304010203040000000e44
      f9344f0117066f726465727300000001040000000e44f9344f0117066f726465727300000001040000000048674b
      c7
      """
          .replace("\n", "");

  private static final TopicOptions ORDERS =
      TopicOptions.of(TopicKind.DURABLE)
          .withPartitions(1)
          .withOverflow(Overflow.DROP_OLDEST)
          .withRetention(Retention.defaults().withMaxMessages(2));
  private static final TopicOptions MAILS = TopicOptions.of(TopicKind.DURABLE).withPartitions(1);

  /** Ten minutes after the start of a simulation. */
  private static final Instant LATER = Instant.ofEpochSecond(1_800_000_600);

  @AutoClose
  private final SimCluster<ReplicatedTopics> cluster = new SimCluster<>(Simulation.seeded(1));

  private ReplicatedTopics bus;
  private TopicOperations operations;

  @BeforeEach
  void start() {
    List<NodeId> ids = SimCluster.ids("a");
    cluster.startAll(
        ids, node -> ReplicatedTopics.open(Raft.open(node, RaftOptions.defaults()), "topics", ids));
    cluster.simulation.run(Duration.ofSeconds(10));
    bus = cluster.service("a");
    @SuppressWarnings("unchecked") // The types of the group are not public.
    var node = (RaftNode<TopicCommand, TopicResult, TopicMachine>) bus.node();
    operations =
        new TopicOperations(
            new TopicAdminClient(cluster.node("a").environment(), node, (RaftBroker) bus.broker()));
  }

  private static Message order(int number) {
    return Message.of("order " + number).withKey("customer " + number).withHeader("shop", "web");
  }

  private void subscribe(String topic, String group, Subscriber subscriber) {
    cluster.await(bus.subscribe(topic, SubscribeOptions.group(group), subscriber));
  }

  @Test
  void the_format_is_fixed() {
    cluster.await(bus.create("mails", MAILS));
    cluster.await(bus.createGroup("mails", "sender", StartPosition.EARLIEST));
    cluster.await(bus.publish("mails", Message.of("welcome")));
    cluster.await(bus.publish("mails", Message.of("reminder").withDeliverAt(LATER)));
    cluster.await(bus.create("orders", ORDERS));
    subscribe(
        "orders",
        "billing",
        delivery -> {
          if (delivery.sequence() == 1) {
            throw new IOException("this customer's server is down");
          }
        });
    for (int number = 0; number < 4; number++) {
      cluster.await(bus.publish("orders", order(number)));
      cluster.simulation.run(Duration.ofSeconds(1));
    }

    ByteArrayOutputStream backup = new ByteArrayOutputStream();
    cluster.await(operations.backup(backup, Report.EMPTY));

    assertThat(backup.toString(US_ASCII)).startsWith("QRT3");
    assertThat(HexFormat.of().formatHex(backup.toByteArray())).isEqualTo(GOLDEN);
  }

  @Test
  void a_stored_backup_restores_options_messages_marks_and_delays() {
    byte[] backup = HexFormat.of().parseHex(GOLDEN);

    cluster.await(operations.restore(new ByteArrayInputStream(backup), Report.EMPTY));

    assertThat(cluster.await(bus.topics("mails")).getFirst().options()).isEqualTo(MAILS);
    assertThat(cluster.await(bus.topics("orders")).getFirst().options()).isEqualTo(ORDERS);
    List<Message> billed = new ArrayList<>();
    List<String> sent = new ArrayList<>();
    subscribe("orders", "billing", delivery -> billed.add(delivery.message()));
    subscribe("mails", "sender", delivery -> sent.add(delivery.message().text()));
    cluster.simulation.run(Duration.ofMinutes(1));
    assertThat(billed).containsExactly(order(1));
    assertThat(sent).containsExactly("welcome");
    cluster.simulation.run(Duration.ofMinutes(10));
    assertThat(sent).containsExactly("welcome", "reminder");
  }
}
