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
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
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
  private final List<RowWiseGraphCheck.Node> nodes = new ArrayList<>();

  /** The number of dimensions of each initializer. */
  private final Map<String, Long> weightRanks = new HashMap<>();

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
      outline.nodes.clear();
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

  /** Returns whether the operators of the graph prove that no row affects another. */
  boolean isRowWise() {
    return RowWiseGraphCheck.passes(nodes, weightRanks);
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
    read(
        Map.of(
            1, this::readNode, 5, this::readInitializer, 11, this::readPort, 12, this::readPort));
  }

  private void readInitializer() throws IOException {
    StringBuilder name = new StringBuilder();
    List<Long> dimensions = new ArrayList<>();
    read(Map.of(8, textInto(name), 13, this::readExternalData), Map.of(1, dimensions::add));
    weightRanks.put(name.toString(), (long) dimensions.size());
  }

  /** Nodes are sorted topologically, so a node's input is known before the node. */
  private void readNode() throws IOException {
    List<String> inputs = new ArrayList<>();
    List<String> outputs = new ArrayList<>();
    StringBuilder operator = new StringBuilder();
    StringBuilder domain = new StringBuilder();
    Map<String, Long> integers = new HashMap<>();
    AtomicLong labels = new AtomicLong();
    Field input = () -> inputs.add(readText());
    Field output = () -> outputs.add(readText());
    Field attribute = () -> readAttribute(integers, labels);
    read(Map.of(1, input, 2, output, 4, textInto(operator), 5, attribute, 7, textInto(domain)));
    String type = operator.toString();
    nodes.add(new RowWiseGraphCheck.Node(domain.toString(), type, inputs, outputs, integers));
    if (inputs.isEmpty() || outputs.isEmpty()) {
      return;
    }
    if (type.equals("ZipMap") && labels.get() > 0) {
      classes.put(outputs.get(0), labels.get());
    } else if (type.equals("Identity") && classes(inputs.get(0)) > 0) {
      classes.put(outputs.get(0), classes(inputs.get(0)));
    }
  }

  /** Stores an attribute's single integer, and counts the entries of a list. */
  private void readAttribute(Map<String, Long> integers, AtomicLong listEntries)
      throws IOException {
    StringBuilder name = new StringBuilder();
    // A writer of proto3 omits a value of 0.
    AtomicLong single = new AtomicLong();
    read(
        Map.of(1, textInto(name), 9, listEntries::incrementAndGet),
        Map.of(3, single::set, 8, entry -> listEntries.incrementAndGet()));
    integers.put(name.toString(), single.get());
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
    return () -> text.replace(0, text.length(), readText());
  }

  private String readText() throws IOException {
    byte[] bytes = in.readRawBytes(Math.min(MAX_TEXT_BYTES, in.getBytesUntilLimit()));
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private void read(Map<Integer, Field> fields) throws IOException {
    read(fields, Map.of());
  }

  /**
   * Reads the given fields of the current message, and skips all others.
   *
   * @param integers receive each value of a field of integers, which may be packed
   */
  private void read(Map<Integer, Field> fields, Map<Integer, LongConsumer> integers)
      throws IOException {
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      int type = WireFormat.getTagWireType(tag);
      LongConsumer integer = integers.get(WireFormat.getTagFieldNumber(tag));
      Field field =
          integer == null
              ? fields.get(WireFormat.getTagFieldNumber(tag))
              : () -> readPacked(integer);
      if (integer != null && type == WireFormat.WIRETYPE_VARINT) {
        integer.accept(in.readRawVarint64());
      } else if (field != null && type == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        int outer = in.pushLimit(in.readRawVarint32());
        field.read();
        in.skipRawBytes(in.getBytesUntilLimit());
        in.popLimit(outer);
      } else {
        in.skipField(tag);
      }
    }
  }

  private void readPacked(LongConsumer integers) throws IOException {
    while (!in.isAtEnd()) {
      integers.accept(in.readRawVarint64());
    }
  }
}
