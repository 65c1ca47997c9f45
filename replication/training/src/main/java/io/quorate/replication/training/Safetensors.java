package io.quorate.replication.training;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;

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
  static final int MAX_HEADER_BYTES = 100_000_000;
  private static final int CHUNK = 8_192;

  @SuppressWarnings("ImmutableEnumChecker") // The readers have no state.
  enum Type {
    F64(8, bits -> (float) Double.longBitsToDouble(bits)),
    F32(4, bits -> Float.intBitsToFloat((int) bits)),
    F16(2, bits -> Float.float16ToFloat((short) bits)),
    BF16(2, bits -> Float.intBitsToFloat((int) bits << 16)),
    I64(8, bits -> bits),
    I32(4, bits -> bits),
    I16(2, bits -> bits),
    I8(1, bits -> bits),
    U64(8, bits -> bits < 0 ? (float) (bits + 0x1p64) : bits),
    U32(4, bits -> bits),
    U16(2, bits -> bits),
    U8(1, bits -> bits),
    BOOL(1, bits -> bits);

    final int bytes;
    final Meaning meaning;
    private final boolean signed = name().startsWith("I");

    Type(int bytes, Meaning meaning) {
      this.bytes = bytes;
      this.meaning = meaning;
    }

    boolean isInteger() {
      return compareTo(I64) >= 0;
    }

    /** The bits of the next number, extended by its sign if this is a signed integer. */
    long next(ByteBuffer in) {
      long bits =
          switch (bytes) {
            case 8 -> in.getLong();
            case 4 -> in.getInt();
            case 2 -> in.getShort();
            default -> in.get();
          };
      return signed ? bits : bits & -1L >>> (Long.SIZE - Byte.SIZE * bytes);
    }
  }

  interface Meaning {
    float of(long bits);
  }

  /** The exact contents of a tensor of integers or booleans, as a file stores them. */
  record Integers(Type type, byte[] bytes) {
    static Integers of(long[] values) {
      ByteBuffer bytes = little(new byte[Math.multiplyExact(values.length, Long.BYTES)]);
      bytes.asLongBuffer().put(values);
      return new Integers(Type.I64, bytes.array());
    }

    long[] values() {
      ByteBuffer in = little(bytes);
      long[] values = new long[bytes.length / type.bytes];
      Arrays.setAll(values, i -> type.next(in));
      return values;
    }
  }

  private Safetensors() {}

  static void write(
      ParameterLayout layout,
      float[] values,
      Map<String, Integers> integers,
      Map<String, String> metadata,
      OutputStream out)
      throws IOException {
    Function<ParameterLayout.Entry, Type> typeOf =
        entry -> integers.containsKey(entry.name()) ? integers.get(entry.name()).type : Type.F32;
    // Wide types come first, so that each tensor is aligned.
    List<ParameterLayout.Entry> entries = new ArrayList<>(layout.entries());
    entries.sort(Comparator.comparingInt(entry -> -typeOf.apply(entry).bytes));
    List<SafetensorsHeader.Tensor> tensors = new ArrayList<>();
    long end = 0;
    for (ParameterLayout.Entry entry : entries) {
      Type type = typeOf.apply(entry);
      long begin = end;
      end += (long) entry.length() * type.bytes;
      tensors.add(
          new SafetensorsHeader.Tensor(entry.name(), type.name(), entry.shape(), begin, end));
    }
    byte[] header = SafetensorsHeader.encode(tensors, metadata);
    ByteBuffer chunk = little(new byte[CHUNK * Float.BYTES]);
    out.write(chunk.putLong(0, header.length).array(), 0, Long.BYTES);
    out.write(header);
    for (ParameterLayout.Entry entry : entries) {
      if (integers.containsKey(entry.name())) {
        out.write(integers.get(entry.name()).bytes);
        continue;
      }
      for (int from = entry.from(), to = entry.to(); from < to; ) {
        int count = Math.min(CHUNK, to - from);
        chunk.asFloatBuffer().put(values, from, count);
        out.write(chunk.array(), 0, count * Float.BYTES);
        from += count;
      }
    }
    out.flush();
  }

  static Weights read(InputStream in) throws IOException {
    SafetensorsHeader header = SafetensorsHeader.read(in, headerLength(in));
    List<SafetensorsHeader.Tensor> tensors = header.tensors();
    ParameterLayout layout = layoutOf(tensors);
    Map<String, Integers> integers = new TreeMap<>();
    // The array grows with the data, so that a damaged header cannot exhaust the heap.
    float[] values = new float[0];
    for (int i = 0; i < tensors.size(); i++) {
      Type type = typeOf(tensors.get(i));
      ParameterLayout.Entry entry = layout.entries().get(i);
      ByteArrayOutputStream exact = new ByteArrayOutputStream();
      int end = entry.to();
      for (int at = entry.from(); at < end; ) {
        int count = Math.min(CHUNK, end - at);
        ByteBuffer chunk = next(in, count * type.bytes, "tensor " + entry.name());
        if (at + count > values.length) {
          values = Arrays.copyOf(values, (int) Math.min(layout.size(), 4L * (at + count)));
        }
        while (chunk.hasRemaining()) {
          values[at++] = type.meaning.of(type.next(chunk));
        }
        if (type.isInteger()) {
          exact.writeBytes(chunk.array());
        }
      }
      if (type.isInteger()) {
        integers.put(entry.name(), new Integers(type, exact.toByteArray()));
      }
    }
    if (in.read() >= 0) {
      throw invalid("it has bytes after its last tensor");
    }
    return new Weights(layout, values, integers, header.metadata());
  }

  /** Reads the first bytes, which also show the files that are mistaken for weights. */
  private static int headerLength(InputStream in) throws IOException {
    ByteBuffer first = next(in, Long.BYTES, "the length of its header");
    String text = new String(first.array(), StandardCharsets.ISO_8859_1);
    long length = first.getLong();
    boolean possible = length >= 2 && length <= MAX_HEADER_BYTES;
    if (text.equals("version ")) {
      throw invalid("it is a pointer of Git LFS; fetch the weights with git lfs pull");
    } else if (text.startsWith("PK\3\4") || (!possible && text.charAt(0) == 0x80)) {
      throw invalid(
          "it is a .bin or .pt file of torch.save; convert it with"
              + " safetensors.torch.save_file(torch.load(path), target)");
    } else if (!possible && text.startsWith("{")) {
      throw invalid("it is JSON; give the path of an index of shards to Weights.read(Path)");
    } else if (!possible) {
      throw invalid("its first eight bytes announce a header of " + length + " bytes");
    }
    return (int) length;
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
        .orElseThrow(() ->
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
    return little(read);
  }

  private static ByteBuffer little(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  static IOException invalid(String problem) {
    return new IOException("not a valid safetensors file: " + problem);
  }
}
