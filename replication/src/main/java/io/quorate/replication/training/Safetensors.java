package io.quorate.replication.training;

import io.quorate.replication.training.codec.Half;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * The safetensors format.
 *
 * <pre>
 *  int64   length of the header, little-endian
 *  header  JSON from each name to {dtype, shape, data_offsets}; texts under __metadata__
 *  data    little-endian, without gaps
 * </pre>
 */
final class Safetensors {
  private static final int MAX_HEADER_BYTES = 100_000_000;
  private static final int CHUNK = 8_192;

  private enum Type {
    F64(8, in -> (float) in.getDouble()),
    F32(4, ByteBuffer::getFloat),
    F16(2, in -> Half.toFloat(in.getShort())),
    BF16(2, in -> Float.intBitsToFloat(in.getShort() << 16)),
    I64(8, in -> (float) in.getLong()),
    I32(4, in -> (float) in.getInt()),
    I16(2, in -> in.getShort()),
    I8(1, in -> in.get()),
    U8(1, in -> in.get() & 0xff),
    BOOL(1, in -> in.get() & 0xff);

    private final int bytes;
    private final Reader reader;

    Type(int bytes, Reader reader) {
      this.bytes = bytes;
      this.reader = reader;
    }
  }

  private interface Reader {
    float next(ByteBuffer in);
  }

  private Safetensors() {}

  static void write(
      ParameterLayout layout, float[] values, Map<String, String> metadata, OutputStream out)
      throws IOException {
    byte[] header = SafetensorsHeader.encode(layout, metadata);
    ByteBuffer chunk = ByteBuffer.allocate(CHUNK * Float.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    out.write(chunk.putLong(0, header.length).array(), 0, Long.BYTES);
    out.write(header);
    for (int from = 0; from < values.length; ) {
      int count = Math.min(CHUNK, values.length - from);
      chunk.asFloatBuffer().put(values, from, count);
      out.write(chunk.array(), 0, count * Float.BYTES);
      from += count;
    }
    out.flush();
  }

  static Weights read(InputStream in) throws IOException {
    long length = next(in, Long.BYTES, "the length of its header").getLong();
    if (length < 2 || length > MAX_HEADER_BYTES) {
      throw invalid("its first eight bytes announce a header of " + length + " bytes");
    }
    SafetensorsHeader header = SafetensorsHeader.parse(next(in, (int) length, "its header"));
    List<SafetensorsHeader.Tensor> tensors = header.tensors();
    ParameterLayout layout = layoutOf(tensors);
    // The array grows with the data, so that a damaged header cannot exhaust the heap.
    float[] values = new float[0];
    for (int i = 0; i < tensors.size(); i++) {
      Type type = typeOf(tensors.get(i));
      ParameterLayout.Entry entry = layout.entries().get(i);
      int end = entry.to();
      for (int at = entry.from(); at < end; ) {
        int count = Math.min(CHUNK, end - at);
        ByteBuffer chunk = next(in, count * type.bytes, "tensor " + entry.name());
        if (at + count > values.length) {
          values = Arrays.copyOf(values, (int) Math.min(layout.size(), 4L * (at + count)));
        }
        while (chunk.hasRemaining()) {
          values[at++] = type.reader.next(chunk);
        }
      }
    }
    if (in.read() >= 0) {
      throw invalid("it has bytes after its last tensor");
    }
    return new Weights(layout, values, header.metadata());
  }

  private static ParameterLayout layoutOf(List<SafetensorsHeader.Tensor> tensors)
      throws IOException {
    List<ParameterLayout.Entry> entries = new ArrayList<>();
    long offset = 0;
    int from = 0;
    try {
      for (SafetensorsHeader.Tensor tensor : tensors) {
        ParameterLayout.Entry entry =
            new ParameterLayout.Entry(tensor.name(), tensor.shape(), from);
        long end = offset + (long) entry.length() * typeOf(tensor).bytes;
        if (tensor.begin() != offset || tensor.end() != end) {
          throw invalid(
              "tensor "
                  + tensor.name()
                  + " has the bytes "
                  + tensor.begin()
                  + " to "
                  + tensor.end()
                  + ", expected "
                  + offset
                  + " to "
                  + end);
        }
        entries.add(entry);
        offset = end;
        from = entry.to();
      }
      return new ParameterLayout(entries);
    } catch (IllegalArgumentException e) {
      throw new IOException("unsupported safetensors file: " + e.getMessage(), e);
    }
  }

  private static Type typeOf(SafetensorsHeader.Tensor tensor) throws IOException {
    return Arrays.stream(Type.values())
        .filter(type -> type.name().equals(tensor.type()))
        .findFirst()
        .orElseThrow(
            () ->
                new IOException(
                    "tensor "
                        + tensor.name()
                        + " has the type "
                        + tensor.type()
                        + "; supported are "
                        + List.of(Type.values())));
  }

  private static ByteBuffer next(InputStream in, int bytes, String part) throws IOException {
    byte[] read = in.readNBytes(bytes);
    if (read.length < bytes) {
      throw invalid("it ends within " + part);
    }
    return ByteBuffer.wrap(read).order(ByteOrder.LITTLE_ENDIAN);
  }

  private static IOException invalid(String problem) {
    return new IOException("not a valid safetensors file: " + problem);
  }
}
