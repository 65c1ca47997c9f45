package io.quorate.onnx;

import com.google.protobuf.InvalidProtocolBufferException;
import io.quorate.onnx.OnnxProtoReader.Field;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The facts in a model's file that the runtime does not report. Reading them skips the weights.
 * Field numbers are those of {@code onnx.proto}.
 */
final class ModelOutline {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);
  private static final Set<String> STANDARD_DOMAINS = Set.of("", "ai.onnx");
  private static final int FLOAT = 1;
  private static final int INT32 = 6;
  private static final int INT64 = 7;
  private static final int BOOL = 9;

  /** Floats count as integers up to this size, so that their products are exact. */
  private static final int MAX_WHOLE_FLOAT = 4_096;

  private final OnnxProtoReader in;
  private final SortedSet<String> weightFiles = new TreeSet<>();
  private final Set<String> unranked = new HashSet<>();
  private final List<OnnxNode> nodes = new ArrayList<>();
  private final Map<String, SymbolicTensor> weights = new HashMap<>();
  private long opset;

  private ModelOutline(InputStream model) {
    this.in = new OnnxProtoReader(model);
  }

  static ModelOutline of(InputStream model) throws IOException {
    ModelOutline outline = new ModelOutline(model);
    try {
      outline.in.read(
          Map.of(7, outline::readGraph, 8, outline::readOpset, 25, outline::readFunction));
    } catch (InvalidProtocolBufferException e) {
      // The runtime reports a damaged file, and reads its own format, which has a single file.
      log.debug("model is not a protocol buffer", e);
      outline.nodes.clear();
    }
    return outline;
  }

  static ModelOutline of(Path model) throws IOException {
    try (InputStream content = Files.newInputStream(model)) {
      return of(content);
    }
  }

  /** The size of a model and of the files with its weights. */
  static long totalBytes(Path model) throws IOException {
    File file = model.toAbsolutePath().toFile();
    return file.length()
        + of(model).weightFiles.stream()
            .mapToLong(name -> new File(file.getParent(), name).length())
            .sum();
  }

  /** The operators of the main graph, in topological order; empty if the file is unreadable. */
  List<OnnxNode> nodes() {
    return nodes;
  }

  /** The initializers of the main graph. */
  Map<String, SymbolicTensor> weights() {
    return weights;
  }

  /** The version of the standard operators. */
  long opset() {
    return opset;
  }

  /** The files with weights that the model names, relative to its folder. */
  SortedSet<String> weightFiles() {
    return weightFiles;
  }

  /** Returns false for an input or output without a shape, which the runtime calls a scalar. */
  boolean declaresShape(String port) {
    return !unranked.contains(port);
  }

  /** The most values that a dense layer takes or gives for one row; 0 without such layers. */
  long widestLayer() {
    return nodes.stream()
        .filter(node -> node.operator().equals("MatMul") || node.operator().equals("Gemm"))
        .flatMap(node -> node.inputs().stream())
        .filter(weights::containsKey)
        .flatMap(name -> weights.get(name).shape().stream())
        .mapToLong(Dimension::value)
        .max()
        .orElse(0);
  }

  private void readOpset() throws IOException {
    StringBuilder domain = new StringBuilder();
    AtomicLong version = new AtomicLong();
    in.read(Map.of(1, in.textInto(domain)), Map.of(2, version::set));
    if (STANDARD_DOMAINS.contains(domain.toString())) {
      opset = version.get();
    }
  }

  private void readGraph() throws IOException {
    Field node = () -> nodes.add(readNode());
    Field initializer =
        () -> {
          StringBuilder name = new StringBuilder();
          SymbolicTensor tensor = readTensor(name);
          weights.put(name.toString(), tensor);
        };
    in.read(
        Map.of(
            1, node, 5, initializer, 11, this::readPort, 12, this::readPort, 15, this::findSparse));
  }

  // Subgraphs, functions and sparse tensors matter only for the files that they name.
  private void readSubgraph() throws IOException {
    in.read(Map.of(1, this::readNode, 5, this::findTensor, 15, this::findSparse));
  }

  private void readFunction() throws IOException {
    in.read(Map.of(7, this::readNode));
  }

  private void findSparse() throws IOException {
    in.read(Map.of(1, this::findTensor, 2, this::findTensor));
  }

  private void findTensor() throws IOException {
    in.read(Map.of(13, this::readExternalData));
  }

  private SymbolicTensor readTensor(StringBuilder name) throws IOException {
    List<Dimension> shape = new ArrayList<>();
    List<Dimension> elements = new ArrayList<>();
    AtomicLong type = new AtomicLong();
    AtomicReference<byte[]> raw = new AtomicReference<>(new byte[0]);
    Field bytes = () -> raw.set(in.readBytes(Long.BYTES * SymbolicTensor.MAX_ELEMENTS));
    LongConsumer element =
        value -> {
          if (elements.size() < SymbolicTensor.MAX_ELEMENTS) {
            elements.add(Dimension.of(value));
          }
        };
    in.read(
        Map.of(4, bytes, 8, in.textInto(name), 9, bytes, 13, this::readExternalData),
        Map.of(1, size -> shape.add(Dimension.of(size)), 2, type::set, 5, element, 7, element));
    SymbolicTensor tensor = SymbolicTensor.of(shape);
    int width = type.get() == INT64 ? Long.BYTES : type.get() == BOOL ? 1 : Integer.BYTES;
    if (tensor.rank() > 1 || !Set.of(FLOAT, INT32, INT64, BOOL).contains(type.intValue())) {
      return tensor;
    }
    ByteBuffer data = ByteBuffer.wrap(raw.get()).order(ByteOrder.LITTLE_ENDIAN);
    while (data.remaining() >= width) {
      elements.add(elementOf(type.intValue(), data));
    }
    return tensor.withElements(
        Optional.of(elements).filter(all -> tensor.fromEnd(1).is(all.size())));
  }

  private static Dimension elementOf(int type, ByteBuffer data) {
    if (type != FLOAT) {
      return Dimension.of(
          type == INT64 ? data.getLong() : type == INT32 ? data.getInt() : data.get());
    }
    float value = data.getFloat();
    return Math.abs(value) <= MAX_WHOLE_FLOAT && value == Math.rint(value)
        ? Dimension.of((long) value)
        : Dimension.unknown();
  }

  private OnnxNode readNode() throws IOException {
    List<String> inputs = new ArrayList<>();
    List<String> outputs = new ArrayList<>();
    StringBuilder operator = new StringBuilder();
    StringBuilder domain = new StringBuilder();
    Map<String, OnnxNode.Attribute> attributes = new HashMap<>();
    Field input = () -> inputs.add(in.readText());
    Field output = () -> outputs.add(in.readText());
    Field attribute = () -> readAttribute(attributes);
    in.read(
        Map.of(
            1, input, 2, output, 4, in.textInto(operator), 5, attribute, 7, in.textInto(domain)));
    String prefix = STANDARD_DOMAINS.contains(domain.toString()) ? "" : domain + ".";
    return new OnnxNode(prefix + operator, inputs, outputs, attributes);
  }

  private void readAttribute(Map<String, OnnxNode.Attribute> attributes) throws IOException {
    StringBuilder name = new StringBuilder();
    List<Long> integers = new ArrayList<>();
    List<String> texts = new ArrayList<>();
    AtomicInteger count = new AtomicInteger();
    AtomicReference<SymbolicTensor> tensor = new AtomicReference<>();
    // The lists of a forest have millions of entries. The name may follow its list.
    BooleanSupplier keepsNext =
        () ->
            count.incrementAndGet() <= SymbolicTensor.MAX_ELEMENTS
                || name.isEmpty()
                || name.indexOf(ClassNameFinder.ATTRIBUTE_PREFIX) == 0;
    LongConsumer integer =
        value -> {
          if (keepsNext.getAsBoolean()) {
            integers.add(value);
          }
        };
    Field text =
        () -> {
          if (keepsNext.getAsBoolean()) {
            texts.add(in.readText());
          }
        };
    in.read(
        Map.ofEntries(
            Map.entry(1, in.textInto(name)),
            Map.entry(4, text),
            Map.<Integer, Field>entry(5, () -> tensor.set(readTensor(new StringBuilder()))),
            Map.<Integer, Field>entry(6, this::readSubgraph),
            Map.entry(9, text),
            Map.<Integer, Field>entry(10, this::findTensor),
            Map.<Integer, Field>entry(11, this::readSubgraph),
            Map.<Integer, Field>entry(22, this::findSparse)),
        Map.of(3, integer, 8, integer));
    attributes.put(
        name.toString(),
        new OnnxNode.Attribute(integers, texts, count.get(), Optional.ofNullable(tensor.get())));
  }

  private void readExternalData() throws IOException {
    StringBuilder key = new StringBuilder();
    StringBuilder value = new StringBuilder();
    in.read(Map.of(1, in.textInto(key), 2, in.textInto(value)));
    if (key.toString().equals("location")) {
      weightFiles.add(value.toString());
    }
  }

  private void readPort() throws IOException {
    StringBuilder name = new StringBuilder();
    AtomicBoolean hasShape = new AtomicBoolean();
    Field shape = () -> hasShape.set(true);
    Field tensorType = () -> in.read(Map.of(2, shape));
    Field type = () -> in.read(Map.of(1, tensorType));
    in.read(Map.of(1, in.textInto(name), 2, type));
    if (!hasShape.get()) {
      unranked.add(name.toString());
    }
  }
}
