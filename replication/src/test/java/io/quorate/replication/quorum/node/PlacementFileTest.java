package io.quorate.replication.quorum.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.NodeId;
import io.quorate.core.storage.CorruptionException;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.replication.quorum.Placement;
import io.quorate.replication.quorum.PlacementState;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The placement that a node goes by, as it is kept on disk. */
class PlacementFileTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");

  @Test
  void the_kept_state_is_read_again_and_its_bytes_do_not_change() {
    Storage storage = Storage.inMemory();
    PlacementFile file = new PlacementFile(storage, "store");
    assertThat(file.read()).isEmpty();
    PlacementState state = PlacementState.first(Placement.everywhere(1, List.of(A, B)));

    file.write(state.moveTo(Placement.everywhere(2, List.of(A))), 1);
    file.write(state, 1);

    assertThat(file.read()).contains(new PlacementFile.Kept(state, 1));
    assertThat(hex(bytes(storage))).isEqualTo("0a01010001010201610162" + "28e347ca");
  }

  @Test
  void a_later_generation_follows_the_state() {
    Storage storage = Storage.inMemory();
    PlacementFile file = new PlacementFile(storage, "store");
    PlacementState state = PlacementState.first(Placement.everywhere(1, List.of(A, B)));

    file.write(state, 2);

    assertThat(file.read()).contains(new PlacementFile.Kept(state, 2));
    assertThat(hex(bytes(storage))).isEqualTo("0a01010001010201610162" + "02" + "1b01ce1d");
  }

  @Test
  void damage_in_the_kept_state_names_the_file() {
    Storage storage = Storage.inMemory();
    new PlacementFile(storage, "store")
        .write(PlacementState.first(Placement.everywhere(1, List.of(A, B))), 1);
    for (int at = 0; at < bytes(storage).length; at++) {
      flip(storage, at);
      assertThatThrownBy(() -> new PlacementFile(storage, "store").read())
          .isInstanceOf(CorruptionException.class)
          .hasMessageContaining("store/placement");
      flip(storage, at);
    }
  }

  @Test
  void a_spare_file_that_a_power_failure_has_emptied_or_removed_is_restored() {
    Storage storage = Storage.inMemory();
    PlacementFile file = new PlacementFile(storage, "store");
    PlacementState state = PlacementState.first(Placement.everywhere(1, List.of(A, B)));
    file.write(state, 1);

    try (StorageFile spare = storage.open("store/placement-spare")) {
      spare.truncate(0);
    }
    file.keepRoom(state, 1);
    assertThat(spareBytes(storage)).isEqualTo(4_096);

    storage.delete("store/placement-spare");
    file.keepRoom(state, 1);
    assertThat(spareBytes(storage)).isEqualTo(4_096);
    assertThat(file.read()).contains(new PlacementFile.Kept(state, 1));
  }

  private static long spareBytes(Storage storage) {
    try (StorageFile spare = storage.open("store/placement-spare")) {
      return spare.size();
    }
  }

  private static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(bytes);
  }

  private static byte[] bytes(Storage storage) {
    try (StorageFile file = storage.open("store/placement")) {
      ByteBuffer buffer = ByteBuffer.allocate((int) file.size());
      file.read(0, buffer);
      return buffer.array();
    }
  }

  private static void flip(Storage storage, int at) {
    byte[] bytes = bytes(storage);
    try (StorageFile file = storage.open("store/placement")) {
      file.write(at, ByteBuffer.wrap(new byte[] {(byte) (bytes[at] ^ 0x10)}));
    }
  }
}
