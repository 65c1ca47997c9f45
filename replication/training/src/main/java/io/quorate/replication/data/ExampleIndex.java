package io.quorate.replication.data;

import io.quorate.core.checksum.Crc;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The number of examples in each file, and the positions of some of them: {@link FileBatches} needs
 * both to find any example. Small enough to send to other nodes, so that one node counts for all,
 * or each node counts some of the files. Immutable.
 */
public final class ExampleIndex {
  /**
   * One file.
   *
   * @param bytes the file's length when it was counted
   * @param examples the number of examples
   * @param marks positions from which to read, the first example first
   */
  record File(String name, long bytes, long examples, List<Mark> marks, SortedValues sorted) {
    File {
      marks = List.copyOf(marks);
    }

    /** Returns whether both may be counts of the same bytes. Their marks may differ in density. */
    boolean agreesWith(File other) {
      Map<Long, FilePosition> positions = new TreeMap<>();
      marks.forEach(mark -> positions.put(mark.number, mark.position));
      return bytes == other.bytes
          && examples == other.examples
          && other.marks.stream()
              .allMatch(
                  mark -> positions.getOrDefault(mark.number, mark.position).equals(mark.position));
    }
  }

  /** The position of the example with index {@code number}, from 0 on. */
  record Mark(long number, FilePosition position) {}

  private static final int VERSION = 1;

  /** The number of the mark that encodes sorted values. Earlier releases never reach that mark. */
  private static final long SORTED_MARK = Long.MAX_VALUE;

  private final List<File> files;
  private final long broken;

  /** The checksum of each file that was counted in this process, by name. Not encoded. */
  private final SortedMap<String, Long> checksums;

  /** The columns of a table that this process has found shuffled; otherwise 0. Not encoded. */
  private final int bufferedColumns;

  /** The {@link DataFolder#revision} of each file before this process counted it. Not encoded. */
  private final Map<String, String> revisions;

  ExampleIndex(List<File> files, long broken, Map<String, Long> checksums) {
    this(files, broken, checksums, 0, Map.of());
  }

  ExampleIndex(
      List<File> files,
      long broken,
      Map<String, Long> checksums,
      int bufferedColumns,
      Map<String, String> revisions) {
    this.revisions = new TreeMap<>(revisions);
    this.bufferedColumns = bufferedColumns;
    this.files = files.stream().sorted(Comparator.comparing(File::name)).toList();
    this.broken = broken;
    this.checksums = new TreeMap<>(checksums);
  }

  List<File> files() {
    return files;
  }

  List<String> names() {
    return files.stream().map(File::name).toList();
  }

  Map<String, String> revisions() {
    return revisions;
  }

  Optional<Long> checksumOf(String file) {
    return Optional.ofNullable(checksums.get(file));
  }

  int bufferedColumns() {
    return bufferedColumns;
  }

  /** The total number of examples. */
  public long examples() {
    return examplesOf(files);
  }

  static long examplesOf(List<File> files) {
    return files.stream().mapToLong(File::examples).sum();
  }

  /** Distinguishes indexes whose files differ in length or number of examples. */
  String description() {
    ByteWriter lengths = new ByteWriter();
    files.forEach(file -> lengths.varint(file.bytes()).varint(file.examples()));
    return "files="
        + files.size()
        + " examples="
        + examples()
        + " fileLengths="
        + Integer.toHexString(Crc.of(lengths))
        + (checksums.size() == files.size() ? " contents=" + contents() : "");
  }

  private String contents() {
    ByteWriter all = new ByteWriter();
    checksums.values().forEach(all::int64);
    return Integer.toHexString(Crc.of(all));
  }

  /** The number of skipped lines that are not valid examples. */
  public long broken() {
    return broken;
  }

  /**
   * Combines the files of both indexes. The examples of a file that is in both count once, its
   * broken lines twice.
   *
   * @throws IllegalArgumentException if a file changed between the two counts
   */
  public ExampleIndex and(ExampleIndex other) {
    Map<String, File> all = new LinkedHashMap<>();
    files.forEach(file -> all.put(file.name(), file));
    Map<String, Long> sums = new TreeMap<>(checksums);
    for (File file : other.files) {
      File known = all.putIfAbsent(file.name(), file);
      Long sum = other.checksums.get(file.name());
      Long knownSum = sum == null ? null : sums.putIfAbsent(file.name(), sum);
      boolean isEdited = knownSum != null && !knownSum.equals(sum);
      if (known != null && (isEdited || !known.agreesWith(file))) {
        throw new IllegalArgumentException(
            file.name()
                + " changed between two counts: "
                + known.examples()
                + " examples in "
                + known.bytes()
                + " bytes, then "
                + file.examples()
                + " in "
                + file.bytes());
      }
    }
    return new ExampleIndex(List.copyOf(all.values()), broken + other.broken, sums);
  }

  /**
   * Encodes this index.
   *
   * <pre>
   *  int8      version, 1
   *  varint    lines left out
   *  varint    files; each text name, varint bytes, examples, count of marks
   *              marks: varint number, offset, line
   *              last mark of a sorted file: 2^63 - 1, hash and count of its sorted values
   *  int32     CRC32C of all before
   * </pre>
   */
  public byte[] encode() {
    ByteWriter out = new ByteWriter().int8(VERSION).varint(broken).varint(files.size());
    for (File file : files) {
      out.text(file.name()).varint(file.bytes()).varint(file.examples());
      boolean isSorted = file.sorted().count() > 0;
      out.varint(file.marks().size() + (isSorted ? 1L : 0L));
      for (Mark mark : file.marks()) {
        out.varint(mark.number()).varint(mark.position().offset()).varint(mark.position().line());
      }
      if (isSorted) {
        out.varint(SORTED_MARK)
            .varint(Integer.toUnsignedLong(file.sorted().hash()))
            .varint(file.sorted().count());
      }
    }
    return out.int32(Crc.of(out)).toByteArray();
  }

  /**
   * Decodes an index written by {@link #encode}.
   *
   * @throws io.quorate.core.codec.MalformedException if the bytes are not an index
   */
  public static ExampleIndex decode(byte[] bytes) {
    ByteReader in = new ByteReader(bytes);
    in.expectVersion(VERSION, "index");
    final long broken = in.varint();
    List<File> files = new ArrayList<>();
    for (int left = in.count(4, "files"); left > 0; left--) {
      final String name = in.text();
      final long length = in.varint();
      final long examples = in.varint();
      List<Mark> marks = new ArrayList<>();
      SortedValues sorted = SortedValues.NONE;
      for (int more = in.count(3, "marks"); more > 0; more--) {
        long number = in.varint();
        if (number == SORTED_MARK) {
          int hash = (int) in.varint();
          sorted = new SortedValues(in.varint(), hash);
        } else {
          marks.add(new Mark(number, new FilePosition(in.varint(), in.varint())));
        }
      }
      files.add(new File(name, length, examples, marks, sorted));
    }
    int expected = Crc.of(bytes, 0, in.position());
    if (in.int32() != expected) {
      throw in.malformed("a bad checksum");
    }
    in.expectEnd();
    return new ExampleIndex(files, broken, Map.of());
  }
}
