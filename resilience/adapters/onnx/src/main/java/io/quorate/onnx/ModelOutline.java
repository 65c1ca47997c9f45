package io.quorate.onnx;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The facts in a model's file that the runtime does not report. Reading them skips the weights.
 * Field numbers are those of {@code onnx.proto}.
 */
final class ModelOutline {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);
  private static final int MAX_TEXT_BYTES = 4_096;

  /** Reads any part of a nested message or a text. */
  private interface Field {
    void read() throws IOException;
  }

  private final CodedInputStream in;
  private final Set<String> weightFiles = new HashSet<>();
  private final Set<String> unranked = new HashSet<>();

  private ModelOutline(CodedInputStream in) {
    this.in = in;
  }

  static ModelOutline of(InputStream model) throws IOException {
    ModelOutline outline = new ModelOutline(CodedInputStream.newInstance(model));
    try {
      outline.read(Map.of(7, outline::readGraph));
    } catch (InvalidProtocolBufferException e) {
      // The runtime reports a damaged file, and reads its own format, which has a single file.
      log.debug("model is not a protocol buffer", e);
    }
    return outline;
  }

  /** The size of a model and of the files with its weights. */
  static long totalBytes(Path model) throws IOException {
    File file = model.toAbsolutePath().toFile();
    try (InputStream content = Files.newInputStream(model)) {
      return file.length()
          + of(content).weightFiles.stream()
              .mapToLong(name -> new File(file.getParent(), name).length())
              .sum();
    }
  }

  /** Returns false for an input or output without a shape, which the runtime calls a scalar. */
  boolean declaresShape(String port) {
    return !unranked.contains(port);
  }

  private void readGraph() throws IOException {
    Field initializer = () -> read(Map.of(13, this::readExternalData));
    read(Map.of(5, initializer, 11, this::readPort, 12, this::readPort));
  }

  private void readExternalData() throws IOException {
    StringBuilder key = new StringBuilder();
    StringBuilder value = new StringBuilder();
    read(Map.of(1, textInto(key), 2, textInto(value)));
    if (key.toString().equals("location")) {
      weightFiles.add(value.toString());
    }
  }

  private void readPort() throws IOException {
    StringBuilder name = new StringBuilder();
    AtomicBoolean hasShape = new AtomicBoolean();
    Field shape = () -> hasShape.set(true);
    Field tensorType = () -> read(Map.of(2, shape));
    Field type = () -> read(Map.of(1, tensorType));
    read(Map.of(1, textInto(name), 2, type));
    if (!hasShape.get()) {
      unranked.add(name.toString());
    }
  }

  private Field textInto(StringBuilder text) {
    return () -> {
      byte[] bytes = in.readRawBytes(Math.min(MAX_TEXT_BYTES, in.getBytesUntilLimit()));
      text.replace(0, text.length(), new String(bytes, StandardCharsets.UTF_8));
    };
  }

  /** Reads the given fields of the current message, and skips all others. */
  private void read(Map<Integer, Field> fields) throws IOException {
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      Field field = fields.get(WireFormat.getTagFieldNumber(tag));
      if (field != null && WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        int outer = in.pushLimit(in.readRawVarint32());
        field.read();
        in.skipRawBytes(in.getBytesUntilLimit());
        in.popLimit(outer);
      } else {
        in.skipField(tag);
      }
    }
  }
}
