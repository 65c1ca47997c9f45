package io.quorate.replication.data;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** Recognizes files that are not text in UTF-8 by their first bytes. */
final class FileKindDetector {
  /** The number of bytes needed to recognize any kind. */
  static final int BYTES = 262;

  private static final int ANY = -1;
  private static final int TAR_OFFSET = 257;
  private static final String UNPACK = ": unpack the file, or compress it with gzip";
  private static final String OWN_FORMAT = ", which needs an ExampleFormat of its own";
  private static final Map<int[], String> KINDS = new LinkedHashMap<>();

  static {
    add("Zstandard" + UNPACK, 0x28, 0xb5, 0x2f, 0xfd);
    add("bzip2" + UNPACK, 'B', 'Z', 'h', ANY, 0x31, 0x41, 0x59, 0x26, 0x53, 0x59);
    add("xz" + UNPACK, 0xfd, '7', 'z', 'X', 'Z', 0);
    add("LZ4" + UNPACK, 0x04, 0x22, 0x4d, 0x18);
    add("Snappy" + UNPACK, 0xff, 6, 0, 0, 's', 'N', 'a', 'P', 'p', 'Y');
    add("gzip within gzip: unpack the file once", 0x1f, 0x8b, 8);
    add("a 7z archive: unpack it", '7', 'z', 0xbc, 0xaf, 0x27, 0x1c);
    add("a zip archive or a workbook: unpack it, or save the table as CSV", 'P', 'K', 3, 4);
    add("a workbook: save the table as CSV", 0xd0, 0xcf, 0x11, 0xe0);
    add("Parquet: read it with ParquetFormat of quorate-parquet", 'P', 'A', 'R', '1', 0x15);
    add("a pointer of Git LFS: run git lfs pull", "version https://git-lfs".chars().toArray());
    add("Avro" + OWN_FORMAT, 'O', 'b', 'j', 1);
    add("text in UTF-32: save the file in UTF-8", 0xff, 0xfe, 0, 0);
    add("text in UTF-16: save the file in UTF-8", 0xff, 0xfe);
    add("text in UTF-16: save the file in UTF-8", 0xfe, 0xff);
  }

  private FileKindDetector() {}

  private static void add(String kind, int... mark) {
    KINDS.put(mark, kind);
  }

  /** The kind of a file that begins with {@code bytes}, and how to convert it; empty for text. */
  static Optional<String> of(byte[] bytes, int length) {
    for (Map.Entry<int[], String> kind : KINDS.entrySet()) {
      if (has(bytes, length, 0, kind.getKey())) {
        return Optional.of(kind.getValue());
      }
    }
    return has(bytes, length, TAR_OFFSET, new int[] {'u', 's', 't', 'a', 'r'})
        ? Optional.of("a tar archive: unpack it")
        : Optional.empty();
  }

  private static boolean has(byte[] bytes, int length, int from, int... mark) {
    for (int i = 0; i < mark.length; i++) {
      if (from + i >= length || mark[i] != ANY && mark[i] != (bytes[from + i] & 0xff)) {
        return false;
      }
    }
    return true;
  }
}
