package io.quorate.pytorch;

import ai.djl.ndarray.types.Shape;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.replication.training.Weights;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/**
 * A script in the metadata of its weights. It omits the tensors that the weights have, and is not
 * compressed, so that all nodes and all builds of one network publish equal bytes.
 *
 * <pre>
 *  Base64 of  int8 version, 1 | varint dimensions of the input, each int64 | varint entries
 *  an entry   text name | bool omitted | varint length if omitted, else a block of bytes
 * </pre>
 */
final class EmbeddedScript {
  private static final String KEY = "quorate.torchscript";
  private static final int VERSION = 1;

  /** The header of a safetensors file has at most 100 MB. */
  private static final int MAX_BYTES = 64 << 20;

  private EmbeddedScript() {}

  static boolean isIn(Weights weights) {
    return weights.metadata().containsKey(KEY);
  }

  static Weights addTo(Weights weights, Path script, Shape input) throws IOException {
    ByteWriter out = new ByteWriter().int8(VERSION).varint(input.dimension());
    Arrays.stream(input.getShape()).forEach(out::int64);
    try (ScriptArchive archive = ScriptArchive.open(script)) {
      Set<String> omitted = archive.entriesIn(weights);
      out.varint(archive.entries().size());
      for (String entry : archive.entries()) {
        out.text(entry).bool(omitted.contains(entry));
        if (omitted.contains(entry)) {
          out.varint(archive.content(entry).length);
        } else {
          out.block(archive.content(entry));
        }
      }
    }
    byte[] bytes = out.toByteArray();
    if (bytes.length > MAX_BYTES) {
      throw new IllegalArgumentException(
          "script "
              + script
              + " must have at most "
              + MAX_BYTES
              + " bytes of code and constants, had "
              + bytes.length
              + ": register large tensors as buffers");
    }
    Map<String, String> metadata = new TreeMap<>(weights.metadata());
    metadata.put(KEY, Base64.getEncoder().encodeToString(bytes));
    return weights.withMetadata(metadata);
  }

  /** Writes the script with zeros for the omitted tensors, and returns the shape of its input. */
  static Shape extract(Weights weights, Path file) throws IOException {
    try (ZipOutputStream out =
        new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(file)))) {
      out.setLevel(0);
      ByteReader in = new ByteReader(Base64.getDecoder().decode(weights.metadata().get(KEY)));
      in.expectVersion(VERSION, "script in weights");
      long[] input = new long[in.count(Long.BYTES, "dimensions")];
      Arrays.setAll(input, dimension -> in.int64());
      for (int left = in.count(3, "entries"); left > 0; left--) {
        out.putNextEntry(new ZipEntry("network/" + in.text()));
        if (in.bool()) {
          writeZeros(out, in.varint());
        } else {
          out.write(in.block());
        }
      }
      in.expectEnd();
      return new Shape(input);
    } catch (MalformedException | IllegalArgumentException e) {
      throw new IllegalArgumentException(
          "the metadata " + KEY + " of the weights cannot be read: " + e.getMessage(), e);
    }
  }

  private static void writeZeros(OutputStream out, long count) throws IOException {
    if (count > Integer.MAX_VALUE) {
      throw new IllegalArgumentException("a tensor must have under 2 GiB, had " + count + " bytes");
    }
    byte[] zeros = new byte[8_192];
    for (long left = count; left > 0; left -= zeros.length) {
      out.write(zeros, 0, (int) Math.min(left, zeros.length));
    }
  }
}
