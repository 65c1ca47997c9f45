package io.quorate.delta;

import io.delta.kernel.defaults.engine.fileio.FileIO;
import io.delta.kernel.defaults.engine.fileio.InputFile;
import io.delta.kernel.defaults.engine.fileio.OutputFile;
import io.delta.kernel.defaults.engine.fileio.SeekableInputStream;
import io.delta.kernel.internal.util.Utils;
import io.delta.kernel.utils.CloseableIterator;
import io.delta.kernel.utils.FileStatus;
import io.quorate.replication.data.DataFolder;
import java.io.EOFException;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/** A read-only file system for Delta Kernel, with a {@link DataFolder} at {@link #ROOT}. */
final class DataFolderFileSystem implements FileIO {
  static final String ROOT = "folder:/table";
  private static final String LOG = "_delta_log";

  private final DataFolder folder;

  /** The lengths of the log's files by their whole paths, from one listing. */
  private final SortedMap<String, Long> log = new TreeMap<>();

  DataFolderFileSystem(DataFolder folder) throws IOException {
    this.folder = folder;
    SortedMap<String, Long> listed = new TreeMap<>(folder.list(LOG));
    // This hint only shortens a listing, and may name a checkpoint that is newer than ours.
    listed.remove("_last_checkpoint");
    if (listed.isEmpty()) {
      throw new IOException(folder + " is not a Delta table: it has no files in " + LOG);
    }
    listed.forEach((name, bytes) -> log.put(ROOT + "/" + LOG + "/" + name, bytes));
  }

  /** The name in the folder of one of the kernel's paths. */
  static String nameOf(String path) throws IOException {
    if (!path.startsWith(ROOT + "/") || path.contains("/../")) {
      throw new IOException(
          "the log refers to "
              + path
              + ", but only relative paths within the table are read. Some writers store"
              + " absolute paths, and so does a shallow clone: use the Spark adapter,"
              + " quorate-spark");
    }
    return path.substring(ROOT.length() + 1);
  }

  @Override
  public CloseableIterator<FileStatus> listFrom(String first) {
    String directory = first.substring(0, first.lastIndexOf('/') + 1);
    return Utils.toCloseableIterator(
        log.tailMap(first).keySet().stream()
            .filter(path -> path.startsWith(directory) && path.indexOf('/', directory.length()) < 0)
            .map(path -> FileStatus.of(path, log.get(path), 0))
            .iterator());
  }

  @Override
  public FileStatus getFileStatus(String path) throws IOException {
    String name = nameOf(path);
    if (name.startsWith(LOG + "/") && !log.containsKey(path)) {
      throw new FileNotFoundException(name);
    }
    return FileStatus.of(path, log.containsKey(path) ? log.get(path) : folder.bytes(name), 0);
  }

  @Override
  public String resolvePath(String path) {
    return path;
  }

  @Override
  public InputFile newInputFile(String path, long expectedBytes) {
    return new InputFile() {
      @Override
      public long length() throws IOException {
        return getFileStatus(path).getSize();
      }

      @Override
      public String path() {
        return path;
      }

      @Override
      public SeekableInputStream newStream() throws IOException {
        return new Cursor(nameOf(getFileStatus(path).getPath()));
      }
    };
  }

  @Override
  public Optional<String> getConf(String key) {
    return Optional.empty();
  }

  @Override
  public boolean mkdirs(String path) {
    throw readOnly(path);
  }

  @Override
  public OutputFile newOutputFile(String path) {
    throw readOnly(path);
  }

  @Override
  public boolean delete(String path) {
    throw readOnly(path);
  }

  @Override
  public void copyFileAtomically(String from, String to, boolean overwrite) {
    throw readOnly(to);
  }

  private static UnsupportedOperationException readOnly(String path) {
    return new UnsupportedOperationException("training data is read-only: " + path);
  }

  /** Opens the file again after each seek. */
  private final class Cursor extends SeekableInputStream {
    private final String file;
    private InputStream in;
    private long position;

    Cursor(String file) throws IOException {
      this.file = file;
      this.in = folder.open(file, 0);
    }

    @Override
    public long getPos() {
      return position;
    }

    @Override
    public void seek(long target) throws IOException {
      if (target != position) {
        in.close();
        in = folder.open(file, target);
        position = target;
      }
    }

    @Override
    public int read() throws IOException {
      int next = in.read();
      position += next < 0 ? 0 : 1;
      return next;
    }

    @Override
    public int read(byte[] target, int from, int length) throws IOException {
      int count = in.read(target, from, length);
      position += Math.max(0, count);
      return count;
    }

    @Override
    public void readFully(byte[] target, int from, int length) throws IOException {
      if (readNBytes(target, from, length) < length) {
        throw new EOFException(file + " ends at byte " + position);
      }
    }

    @Override
    public void close() throws IOException {
      in.close();
    }
  }
}
