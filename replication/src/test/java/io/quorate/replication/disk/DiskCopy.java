package io.quorate.replication.disk;

import io.quorate.core.Environment;
import io.quorate.core.sim.SimDisk;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.TreeMap;

/** A copy of a node's files, as a backup program makes one, to be restored later. */
public final class DiskCopy {
  private final Map<String, byte[]> files = new TreeMap<>();

  private final SimDisk disk;

  /** Copies all files on {@code disk}. */
  public DiskCopy(SimDisk disk) {
    this.disk = disk;
    for (String path : disk.paths()) {
      files.put(path, disk.visible(path));
    }
  }

  /** Replaces all files by the copy when the same node starts. */
  public void putBack(Environment environment) {
    Storage storage = environment.storage();
    disk.paths().forEach(storage::delete);
    files.forEach((path, bytes) -> {
      int slash = path.lastIndexOf('/');
      if (slash > 0) {
        storage.createDirectories(path.substring(0, slash));
      }
      try (StorageFile file = storage.create(path)) {
        file.write(0, ByteBuffer.wrap(bytes));
        file.force(true);
      }
      storage.syncDirectory(slash > 0 ? path.substring(0, slash) : "");
    });
  }
}
