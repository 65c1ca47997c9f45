package io.quorate.onnx;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;

/** Finds the files that a model names for its weights, without reading the weights. */
final class WeightFiles {
  /** The fields {@code graph}, {@code initializer} and {@code external_data} of onnx.proto. */
  private static final int[] FIELDS = {7, 5, 13};

  /** The bytes with which an entry begins: the key {@code location}, and the tag of the value. */
  private static final String LOCATION = "\n\blocation\022";

  private static final int MAX_ENTRY_BYTES = 4_096;

  private final InputStream in;
  private final Set<String> names = new HashSet<>();
  private long position;

  private WeightFiles(InputStream in) {
    this.in = in;
  }

  /** The size of a model and of the files with its weights. */
  static long totalBytes(Path model) {
    File file = model.toAbsolutePath().toFile();
    try (InputStream in = new BufferedInputStream(Files.newInputStream(model))) {
      WeightFiles files = new WeightFiles(in);
      files.read(0, file.length());
      return file.length()
          + files.names.stream().mapToLong(name -> new File(file.getParent(), name).length()).sum();
    } catch (IOException e) {
      // The runtime reports a damaged file, and reads its own format, which has a single file.
      return file.length();
    }
  }

  private void read(int depth, long end) throws IOException {
    while (position < end) {
      long tag = varint();
      int type = (int) (tag & 7);
      long number = type == 0 || type == 2 ? varint() : type == 1 ? Long.BYTES : Integer.BYTES;
      long length = type == 0 ? 0 : number;
      if (length < 0 || length > end - position) {
        throw new EOFException();
      }
      boolean wanted = type == 2 && tag >>> 3 == FIELDS[depth];
      if (wanted && depth + 1 < FIELDS.length) {
        read(depth + 1, position + length);
      } else if (wanted && length <= MAX_ENTRY_BYTES) {
        entry(position + length);
      } else {
        in.skipNBytes(length);
        position += length;
      }
    }
  }

  /** Reads a pair of a key and a value. */
  private void entry(long end) throws IOException {
    if (text(Math.min(LOCATION.length(), end - position)).equals(LOCATION)) {
      varint();
      names.add(text(end - position));
    } else {
      text(end - position);
    }
  }

  private String text(long length) throws IOException {
    if (length < 0) {
      throw new EOFException();
    }
    position += length;
    return new String(in.readNBytes((int) length), StandardCharsets.UTF_8);
  }

  private long varint() throws IOException {
    long value = 0;
    for (int shift = 0; ; shift += 7) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException();
      }
      position++;
      value |= (long) (next & 0x7f) << shift;
      if (next < 0x80) {
        return value;
      }
    }
  }
}
