package io.quorate.replication.data;

import io.quorate.core.Registration;
import io.quorate.core.storage.Storage;
import io.quorate.replication.data.listing.TableFiles;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * A folder with files of examples. Called by several threads at once; may block. All workers must
 * see the same files.
 */
public interface DataFolder {
  /** The names of the files, in any order. */
  List<String> files() throws IOException;

  /**
   * The lengths of all files below {@code directory} by their paths within it, even if the
   * directory is hidden, as a table's log is. The default finds only the {@link #files}.
   *
   * @since 0.2.0
   */
  default SortedMap<String, Long> list(String directory) throws IOException {
    SortedMap<String, Long> lengths = new TreeMap<>();
    for (String file : files()) {
      if (file.startsWith(directory + "/")) {
        lengths.put(file.substring(directory.length() + 1), bytes(file));
      }
    }
    return lengths;
  }

  /** The length of a file. The file is refused if its length has changed since it was counted. */
  long bytes(String file) throws IOException;

  /**
   * A text that changes whenever {@code file} is replaced, such as its ETag or modification time;
   * empty if unknown. After a change, the file is refused unless it has the same content.
   *
   * @since 0.2.0
   */
  default String revision(String file) throws IOException {
    return "";
  }

  /** Reads a file from byte {@code from} on. The caller closes the stream. */
  InputStream open(String file, long from) throws IOException;

  /**
   * Announces that the bytes from {@code from} to before {@code to} will be read in many small
   * pieces. A remote folder fetches them in a few large requests, and keeps them until the result
   * is closed. The default does nothing.
   *
   * @since 0.2.0
   */
  default Registration retain(String file, long from, long to) throws IOException {
    return () -> {};
  }

  /**
   * The version of the table that this folder shows; empty for plain files. A job keeps the version
   * with which it began.
   *
   * @since 0.2.0
   */
  default OptionalLong version() {
    return OptionalLong.empty();
  }

  /**
   * The same table at another {@link #version}.
   *
   * @throws IOException if the table does not have that version
   * @since 0.2.0
   */
  default DataFolder atVersion(long version) throws IOException {
    throw new IOException(this + " has no versions, but version " + version + " was requested");
  }

  /**
   * The files of this folder whose names match {@code pattern}: {@code *.csv} in the folder itself,
   * {@code **.csv} in all directories, {@code 2024-*&#47;part-?.{csv,csv.gz}} for a combination.
   *
   * @throws IllegalArgumentException if the pattern is malformed
   */
  default DataFolder matching(String pattern) {
    return new MatchingFolder(this, pattern);
  }

  /**
   * The files below {@code path}, or that single file. {@link TableFiles} decides which files are
   * data.
   */
  static DataFolder of(Path path) {
    return new PathFolder(path);
  }

  /** The files in {@code directory} of {@code storage}, such as the simulator's. */
  static DataFolder in(Storage storage, String directory) {
    return new StorageFolder(storage, directory);
  }
}
