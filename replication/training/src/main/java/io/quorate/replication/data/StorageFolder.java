package io.quorate.replication.data;

import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageFile;
import io.quorate.core.storage.io.StorageInput;
import java.io.InputStream;
import java.util.List;

/** Files below the directory of a {@link Storage}. */
record StorageFolder(Storage storage, String directory) implements DataFolder {
  @Override
  public List<String> files() {
    return storage.list(directory);
  }

  @Override
  public long bytes(String file) {
    try (StorageFile open = storage.openToRead(path(file))) {
      return open.size();
    }
  }

  @Override
  public InputStream open(String file, long from) {
    StorageFile open = storage.openToRead(path(file));
    return new StorageInput(open, from) {
      @Override
      public void close() {
        open.close();
      }
    };
  }

  private String path(String file) {
    return directory.isEmpty() ? file : directory + "/" + file;
  }
}
