package io.quorate.replication.checkpoint;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import io.quorate.core.storage.StorageFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Checkpoints are judged by their contents, and reading them does not disturb writers. */
class UsableCheckpointsTest {
  private static final NodeId NODE = NodeId.of("n1");

  private final Storage storage = Storage.inMemory();
  private final CheckpointFiles files = opened();

  private CheckpointFiles opened() {
    storage.createDirectories("c");
    return new CheckpointFiles(storage, "c");
  }

  private static CheckpointId id(long sequence) {
    return new CheckpointId(sequence, NODE);
  }

  private void save(long sequence) throws IOException {
    files.prepare(id(sequence));
    ShardInfo shard = files.writeShard(id(sequence), "w", ShardSource.of(new byte[100]));
    files.commit(
        new CheckpointInfo(id(sequence), sequence, 1, new TreeMap<>(Map.of()), List.of(shard)));
  }

  private void overwrite(String path, long at, byte... bytes) {
    try (StorageFile file = storage.open(path)) {
      file.write(at, ByteBuffer.wrap(bytes));
    }
  }

  private void makeNewer(long sequence) {
    String path = "c/" + id(sequence) + "/manifest";
    byte[] bytes;
    try (StorageFile file = storage.open(path)) {
      bytes = new byte[(int) file.size()];
      file.read(0, ByteBuffer.wrap(bytes));
    }
    bytes[0] = 2;
    byte[] sha = ManifestCodec.sha256().digest(java.util.Arrays.copyOf(bytes, bytes.length - 32));
    overwrite(path, 0, (byte) 2);
    overwrite(path, bytes.length - 32L, sha);
  }

  private Optional<CheckpointInfo> usable(boolean readOnly) {
    NewestCheckpointFinder.Here here =
        new NewestCheckpointFinder(files, readOnly, info -> false).find();
    return here.requireUsable("c", here.good());
  }

  @Test
  void where_nothing_was_saved_there_is_nothing() {
    assertThat(usable(false)).isEmpty();
  }

  @Test
  void an_older_good_one_stands_for_a_damaged_one_which_is_set_aside() throws IOException {
    save(1);
    save(2);
    overwrite("c/" + id(2) + "/shard-w", 5, (byte) 1);

    assertThat(usable(false).map(CheckpointInfo::id)).contains(id(1));
    assertThat(storage.exists("c/" + id(2) + "/manifest.bad")).isTrue();
  }

  @Test
  void if_all_are_damaged_nothing_begins_anew_in_silence_now_or_later() throws IOException {
    save(1);
    overwrite("c/" + id(1) + "/shard-w", 5, (byte) 1);

    for (int start = 0; start < 2; start++) {
      assertThatThrownBy(() -> usable(false))
          .isInstanceOf(UnreadableCheckpointsException.class)
          .hasMessageContaining(id(1).toString());
    }
  }

  @Test
  void one_of_a_newer_release_is_named_and_left_as_it_is() throws IOException {
    save(1);
    save(2);
    makeNewer(2);

    assertThatThrownBy(() -> usable(false))
        .isInstanceOf(UnreadableCheckpointsException.class)
        .hasMessageContaining("newer release");
    assertThat(files.committed()).containsExactly(id(2), id(1));
  }

  @Test
  void a_reader_changes_no_file() throws IOException {
    save(1);
    save(2);
    overwrite("c/" + id(2) + "/shard-w", 5, (byte) 1);

    assertThat(usable(true).map(CheckpointInfo::id)).contains(id(1));
    assertThat(files.committed()).containsExactly(id(2), id(1));
  }

  @Test
  void what_another_store_is_saving_is_not_swept_but_what_it_left_is() throws IOException {
    CheckpointFiles another = new CheckpointFiles(storage, "c");
    CheckpointId begun = another.prepareNext(0, NODE);
    another.writeShard(begun, "w", ShardSource.of(new byte[10]));

    files.sweep(Set.of());
    assertThat(storage.list("c")).containsExactly(begun.toString());

    another.close(Set.of());
    files.sweep(Set.of());
    assertThat(storage.list("c")).isEmpty();
  }

  @Test
  void two_stores_in_one_directory_never_write_the_same_checkpoint() {
    CheckpointFiles another = new CheckpointFiles(storage, "c");

    assertThat(another.prepareNext(0, NODE)).isNotEqualTo(files.prepareNext(0, NODE));
  }

  @Test
  void a_lock_that_cannot_be_had_fails_the_save_with_the_reason() {
    Storage held = Storage.inMemory();
    held.createDirectories("c");
    CheckpointFiles its = new CheckpointFiles(held, "c");
    for (int i = 1; i <= 20; i++) {
      held.createDirectories("c/" + id(i));
    }
    its.prepare(id(30));

    assertThatThrownBy(() -> new CheckpointFiles(held, "c").prepare(id(30)))
        .isInstanceOf(StorageException.class);
  }
}
