package io.quorate.core.storage;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class FailedSyncTest {
  @Test
  @EnabledOnOs(OS.LINUX)
  void a_real_file_takes_no_change_after_a_failed_sync(@TempDir Path directory) throws IOException {
    // Linux accepts writes to this device, and fails its syncs.
    Files.createSymbolicLink(directory.resolve("data"), Path.of("/dev/null"));
    try (Storage storage = Storage.directory(directory)) {
      assertRefusesChangesAfterItsSync(storage);
    }
  }

  @Test
  void a_simulated_file_takes_no_change_after_a_failed_sync() {
    SimNode<Environment> node = Simulation.seeded(1).node(NodeId.of("a"), each -> each);
    Storage storage = node.service().storage();
    storage.create("data").close();
    node.disk().failNextSync();

    assertRefusesChangesAfterItsSync(storage);
  }

  private static void assertRefusesChangesAfterItsSync(Storage storage) {
    try (StorageFile file = storage.open("data")) {
      file.write(0, ByteBuffer.allocate(10));
      assertThatThrownBy(() -> file.force(true)).hasMessageNotContaining("earlier sync");
      assertRefusesChanges(file);
    }
    try (StorageFile again = storage.open("data")) {
      assertRefusesChanges(again);
      assertThatCode(() -> again.read(0, ByteBuffer.allocate(1))).doesNotThrowAnyException();
    }
    storage.delete("data");
    try (StorageFile successor = storage.create("data")) {
      successor.write(0, ByteBuffer.allocate(10));
      assertThatCode(() -> successor.force(true)).doesNotThrowAnyException();
    }
  }

  private static void assertRefusesChanges(StorageFile file) {
    assertThatThrownBy(() -> file.force(true)).hasMessageContaining("an earlier sync has failed");
    assertThatThrownBy(() -> file.truncate(0)).hasMessageContaining("an earlier sync has failed");
    assertThatThrownBy(() -> file.write(0, ByteBuffer.allocate(1)))
        .hasMessageContaining("an earlier sync has failed");
  }
}
