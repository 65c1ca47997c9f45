package io.quorate.cli;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.Scan;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.MemoryBudget;
import io.quorate.core.codec.Codec;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.Overflow;
import io.quorate.core.pubsub.Retention;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.sim.SimNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Restores topics with large messages, messages that were settled out of order, or options. */
@Tag("slow")
class TopicRestoreTest {
  private static final TopicOptions ONE_PARTITION =
      TopicOptions.of(TopicKind.DURABLE).withPartitions(1);
  private static final SubscribeOptions BILLING = SubscribeOptions.group("billing");

  private final Simulated source = start(1);
  private final Simulated target = start(2);

  @TempDir private Path directory;

  @AfterEach
  void close() {
    source.close();
    target.close();
  }

  /** With this budget, messages leave the heap after 4 MiB. */
  private static Simulated start(long seed) {
    return new Simulated(seed, 3, node -> MemoryBudget.limit(node, 16 << 20), Cluster::topics);
  }

  private static ReplicatedTopics bus(Simulated cluster) {
    return cluster.on(1).cluster().topics();
  }

  private Path archive() {
    return directory.resolve("shop.backup");
  }

  private String backUp() throws IOException {
    source.quorate("backup " + archive()).text();
    return Files.readString(archive(), ISO_8859_1);
  }

  private void restore() {
    target.quorate("restore " + archive() + " --from-cluster=quorate --execute").text();
  }

  private static void publish(Simulated cluster, String text, String key) {
    cluster.await(bus(cluster).publish("orders", Message.of(text).withKey(key)));
  }

  private static void consume(Simulated cluster, SubscribeOptions options, Subscriber handler) {
    var subscription = cluster.await(bus(cluster).subscribe("orders", options, handler));
    cluster.run(10);
    cluster.await(subscription.unsubscribe());
  }

  private List<String> billedAfterRestore() {
    List<String> billed = new ArrayList<>();
    consume(target, BILLING, order -> billed.add(order.message().text()));
    return billed;
  }

  /** Publishes 200 orders to a topic for 100. The first one keeps failing, and holds its key. */
  private void stretch(int ordersOfItsKey, TopicOptions options) {
    source.await(
        bus(source)
            .create(
                "orders",
                options
                    .withOverflow(Overflow.DROP_OLDEST)
                    .withRetention(Retention.defaults().withMaxMessages(100))));
    source.await(
        bus(source)
            .subscribe(
                "orders",
                BILLING,
                order -> {
                  if (order.sequence() == 0) {
                    throw new IOException("this customer's server is down");
                  }
                }));
    for (int i = 0; i < 200; i++) {
      publish(source, "order " + i, "customer " + (i < ordersOfItsKey ? 0 : i));
      if (i % 20 == 19) {
        source.run(1);
      }
    }
  }

  @Test
  void a_message_that_waits_for_a_retry_survives_although_its_topic_drops_the_oldest()
      throws IOException {
    stretch(1, ONE_PARTITION);
    String archived = backUp();

    restore();
    publish(target, "new", "customer");

    assertThat(billedAfterRestore()).containsExactly("order 0", "new");
    assertThat(target.await(bus(target).topics("orders")).getFirst().options().retention())
        .isEqualTo(Retention.defaults().withMaxMessages(100));
    assertThat(archived.contains("QRT3")).as("the version with single marks").isTrue();
  }

  @Test
  void the_messages_behind_a_waiting_one_survive_even_if_they_exceed_the_room_of_their_group()
      throws IOException {
    stretch(40, ONE_PARTITION.withRedelivery(ONE_PARTITION.redelivery().withMaxUnsettled(16)));
    backUp();

    restore();

    assertThat(billedAfterRestore())
        .isEqualTo(IntStream.range(0, 40).mapToObj(i -> "order " + i).toList());
  }

  /** Restores the source's own archive, and returns the keys that it writes for applications. */
  private List<String> markedBy(String options) {
    var marks =
        source
            .on(1)
            .cluster()
            .coordination()
            .all()
            .view(Codec.STRING.encode("topic-restored/"), Codec.STRING, Codec.STRING);
    long before = source.await(marks.scanAll(10, Read.LINEARIZABLE)).index();
    source.quorate("restore " + archive() + " " + options + " --execute").text();
    return source.await(marks.scanAll(10, Read.LINEARIZABLE)).items().stream()
        .filter(item -> item.version() > before)
        .map(Scan.Item::key)
        .toList();
  }

  @Test
  void a_restore_marks_the_topics_that_may_have_got_the_options_of_the_archive()
      throws IOException {
    source.await(bus(source).create("mails", ONE_PARTITION));
    source.await(bus(source).create("orders", ONE_PARTITION));
    backUp();

    assertThat(markedBy("--replace")).containsExactly("*", "mails", "orders");
    assertThat(markedBy("--replace --only=topic/orders")).containsExactly("*", "orders");
    assertThat(markedBy("--merge")).containsExactly("*");
    assertThat(markedBy("--merge --only=topic/orders")).containsExactly("*");
    source.await(bus(source).delete("mails"));
    assertThat(markedBy("--merge")).containsExactly("*", "mails");

    // A failed restore leaves this key, and may have created the topics.
    byte[] unfinished = Codec.STRING.encode("cluster/restoring");
    source.await(source.on(1).cluster().coordination().all().put(unfinished, new byte[0]));
    assertThat(markedBy("--merge")).containsExactly("*", "mails", "orders");
  }

  private static byte[] scan(int number) {
    byte[] payload = new byte[32 << 10];
    new SplittableRandom(number).nextBytes(payload);
    ByteBuffer.wrap(payload).putInt(number);
    return payload;
  }

  private void publishScans(int from, int to) {
    for (int first = from; first < to; first += 8) {
      IntStream.range(first, first + 8)
          .mapToObj(i -> Message.wrap(scan(i)).withKey("scanner " + i % 11))
          .<CompletableFuture<?>>map(message -> bus(source).publish("orders", message))
          .toList()
          .forEach(source::await);
    }
  }

  /** The numbers of the scans that {@code group} gets; -1 for a damaged one. */
  private static List<Integer> scansOf(Simulated cluster, String group) {
    List<Integer> numbers = new ArrayList<>();
    consume(
        cluster,
        SubscribeOptions.group(group),
        order -> {
          int number = order.message().payload().getInt();
          numbers.add(
              order.message().payload().equals(ByteBuffer.wrap(scan(number))) ? number : -1);
        });
    return numbers;
  }

  @Test
  void messages_in_batch_files_return_whole_and_each_group_continues_at_its_position()
      throws IOException {
    source.await(bus(source).create("orders", ONE_PARTITION));
    source.await(bus(source).createGroup("orders", "audit", StartPosition.EARLIEST));
    source.await(bus(source).createGroup("orders", "billing", StartPosition.EARLIEST));
    publishScans(0, 200);
    scansOf(source, "billing");
    source.await(bus(source).node().snapshot());
    publishScans(200, 400);
    assertThat(source.nodes)
        .allMatch(node -> node.disk().paths().stream().anyMatch(path -> path.contains("/batch-")));
    assertThat(backUp().contains("QRT2")).as("the version that 0.4.0 reads").isTrue();

    restore();
    target.restartAll(SimNode::crash);
    target.run(20);

    assertThat(scansOf(target, "audit")).isEqualTo(IntStream.range(0, 400).boxed().toList());
    assertThat(scansOf(target, "billing")).isEqualTo(IntStream.range(200, 400).boxed().toList());
  }
}
