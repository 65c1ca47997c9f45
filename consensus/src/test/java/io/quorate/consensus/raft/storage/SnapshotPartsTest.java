package io.quorate.consensus.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.lsm.FileExtent;
import io.quorate.core.lsm.RunFile;
import io.quorate.core.storage.Storage;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class SnapshotPartsTest {
  @Test
  void the_beginning_of_a_file_from_a_restored_volume_is_replaced_by_the_whole()
      throws IOException {
    byte[] whole = {1, 2, 3};
    RunFile part = new RunFile("batch-0123456789abcdef", 3, FileExtent.crcOf(whole, 3));
    Storage storage = Storage.inMemory();
    storage.createDirectories("raft/g");
    storage.replace("raft/g/" + part.name(), new byte[] {1, 2});
    SnapshotParts parts = new SnapshotParts(storage, "g");

    assertThat(parts.missing(List.of(part))).containsExactly(part);
    parts.append(part, 0, whole);

    assertThat(parts.missing(List.of(part))).isEmpty();
    parts.check(List.of(part));
  }

  @Test
  void only_a_batch_file_may_end_with_the_rest_of_a_failed_append() {
    int crc = FileExtent.crcOf(new byte[] {1, 2}, 2);
    RunFile batch = new RunFile("batch-0123456789abcdef", 2, crc);
    RunFile run = new RunFile("run-0123456789abcdef", 2, crc);
    Storage storage = Storage.inMemory();
    storage.createDirectories("raft/g");
    storage.replace("raft/g/" + batch.name(), new byte[] {1, 2, 3});
    storage.replace("raft/g/" + run.name(), new byte[] {1, 2, 3});
    SnapshotParts parts = new SnapshotParts(storage, "g");

    parts.check(List.of(batch));
    assertThat(parts.missing(List.of(batch, run))).containsExactly(run);
  }
}
