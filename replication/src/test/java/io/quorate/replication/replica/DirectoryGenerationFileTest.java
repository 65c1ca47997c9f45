package io.quorate.replication.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.NodeId;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class DirectoryGenerationFileTest {
  private static final NodeId PEER = NodeId.of("b");

  private final Storage storage = Storage.inMemory();

  private DirectoryGenerationFile start(Repair.DiskState state, long startNumber) {
    storage.createDirectories("store");
    DirectoryGenerationFile generations =
        new DirectoryGenerationFile(
            storage,
            "store",
            NodeId.of("a"),
            task -> CompletableFuture.runAsync(task, Runnable::run));
    generations.load(state, startNumber);
    return generations;
  }

  @Test
  void the_bytes_of_version_1_never_change() {
    start(Repair.DiskState.NEW, 7);

    try (StorageFile file = storage.openToRead("store/generations")) {
      byte[] bytes = new byte[(int) file.size()];
      file.read(0, ByteBuffer.wrap(bytes));
      assertThat(HexFormat.of().formatHex(bytes))
          .isEqualTo("0101" + "0161" + "0000000000000007" + "5d174199");
    }
  }

  @Test
  void a_restart_keeps_the_own_generation_and_the_highest_one_of_each_peer() {
    DirectoryGenerationFile first = start(Repair.DiskState.NEW, 7);
    first.record(PEER, 20).join();
    first.record(PEER, 10).join();

    DirectoryGenerationFile second = start(Repair.DiskState.CAUGHT_UP, 8);

    assertThat(second.own()).isEqualTo(7);
    assertThat(second.of(PEER)).isEqualTo(20);
    assertThat(second.isRenewed()).isFalse();
  }

  @Test
  void a_directory_without_the_file_has_generation_0_and_a_copy_takes_a_higher_one() {
    assertThat(start(Repair.DiskState.CAUGHT_UP, 7).own()).isZero();
    assertThat(start(Repair.DiskState.OLD_COPY, 9).own()).isEqualTo(9);
    assertThat(start(Repair.DiskState.OLD_COPY, 3).own()).isEqualTo(10);
  }
}
