package io.quorate.core.pubsub;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.codec.MalformedException;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.lsm.RunFolder;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.BrokerCore;
import io.quorate.core.pubsub.broker.protocol.BrokerHistory;
import io.quorate.core.pubsub.broker.protocol.BrokerSnapshot;
import io.quorate.core.pubsub.host.FileBrokerHistory;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class HistoryFilesTest {
  private static final int MESSAGES = 1_000;

  /** A snapshot and the files to which it refers. */
  private record Snapshot(byte[] state, List<RunFile> files) {}

  private final Storage storage = Storage.inMemory();
  private final CoreBench bench = new CoreBench();
  private RunFolder folder = CoreBench.folder(storage);
  private FileBrokerHistory history;

  HistoryFilesTest() {
    bench.core = core(List.of(), 10_000);
    bench.create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(1));
  }

  private BrokerCore core(List<RunFile> restored, long heapBytes) {
    return BrokerCore.withHistory(
        () -> history = new FileBrokerHistory(folder, restored, true), () -> heapBytes);
  }

  private void publish(int messages) {
    for (int i = 0; i < messages; i++) {
      bench.publish("t", "k" + i, "x".repeat(1_000));
    }
  }

  private Snapshot snapshot() throws IOException {
    FileBrokerHistory.Sealed sealed = history.seal();
    BrokerSnapshot state = bench.core.freeze();
    sealed.force();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    state.writeTo(out);
    sealed.durable();
    return new Snapshot(out.toByteArray(), sealed.files());
  }

  /** Starts again with {@code snapshot}, as after a crash. */
  private void restart(Snapshot snapshot) throws IOException {
    folder = CoreBench.folder(storage);
    folder.restore(snapshot.files);
    bench.core = core(snapshot.files, 10_000);
    bench.core.restore(new ByteArrayInputStream(snapshot.state));
  }

  private List<String> files() {
    return storage.list("history");
  }

  @Test
  void a_snapshot_refers_to_older_messages_and_restores_all() throws IOException {
    publish(MESSAGES);
    Snapshot snapshot = snapshot();
    publish(MESSAGES);

    restart(snapshot);

    assertThat(snapshot.state).hasSizeLessThan(MESSAGES * 100);
    assertThat(files())
        .containsExactlyElementsOf(snapshot.files.stream().map(RunFile::name).toList());
    TopicStatus status = bench.core.topics(TopicPattern.of("t")).get(0);
    assertThat(status.partitions().get(0).messages()).isEqualTo(MESSAGES);
    assertThatThrownBy(() -> new BrokerCore().restore(new ByteArrayInputStream(snapshot.state)))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("a reference to messages in files");
  }

  @Test
  void a_deletion_of_one_partition_after_the_other_copies_less_than_half_of_the_blocks() {
    int partitions = 8;
    byte[] bytes = new byte[1 << 20];
    FileBrokerHistory own = new FileBrokerHistory(folder, List.of(), true);
    List<BrokerHistory.Block> blocks =
        Stream.generate(() -> own.write(bytes, bytes.length).orElseThrow()).limit(192).toList();
    own.seal();
    List<String> former = files();
    Set<String> seen = new HashSet<>(former);

    for (int partition = 0; partition < partitions; partition++) {
      for (int i = partition; i < blocks.size(); i += partitions) {
        blocks.get(i).release();
        seen.addAll(files());
      }
    }

    assertThat(seen.size() - former.size()).isLessThan(former.size() / 2);
  }

  @Test
  void files_are_kept_until_no_durable_snapshot_refers_to_them() throws IOException {
    publish(MESSAGES);
    Snapshot snapshot = snapshot();
    bench.one(new BrokerCommand.Delete("t"));
    assertThat(files()).contains(snapshot.files.get(0).name());

    restart(snapshot);
    assertThat(bench.core.topics(TopicPattern.of("t"))).hasSize(1);

    bench.one(new BrokerCommand.Delete("t"));
    snapshot();
    assertThat(files()).isEmpty();
  }

  @Test
  void files_of_messages_for_later_do_not_add_up_with_restarts() throws IOException {
    Message later = Message.of("x".repeat(1_000)).withDeliverAt(Instant.ofEpochSecond(86_400));
    bench.step(
        new BrokerCommand.Schedule("t", Optional.empty(), Collections.nCopies(MESSAGES, later)));
    Snapshot first = snapshot();

    restart(first);
    snapshot();

    assertThat(files()).containsExactly(first.files.get(0).name());
  }

  @Test
  void a_snapshot_refers_to_messages_for_later_and_restores_those_that_wait() throws IOException {
    List<String> late = new ArrayList<>();
    for (int i = 0; i < MESSAGES; i++) {
      String text = i + "x".repeat(1_000);
      // Most of the first half is delivered before the snapshot, so that chunks are merged.
      boolean soon = i % 3 == 0 || i < MESSAGES / 2 && i % 20 > 0;
      Message later =
          Message.of(text).withDeliverAt(Instant.ofEpochMilli(soon ? 5_000 : 9_000 - i));
      bench.step(new BrokerCommand.Schedule("t", Optional.empty(), List.of(later)));
      if (!soon) {
        late.add(0, text);
      }
    }
    bench.pass(5_000);
    Snapshot snapshot = snapshot();

    restart(snapshot);
    bench.one(new BrokerCommand.OpenSession("s", 60_000));
    bench.subscribe("s", 1, "t", "g", MESSAGES);
    assertThat(bench.deliveries()).hasSize(MESSAGES - late.size());
    bench.pass(5_000);

    assertThat(snapshot.state).hasSizeLessThan(MESSAGES * 100);
    assertThat(CoreBench.texts(bench.deliveries())).isEqualTo(late);
    assertThat(bench.core.scheduledMessages()).containsEntry("t", 0L);
  }

  @Test
  void a_reference_has_these_bytes() throws IOException {
    bench.core = core(List.of(), 0);
    bench.create("t", TopicOptions.of(TopicKind.DURABLE).withPartitions(1));
    bench.publish("t", "k", "x".repeat(5_000));

    Snapshot snapshot = snapshot();

    String name = HexFormat.of().formatHex(snapshot.files.get(0).name().getBytes(US_ASCII));
    assertThat(HexFormat.of().formatHex(snapshot.state))
        .endsWith(
            ("ffffffd9" + "70923639")
                + ("00" + "01" + "00" + "e807" + "e807" + "eb2a" + "8927")
                + ("14" + name + "00" + "9227" + "a2b07314")
                + ("00000000" + "00000000"));
  }

  @Test
  void a_message_for_later_that_was_damaged_on_the_disk_is_not_delivered() {
    for (int i = 0; i < MESSAGES; i++) {
      Message later = Message.of("x".repeat(1_000)).withDeliverAt(Instant.ofEpochSecond(2 + i));
      bench.step(new BrokerCommand.Schedule("t", Optional.empty(), List.of(later)));
    }
    bench.pass(1_000);

    try (StorageFile file = storage.open("history/" + files().get(0))) {
      file.write(1_500, ByteBuffer.wrap(new byte[1]));
    }

    assertThatThrownBy(() -> bench.pass(1_000)).isInstanceOf(CorruptionException.class);
  }
}
