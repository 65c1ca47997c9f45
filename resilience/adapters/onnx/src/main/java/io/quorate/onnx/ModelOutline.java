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
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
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

  /** The number of classes, by the output of a ZipMap node or of an Identity node behind one. */
  private final Map<String, Long> classes = new HashMap<>();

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

  /** The files with weights that the model names, and that are not beside it. */
  static List<String> missingWeights(Path model) throws IOException {
    String folder = model.toAbsolutePath().toFile().getParent();
    try (InputStream content = Files.newInputStream(model)) {
      return of(content).weightFiles.stream()
          .filter(name -> !new File(folder, name).exists())
          .sorted()
          .toList();
    }
  }

  /** The number of classes in an output of maps; -1 if no ZipMap of the main graph lists them. */
  long classes(String output) {
    return classes.getOrDefault(output, -1L);
  }

  private void readGraph() throws IOException {
    Field initializer = () -> read(Map.of(13, this::readExternalData));
    read(Map.of(1, this::readNode, 5, initializer, 11, this::readPort, 12, this::readPort));
  }

  /** Nodes are sorted topologically, so a node's input is known before the node. */
  private void readNode() throws IOException {
    StringBuilder input = new StringBuilder();
    StringBuilder output = new StringBuilder();
    StringBuilder operator = new StringBuilder();
    AtomicLong labels = new AtomicLong();
    Field attribute = () -> labels.addAndGet(countListEntries());
    read(Map.of(1, textInto(input), 2, textInto(output), 4, textInto(operator), 5, attribute));
    if (operator.toString().equals("ZipMap") && labels.get() > 0) {
      classes.put(output.toString(), labels.get());
    } else if (operator.toString().equals("Identity") && classes(input.toString()) > 0) {
      classes.put(output.toString(), classes(input.toString()));
    }
  }

  /** Counts the integers (field 8, which may be packed) and texts (field 9) of an attribute. */
  private long countListEntries() throws IOException {
    long count = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      int field = WireFormat.getTagFieldNumber(tag);
      if (field == 8 && WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        int outer = in.pushLimit(in.readRawVarint32());
        for (; !in.isAtEnd(); count++) {
          in.readRawVarint64();
        }
        in.popLimit(outer);
      } else {
        count += field == 8 || field == 9 ? 1 : 0;
        in.skipField(tag);
      }
    }
    return count;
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
