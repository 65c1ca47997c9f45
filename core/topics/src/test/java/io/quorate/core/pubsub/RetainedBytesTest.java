package io.quorate.core.pubsub;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.host.FileBrokerHistory;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** The bytes that a broker writes and reads to keep more messages than its heap holds. */
class RetainedBytesTest {
  private static final int MIB = 1 << 20;
  private static final int HEAP_BYTES = 4 * MIB;
  private static final Message MESSAGE = Message.of(new byte[4 << 10]);

  private final CoreBench bench = new CoreBench();
  private FileBrokerHistory history;
  private long writtenBytes;
  private long readBytes;

  RetainedBytesTest() {
    Storage storage = counting(Storage.class, Storage.inMemory());
    bench.core =
        BrokerCore.withHistory(
            () -> history = new FileBrokerHistory(CoreBench.folder(storage), List.of(), true),
            () -> HEAP_BYTES);
  }

  private <T> T counting(Class<T> type, T target) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              if (method.getName().equals("write") && arguments[1] instanceof ByteBuffer bytes) {
                writtenBytes += bytes.remaining();
              } else if (method.getName().equals("read")
                  && arguments[1] instanceof ByteBuffer bytes) {
                readBytes += bytes.remaining();
              }
              Object result = method.invoke(target, arguments);
              return result instanceof StorageFile file
                  ? counting(StorageFile.class, file)
                  : result;
            }));
  }

  private static TopicOptions keeping(int mebibytes) {
    return TopicOptions.of(TopicKind.DURABLE)
        .withPartitions(1)
        .withOverflow(Overflow.DROP_OLDEST)
        .withRetention(Retention.defaults().withMaxBytes((long) mebibytes * MIB));
  }

  /** Publishes to the topics in turn, with a snapshot after each 4 MiB; returns their last size. */
  private int publish(int mebibytes, String... topics) throws IOException {
    int snapshotBytes = 0;
    for (int i = 1; i <= mebibytes * 256; i++) {
      bench.publish(topics[i % topics.length], MESSAGE);
      if (i % 1_024 == 0) {
        FileBrokerHistory.Sealed sealed = history.seal();
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        bench.core.freeze().writeTo(out);
        sealed.durable();
        snapshotBytes = out.size();
      }
    }
    return snapshotBytes;
  }

  private void resetCounts() {
    writtenBytes = 0;
    readBytes = 0;
  }

  @Test
  void a_kept_message_is_written_once_and_dropped_without_a_read() throws IOException {
    bench.create("t", keeping(16));
    publish(20, "t");
    resetCounts();

    int snapshotBytes = publish(16, "t");

    assertThat(writtenBytes).isBetween(15L * MIB, 17L * MIB);
    assertThat(readBytes).isZero();
    assertThat(snapshotBytes).isLessThan(HEAP_BYTES / 5);
  }

  @Test
  void snapshots_copy_little_of_many_topics_that_would_each_fit_into_the_heap() throws IOException {
    String[] topics = {"a", "b", "c", "d"};
    for (String topic : topics) {
      bench.create(topic, keeping(2));
    }

    assertThat(publish(16, topics)).isLessThan(HEAP_BYTES / 4);
  }

  @Test
  void a_busy_small_topic_stays_in_the_heap_beside_a_large_one() throws IOException {
    bench.create("large", keeping(16));
    bench.create("small", keeping(1));
    publish(8, "large");
    publish(8, "small");
    resetCounts();

    int snapshotBytes = publish(8, "small");

    assertThat(writtenBytes).isZero();
    assertThat(snapshotBytes).isLessThan(MIB + MIB / 5);
  }

  @Test
  void the_last_blocks_of_files_move_once_the_files_are_mostly_empty() throws IOException {
    bench.create("large", keeping(16));
    bench.create("small", keeping(1));
    for (int i = 0; i < 4; i++) {
      for (int j = 0; j < 16; j++) {
        bench.publish("small", MESSAGE);
      }
      publish(4, "large");
    }

    bench.one(new BrokerCommand.Delete("large"));

    assertThat(history.seal().files().stream().mapToLong(file -> file.bytes()).sum())
        .isLessThan(2L * HEAP_BYTES);
  }

  @Test
  void retention_drops_the_same_messages_from_files_as_from_the_heap() {
    CoreBench inHeap = new CoreBench();
    TopicOptions options = keeping(6);
    options = options.withRetention(options.retention().withMaxAge(Duration.ofSeconds(5)));
    bench.create("t", options);
    inHeap.create("t", options);
    Random random = new Random(1);
    for (int i = 0; i < 6_000; i++) {
      // First the size limits the topic, and then the age.
      int millis = random.nextInt(i < 3_000 ? 3 : 9);
      Message message = Message.of(new byte[random.nextInt(10_000)]);
      for (CoreBench each : List.of(bench, inHeap)) {
        each.pass(millis);
        each.publish("t", message);
      }
      assertThat(bench.core.topics(TopicPattern.of("t")))
          .isEqualTo(inHeap.core.topics(TopicPattern.of("t")));
    }
    assertThat(writtenBytes).isGreaterThan(10L * MIB);
  }
}
