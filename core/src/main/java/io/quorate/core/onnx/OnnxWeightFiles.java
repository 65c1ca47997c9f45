package io.quorate.core.onnx;

import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Finds the files with external weights that an ONNX model names, so that they are published with
 * it. Field numbers are those of {@code onnx.proto}. Reading skips the weights.
 */
public final class OnnxWeightFiles {
  private static final int MAX_DEPTH = 100;
  private static final int MAX_TEXT_BYTES = 4_096;
  private static final int LENGTH_DELIMITED = 2;

  /** The messages that lead to the location of a tensor. */
  private enum Kind {
    MODEL,
    GRAPH,
    FUNCTION,
    NODE,
    ATTRIBUTE,
    SPARSE_TENSOR,
    TENSOR,
    EXTERNAL_DATA,
    OTHER;

    Kind field(long number) {
      return switch (this) {
        case MODEL -> number == 7 ? GRAPH : number == 25 ? FUNCTION : OTHER;
        case GRAPH ->
            number == 1 ? NODE : number == 5 ? TENSOR : number == 15 ? SPARSE_TENSOR : OTHER;
        case FUNCTION -> number == 7 ? NODE : OTHER;
        case NODE -> number == 5 ? ATTRIBUTE : OTHER;
        case ATTRIBUTE ->
            number == 5 || number == 10 ? TENSOR : number == 6 || number == 11 ? GRAPH : OTHER;
        case SPARSE_TENSOR -> number == 1 || number == 2 ? TENSOR : OTHER;
        case TENSOR -> number == 13 ? EXTERNAL_DATA : OTHER;
        case EXTERNAL_DATA, OTHER -> OTHER;
      };
    }
  }

  private final InputStream in;
  private final SortedSet<String> locations = new TreeSet<>();
  private long position;

  private OnnxWeightFiles(InputStream in) {
    this.in = in;
  }

  /**
   * Returns the weight files of a model, by their names within a version. A file that is not an
   * ONNX model has none. Blocks.
   *
   * @param name the name of {@code file} within the version, with {@code /} between folders
   * @throws IllegalArgumentException if the model cannot be read, or if a weight file is missing or
   *     lies outside the model's folder
   */
  public static SortedMap<String, Path> of(String name, Path file) {
    SortedMap<String, Path> weights = new TreeMap<>();
    if (!name.endsWith(".onnx")) {
      return weights;
    }
    Path folder = file.toAbsolutePath().getParent();
    String prefix = name.substring(0, name.lastIndexOf('/') + 1);
    for (String location : locations(file)) {
      Path relative = folder.getFileSystem().getPath(location).normalize();
      if (relative.getRoot() != null
          || relative.startsWith("..")
          || !Files.isRegularFile(folder.resolve(relative))) {
        throw new IllegalArgumentException(
            "the model " + file + " needs its weights " + location + " as a file in " + folder);
      }
      String separator = folder.getFileSystem().getSeparator();
      weights.put(prefix + relative.toString().replace(separator, "/"), folder.resolve(relative));
    }
    return weights;
  }

  private static SortedSet<String> locations(Path file) {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      OnnxWeightFiles reader = new OnnxWeightFiles(in);
      return reader.read(Kind.MODEL, Files.size(file), 0) ? reader.locations : new TreeSet<>();
    } catch (EOFException notAModel) {
      // The loader judges a file's format.
      return new TreeSet<>();
    } catch (IOException e) {
      throw new IllegalArgumentException("path must be readable, was " + file + ": " + e, e);
    }
  }

  /** Reads a message that ends at the offset {@code end}. Returns false if it is malformed. */
  private boolean read(Kind kind, long end, int depth) throws IOException {
    String key = "";
    String value = "";
    while (position < end) {
      long tag = readVarint();
      int wireType = (int) (tag & 7);
      if (wireType == 0) {
        readVarint();
        continue;
      }
      long length =
          switch (wireType) {
            case 1 -> Long.BYTES;
            case LENGTH_DELIMITED -> readVarint();
            case 5 -> Integer.BYTES;
            default -> -1;
          };
      if (length < 0 || length > end - position || depth > MAX_DEPTH) {
        return false;
      }
      long field = wireType == LENGTH_DELIMITED ? tag >>> 3 : 0;
      if (kind.field(field) != Kind.OTHER) {
        if (!read(kind.field(field), position + length, depth + 1)) {
          return false;
        }
      } else if (kind == Kind.EXTERNAL_DATA && field == 1 && length <= MAX_TEXT_BYTES) {
        key = readText((int) length);
      } else if (kind == Kind.EXTERNAL_DATA && field == 2 && length <= MAX_TEXT_BYTES) {
        value = readText((int) length);
      } else {
        in.skipNBytes(length);
        position += length;
      }
    }
    if (key.equals("location")) {
      locations.add(value);
    }
    return position == end;
  }

  private String readText(int length) throws IOException {
    position += length;
    return new String(in.readNBytes(length), StandardCharsets.UTF_8);
  }

  /** Returns -1 for a number of more than ten bytes. */
  private long readVarint() throws IOException {
    long value = 0;
    for (int shift = 0; shift < Long.SIZE; shift += 7) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException("the file ends within a number");
      }
      position++;
      value |= (long) (next & 0x7F) << shift;
      if (next < 0x80) {
        return value;
      }
    }
    return -1;
  }
}
