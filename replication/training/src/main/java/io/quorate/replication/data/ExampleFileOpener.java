package io.quorate.replication.data;

import io.quorate.replication.data.listing.TableFiles;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.Charset;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemLoopException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipException;

/** Opens files of examples, compressed with gzip or not, and counts their examples. */
final class ExampleFileOpener<E> {
  private static final int MAX_HEADS = 256;

  /** Each seek converts such a file from its start. */
  private static final long MAX_UTF16_BYTES = 64 << 20;

  private final DataFolder folder;
  private final ExampleFormat<E> format;
  private final Map<String, FileHead> heads =
      Collections.synchronizedMap(new RecentEntryCache<>(MAX_HEADS, head -> {}));

  private final DecompressedFileCache unpackedFiles;
  private final ExampleIndex index;

  /** The latest revision of each file that is known to have the counted content. */
  private final Map<String, String> verified;

  ExampleFileOpener(DataFolder folder, ExampleFormat<E> format) {
    this(folder, format, 0, new ExampleIndex(List.of(), 0, Map.of()));
  }

  /** Reads the files of {@code index}, and keeps up to {@code unpackedBytes} of them for seeks. */
  ExampleFileOpener(
      DataFolder folder, ExampleFormat<E> format, long unpackedBytes, ExampleIndex index) {
    this.index = index;
    this.verified = new ConcurrentHashMap<>(index.revisions());
    this.unpackedFiles = new DecompressedFileCache(unpackedBytes);
    this.folder = folder;
    this.format = format;
  }

  /** An open file. */
  static final class Open<E> {
    private final String file;
    private final Closeable bytes;
    private final ExampleReader<E> reader;
    private FilePosition begin = FilePosition.BEGIN;

    private Open(String file, Closeable bytes, ExampleReader<E> reader) {
      this.file = file;
      this.bytes = bytes;
      this.reader = reader;
    }

    ExampleReader<E> reader() {
      return reader;
    }

    /** The position of the last example. */
    FilePosition begin() {
      return begin;
    }

    /** Returns the next valid example; broken ones were excluded from the count. */
    Optional<E> next() throws IOException {
      while (true) {
        begin = reader.position();
        try {
          return reader.next();
        } catch (BrokenExampleException e) {
          if (reader instanceof IndexedFormat.Reader) {
            throw named(file, begin, e);
          }
        } catch (IOException e) {
          throw named(file, begin, e);
        }
      }
    }

    void close() {
      try {
        bytes.close();
      } catch (IOException e) {
        // The stream was read as far as needed.
        return;
      }
    }
  }

  /** Opens {@code file} at an example. */
  Open<E> open(String file, FilePosition at) throws IOException {
    if (format instanceof IndexedFormat<E> indexed) {
      try {
        IndexedFormat.Reader<E> reader = indexed.read(folder, file, at.line() - 1);
        return new Open<>(file, reader, reader);
      } catch (IOException e) {
        throw named(file, at, e);
      }
    }
    return open(file, at, bytes -> bytes);
  }

  /** The nearest position at or before an example from which {@code file} can be read. */
  ExampleIndex.Mark markBefore(ExampleIndex.File file, long number) {
    if (format instanceof IndexedFormat) {
      return new ExampleIndex.Mark(number, new FilePosition(0, number + 1));
    }
    ExampleIndex.Mark nearest = file.marks().get(0);
    for (ExampleIndex.Mark later : file.marks()) {
      nearest = later.number() <= number ? later : nearest;
    }
    return nearest;
  }

  /** As above; the file is read through {@code filter}. */
  private Open<E> open(String file, FilePosition at, UnaryOperator<InputStream> filter)
      throws IOException {
    try {
      InputStream bytes = filter.apply(unpacked(file, at.offset()));
      try {
        return new Open<>(file, bytes, format.openPart(bytes, at, head(file)));
      } catch (IOException | RuntimeException e) {
        bytes.close();
        throw e;
      }
    } catch (IOException e) {
      throw named(file, at, e);
    }
  }

  private FileHead head(String file) {
    return heads.computeIfAbsent(file, any -> new FileHead(() -> unpacked(file, 0)));
  }

  /** The files of the table, sorted. The folder may be a user's, so logs are refused here too. */
  List<String> names() throws IOException {
    return naming(
        "files of examples in " + folder, () -> TableFiles.select(folder.files(), any -> true));
  }

  /**
   * Reads {@code file} from {@code offset} on, which counts {@linkplain #decoded decoded} bytes.
   */
  InputStream unpacked(String file, long offset) throws IOException {
    InputStream raw = new BufferedInputStream(folder.open(file, 0));
    try {
      boolean packed = isGzip(raw);
      boolean wide = !packed && utf16Of(raw, format).isPresent();
      if (wide && folder.bytes(file) > MAX_UTF16_BYTES) {
        throw new IOException("the file is text in UTF-16, and exceeds 64 MiB: save it in UTF-8");
      }
      if (packed || wide) {
        Optional<InputStream> kept =
            offset == 0 ? Optional.empty() : unpackedFiles.open(file, offset, head(file));
        if (kept.isPresent()) {
          raw.close();
          return kept.get();
        }
        InputStream all = decoded(raw, format);
        all.skipNBytes(offset);
        return all;
      }
      if (offset == 0) {
        return raw;
      }
    } catch (IOException | RuntimeException e) {
      raw.close();
      throw e;
    }
    raw.close();
    return folder.open(file, offset);
  }

  /**
   * The content of {@code raw}, which supports marks: decompressed and, if it is text, in UTF-8.
   */
  static InputStream decoded(InputStream raw, ExampleFormat<?> format) throws IOException {
    InputStream bytes = isGzip(raw) ? new BufferedInputStream(new GzipInput(raw)) : raw;
    Optional<Charset> wide = utf16Of(bytes, format);
    return wide.isPresent() ? new Utf16Input(bytes, wide.get()) : bytes;
  }

  private static boolean isGzip(InputStream raw) throws IOException {
    raw.mark(2);
    boolean packed = (raw.read() << 8 | raw.read()) == GzipInput.MAGIC;
    raw.reset();
    return packed;
  }

  /** A user's own format gets its bytes unchanged, since they may only resemble UTF-16. */
  private static Optional<Charset> utf16Of(InputStream bytes, ExampleFormat<?> format)
      throws IOException {
    return format instanceof TextFormat ? Utf16Input.charsetOf(bytes) : Optional.empty();
  }

  /**
   * Reads all files once.
   *
   * @param maxBroken limit for skipped lines
   * @param samples whether to check if the rows are shuffled, which may read many pages
   * @throws IOException if more lines are broken, or a file cannot be read; names file and line
   */
  ExampleIndex count(long maxBroken, boolean samples) throws IOException {
    return count(names(), maxBroken, samples);
  }

  ExampleIndex count(List<String> files, long maxBroken, boolean samples) throws IOException {
    List<ExampleIndex.File> counted = new ArrayList<>();
    Map<String, Long> checksums = new TreeMap<>();
    BrokenLineCounter broken = new BrokenLineCounter(maxBroken);
    if (files.isEmpty()) {
      throw new IOException("no files of examples in " + folder);
    }
    TableColumnChecker columns = new TableColumnChecker();
    Map<String, String> revisions = new TreeMap<>();
    for (String file : files) {
      revisions.put(file, revision(file));
      counted.add(
          format instanceof IndexedFormat<E> indexed
              ? summarize(indexed, file, checksums, columns)
              : count(file, new SparseSeekIndex(files.size()), broken, checksums));
      columns.requireOrder(file, head(file).columns());
    }
    int buffered = samples ? bufferedColumns(columns, counted) : 0;
    return new ExampleIndex(counted, broken.count(), checksums, buffered, revisions);
  }

  private int bufferedColumns(TableColumnChecker columns, List<ExampleIndex.File> files)
      throws IOException {
    List<String> filled =
        files.stream().filter(file -> file.examples() > 0).map(ExampleIndex.File::name).toList();
    boolean isShuffled =
        columns.bufferedColumns() > 0
            && !filled.isEmpty()
            && format instanceof IndexedFormat<E> indexed
            && (InterleavePlanner.groups(files) <= 1 || indexed.hasUnrelatedGroups(folder, filled))
            && indexed.isShuffled(folder, filled);
    return isShuffled ? columns.bufferedColumns() : 0;
  }

  private ExampleIndex.File summarize(
      IndexedFormat<E> indexed,
      String file,
      Map<String, Long> checksums,
      TableColumnChecker columns)
      throws IOException {
    long bytes = bytes(file);
    IndexedFormat.Summary summary = naming(file, () -> indexed.summarize(folder, file));
    columns.requireKinds(file, summary.kinds());
    columns.addRanges(summary.ranges());
    checksums.put(file, summary.checksum());
    List<ExampleIndex.Mark> marks = List.of(new ExampleIndex.Mark(0, FilePosition.BEGIN));
    return new ExampleIndex.File(file, bytes, summary.examples(), marks, summary.sorted());
  }

  private ExampleIndex.File count(
      String file, SparseSeekIndex marks, BrokenLineCounter broken, Map<String, Long> checksums)
      throws IOException {
    CRC32C checksum = new CRC32C();
    long bytes = bytes(file);
    long examples = 0;
    SortedCellDetector sample = new SortedCellDetector();
    Open<E> open =
        open(file, FilePosition.BEGIN, content -> new CheckedInputStream(content, checksum));
    try {
      while (true) {
        FilePosition position = open.reader().position();
        try {
          if (open.reader().next().isEmpty()) {
            if (open.bytes instanceof InputStream rest && readsToEnd(rest)) {
              checksums.put(file, checksum.getValue());
            }
            return new ExampleIndex.File(file, bytes, examples, marks.all(), sample.values());
          }
          if (examples % SortedCellDetector.STRIDE == 0
              && open.reader() instanceof TextReader<E> text) {
            text.addLineTo(sample);
          }
          marks.add(examples++, position);
        } catch (BrokenExampleException e) {
          broken.add(file, e);
        } catch (IOException e) {
          throw named(file, position, e);
        }
      }
    } finally {
      open.close();
    }
  }

  /** Reads what the format has left; returns false if the format has closed the stream. */
  private static boolean readsToEnd(InputStream content) {
    try {
      content.transferTo(OutputStream.nullOutputStream());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  private long bytes(String file) throws IOException {
    return naming(file, () -> folder.bytes(file));
  }

  private String revision(String file) throws IOException {
    return naming(file, () -> folder.revision(file));
  }

  private interface Access<T> {
    T run() throws IOException;
  }

  /** Begins the message of a failure with {@code subject}. */
  private static <T> T naming(String subject, Access<T> access) throws IOException {
    try {
      return access.run();
    } catch (IOException e) {
      throw new IOException(subject + ": " + reason(e), e);
    }
  }

  /** Adds the file and the line to {@code problem}. */
  private static IOException named(String file, FilePosition at, IOException problem) {
    return new IOException(file + " from line " + at.line() + " on: " + describe(problem), problem);
  }

  /** A description of a problem with the content of a file. */
  static String describe(IOException problem) {
    boolean damaged = problem instanceof EOFException || problem instanceof ZipException;
    return (damaged ? "damaged gzip: " : "") + reason(problem);
  }

  /**
   * A description of the problem. For most exceptions of the file system the message is only a
   * path.
   */
  private static String reason(IOException problem) {
    if (problem instanceof FileSystemException known) {
      String text = known.getReason();
      if (known instanceof NoSuchFileException) {
        text = "no such file";
      } else if (known instanceof AccessDeniedException) {
        text = "access denied";
      } else if (known instanceof FileSystemLoopException) {
        text = "a link to a directory above it";
      }
      return (text == null ? known.getClass().getSimpleName() : text) + ": " + known.getFile();
    }
    return problem.getMessage() == null ? problem.toString() : problem.getMessage();
  }

  /** Rejects a file that has changed since it was counted. */
  void requireSame(ExampleIndex.File file) throws IOException {
    long bytes = bytes(file.name());
    if (bytes != file.bytes()) {
      throw new IOException(
          file.name()
              + " has changed since it was counted: it had "
              + file.bytes()
              + " bytes, now "
              + bytes);
    }
    requireSameContent(file.name());
  }

  private void requireSameContent(String file) throws IOException {
    String revision = revision(file);
    Optional<Long> counted = index.checksumOf(file);
    if (counted.isEmpty() || revision.equals(verified.getOrDefault(file, revision))) {
      return;
    }
    if (checksum(file) != counted.get()) {
      throw new IOException(
          file + " has changed since it was counted: it has the same length, but other content");
    }
    verified.put(file, revision);
  }

  private long checksum(String file) throws IOException {
    if (format instanceof IndexedFormat<E> indexed) {
      return indexed.summarize(folder, file).checksum();
    }
    CRC32C checksum = new CRC32C();
    try (InputStream content = new CheckedInputStream(unpacked(file, 0), checksum)) {
      content.transferTo(OutputStream.nullOutputStream());
    }
    return checksum.getValue();
  }
}
