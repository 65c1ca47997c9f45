package io.quorate.pytorch;

import ai.djl.pytorch.engine.PtSymbolBlock;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Weights;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.IntToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * The modules and buffers in a TorchScript file. DJL exposes neither, and sets one mode for all
 * modules.
 *
 * <p>A module is <i>frozen</i> if it has parameters and none of them is trained, if it was saved in
 * inference mode within a network in training mode, or if it is a part of a frozen module.
 */
final class ScriptArchive implements AutoCloseable {
  /** The attribute by which a frozen module ignores the training mode. */
  private static final String MARK = "keeps_inference_mode";

  private static final Pattern CLASS =
      Pattern.compile("(?m)^class (\\w+)\\(Module\\):\\n((?:[ \\n].*+\\n?)*+)");
  private static final int MAX_DEPTH = 200;

  /**
   * A tensor of floats that is no parameter.
   *
   * @param statistic true if training mode updates it, as in batch normalisation
   */
  record Buffer(
      String name, List<Integer> shape, float[] values, boolean frozen, boolean statistic) {}

  /** A tensor of integers or booleans, such as {@code num_batches_tracked} or a mask. */
  record IntegerBuffer(String name, List<Integer> shape, long[] values) {}

  /** The buffers of a script, or of all scripts in a network. */
  record Buffers(List<Buffer> floats, List<IntegerBuffer> integers) {
    Buffers() {
      this(new ArrayList<>(), new ArrayList<>());
    }
  }

  /** A module, whose attributes are by name. */
  private record Node(
      String path,
      String code,
      Map<String, Object> attributes,
      int trainingOffset,
      List<Node> children) {
    boolean is(String attribute) {
      return Boolean.TRUE.equals(attributes.get(attribute));
    }

    /** The arguments of {@code _rebuild_tensor_v2} for each tensor in a list of the class. */
    Map<String, List<Object>> tensors(String list) {
      String names =
          code.lines().filter(line -> line.startsWith("  " + list)).findFirst().orElse("");
      Map<String, List<Object>> tensors = new LinkedHashMap<>();
      attributes.forEach((name, value) -> {
        if (names.contains('"' + name + '"')
            && value instanceof PickleReader.Call call
            && "torch._utils._rebuild_tensor_v2".equals(call.function)) {
          tensors.put(name, items(call.arguments));
        }
      });
      return tensors;
    }

    /** For each parameter of this module and its parts, whether it is trained. */
    Stream<Object> trained() {
      return Stream.concat(
          tensors("__parameters__").values().stream().map(tensor -> tensor.get(4)),
          children.stream().flatMap(Node::trained));
    }
  }

  private final ZipFile zip;
  private final String folder;
  private final Map<String, String> classes = new HashMap<>();
  private final List<Node> modules = new ArrayList<>();
  private final Set<Node> frozen = Collections.newSetFromMap(new IdentityHashMap<>());

  private ScriptArchive(ZipFile zip) throws IOException {
    this.zip = zip;
    String first = zip.stream().findFirst().map(ZipEntry::getName).orElse("");
    this.folder = first.substring(0, first.indexOf('/') + 1);
    for (ZipEntry entry : Collections.list(zip.entries())) {
      if (isCode(entry)) {
        String name = entry.getName();
        String prefix =
            name.substring((folder + "code/").length(), name.length() - 2).replace('/', '.');
        CLASS
            .matcher(new String(read(name), StandardCharsets.UTF_8))
            .results()
            .forEach(found -> classes.put(prefix + found.group(1), found.group(2)));
      }
    }
    Node root =
        node("", PickleReader.read(read(folder + "data.pkl")), 0)
            .orElseThrow(() -> new IOException("data.pkl contains no module"));
    visit(root, root.is("training"), false);
  }

  static ScriptArchive open(Path file) throws IOException {
    ZipFile zip = new ZipFile(file.toFile());
    try {
      return new ScriptArchive(zip);
    } catch (IOException | RuntimeException e) {
      zip.close();
      throw e;
    }
  }

  /** Adds the present buffers of a loaded script, with {@code prefix} before their names. */
  static void addBuffers(PtSymbolBlock script, String prefix, Buffers all) {
    try {
      Path file = Files.createTempFile("script", ".pt");
      try {
        ScriptSource.writeScript(script, file);
        try (ScriptArchive archive = open(file)) {
          archive.addBuffers(prefix, all);
        }
      } finally {
        Files.delete(file);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(
          "the buffers of a script cannot be read: " + e.getMessage(), e);
    }
  }

  private boolean isCode(ZipEntry entry) {
    return entry.getName().startsWith(folder + "code/") && entry.getName().endsWith(".py");
  }

  private byte[] read(String name) throws IOException {
    ZipEntry entry = zip.getEntry(name);
    if (entry == null) {
      throw new IOException("the archive has no " + name);
    }
    try (InputStream in = zip.getInputStream(entry)) {
      return in.readAllBytes();
    }
  }

  private static List<Object> items(Object value) {
    return value instanceof PickleReader.Items items ? items.values : List.of();
  }

  private Optional<Node> node(String path, Object value, int depth) throws IOException {
    if (!(value instanceof PickleReader.Call call
        && call.function instanceof String type
        && classes.containsKey(type))) {
      return Optional.empty();
    }
    if (depth > MAX_DEPTH) {
      throw new IOException("modules are nested more than " + MAX_DEPTH + " deep");
    }
    Map<String, Object> attributes = new LinkedHashMap<>();
    List<Node> children = new ArrayList<>();
    int trainingOffset = -1;
    List<Object> state = items(call.state);
    for (int i = 0; i + 1 < state.size(); i += 2) {
      if (state.get(i) instanceof PickleReader.Key key) {
        attributes.put(key.text(), state.get(i + 1));
        trainingOffset = key.text().equals("training") ? key.offset() : trainingOffset;
        node(path + key.text() + ".", state.get(i + 1), depth + 1).ifPresent(children::add);
      }
    }
    return Optional.of(new Node(path, classes.get(type), attributes, trainingOffset, children));
  }

  private void visit(Node node, boolean rootTrains, boolean withinFrozen) {
    modules.add(node);
    if (withinFrozen
        || node.is(MARK)
        || (rootTrains && node.trainingOffset >= 0 && !node.is("training"))
        || node.trained().distinct().toList().equals(List.of(false))) {
      frozen.add(node);
    }
    node.children.forEach(child -> visit(child, rootTrains, frozen.contains(node)));
  }

  private void addBuffers(String prefix, Buffers all) throws IOException {
    for (Node node : modules) {
      boolean normalises = node.code.contains("_norm") && node.code.contains("self.training");
      for (Map.Entry<String, List<Object>> tensor : node.tensors("__buffers__").entrySet()) {
        List<Object> arguments = tensor.getValue();
        List<Object> storage = items(arguments.get(0));
        String name = prefix + node.path + tensor.getKey();
        List<Integer> shape = numbers(arguments.get(2));
        int[] places =
            places(((Long) arguments.get(1)).intValue(), shape, numbers(arguments.get(3)));
        ByteBuffer bytes =
            ByteBuffer.wrap(read(folder + "data/" + ((PickleReader.Key) storage.get(2)).text()))
                .order(ByteOrder.LITTLE_ENDIAN);
        if (storage.get(1).equals("torch.FloatStorage")) {
          float[] values = new float[places.length];
          for (int i = 0; i < values.length; i++) {
            values[i] = bytes.getFloat(Float.BYTES * places[i]);
          }
          boolean isFrozen = frozen.contains(node);
          all.floats.add(new Buffer(name, shape, values, isFrozen, normalises && !isFrozen));
        } else {
          integerReader(storage.get(1), bytes)
              .map(reader -> Arrays.stream(places).mapToLong(reader).toArray())
              .ifPresent(values -> all.integers.add(new IntegerBuffer(name, shape, values)));
        }
      }
    }
  }

  private static Optional<IntToLongFunction> integerReader(Object type, ByteBuffer bytes) {
    return Optional.ofNullable(
        switch (String.valueOf(type)) {
          case "torch.LongStorage" -> at -> bytes.getLong(Long.BYTES * at);
          case "torch.IntStorage" -> at -> bytes.getInt(Integer.BYTES * at);
          case "torch.ShortStorage" -> at -> bytes.getShort(Short.BYTES * at);
          case "torch.CharStorage" -> bytes::get;
          case "torch.ByteStorage", "torch.BoolStorage" -> at -> bytes.get(at) & 0xff;
          default -> null;
        });
  }

  private static List<Integer> numbers(Object tuple) {
    return items(tuple).stream().map(number -> Math.toIntExact((Long) number)).toList();
  }

  /** The index in its storage of each number of a tensor, in row-major order. */
  private static int[] places(int offset, List<Integer> shape, List<Integer> strides) {
    int[] places = new int[shape.stream().reduce(1, Math::multiplyExact)];
    for (int i = 0; i < places.length; i++) {
      int at = offset;
      int rest = i;
      for (int axis = shape.size() - 1; axis >= 0; axis--) {
        at += rest % shape.get(axis) * strides.get(axis);
        rest /= shape.get(axis);
      }
      places[i] = at;
    }
    return places;
  }

  /**
   * Writes a copy whose buffers of floats have the values in {@code weights}, where it has them.
   */
  void writeWith(Weights weights, Path file) throws IOException {
    Map<String, ByteBuffer> changed = new HashMap<>();
    for (Node node : modules) {
      for (Map.Entry<String, List<Object>> tensor : node.tensors("__buffers__").entrySet()) {
        List<Object> arguments = tensor.getValue();
        List<Object> storage = items(arguments.get(0));
        String name = node.path + tensor.getKey();
        if (storage.get(1).equals("torch.FloatStorage") && weights.contains(name)) {
          String entry = folder + "data/" + ((PickleReader.Key) storage.get(2)).text();
          if (!changed.containsKey(entry)) {
            changed.put(entry, ByteBuffer.wrap(read(entry)).order(ByteOrder.LITTLE_ENDIAN));
          }
          List<Integer> shape = numbers(arguments.get(2));
          float[] values =
              weights.parameters(
                  new ParameterLayout(List.of(new ParameterLayout.Entry(name, shape, 0))));
          int[] places =
              places(((Long) arguments.get(1)).intValue(), shape, numbers(arguments.get(3)));
          for (int i = 0; i < places.length; i++) {
            changed.get(entry).putFloat(Float.BYTES * places[i], values[i]);
          }
        }
      }
    }
    try (ZipOutputStream out =
        new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(file)))) {
      out.setLevel(0);
      for (ZipEntry entry : Collections.list(zip.entries())) {
        String name = entry.getName();
        out.putNextEntry(new ZipEntry(name));
        out.write(changed.containsKey(name) ? changed.get(name).array() : read(name));
      }
    }
  }

  /** The entries that define the network, without the archive's folder and debug information. */
  List<String> entries() {
    return zip.stream()
        .map(entry -> entry.getName().substring(folder.length()))
        .filter(name -> !name.endsWith(".debug_pkl") && !name.endsWith("serialization_id"))
        .sorted()
        .toList();
  }

  /** Reads one of the {@link #entries}. */
  byte[] content(String entry) throws IOException {
    return read(folder + entry);
  }

  /** The {@link #entries} that hold only tensors of floats that {@code weights} has too. */
  Set<String> entriesIn(Weights weights) {
    Map<String, Boolean> covered = new HashMap<>();
    for (Node node : modules) {
      for (String list : List.of("__parameters__", "__buffers__")) {
        for (Map.Entry<String, List<Object>> tensor : node.tensors(list).entrySet()) {
          List<Object> storage = items(tensor.getValue().get(0));
          covered.merge(
              "data/" + ((PickleReader.Key) storage.get(2)).text(),
              storage.get(1).equals("torch.FloatStorage")
                  && weights.contains(node.path + tensor.getKey()),
              Boolean::logicalAnd);
        }
      }
    }
    covered.values().removeIf(isCovered -> !isCovered);
    return covered.keySet();
  }

  /** Returns whether a frozen module would follow the training mode. */
  boolean needsMarks() {
    return modules.stream().noneMatch(node -> node.attributes.containsKey(MARK))
        && modules.stream()
            .anyMatch(node -> frozen.contains(node) && node.code.contains("self.training"));
  }

  /** Writes a copy in which frozen modules always run in inference mode. */
  void writeMarked(Path file) throws IOException {
    try (ZipOutputStream out =
        new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(file)))) {
      out.setLevel(0);
      for (ZipEntry entry : Collections.list(zip.entries())) {
        String name = entry.getName();
        // The positions in the debug information would be wrong.
        if (!name.endsWith(".debug_pkl")) {
          out.putNextEntry(new ZipEntry(name));
          out.write(
              isCode(entry)
                  ? markedCode(name)
                  : name.equals(folder + "data.pkl") ? markedData(name) : read(name));
        }
      }
    }
  }

  private byte[] markedCode(String name) throws IOException {
    return CLASS
        .matcher(new String(read(name), StandardCharsets.UTF_8))
        .replaceAll(found ->
            Matcher.quoteReplacement(
                found
                    .group()
                    .replace(
                        "\n  training : bool\n", "\n  training : bool\n  " + MARK + " : bool\n")
                    .replaceAll(
                        "\\bself\\.training\\b", "(self.training and not self." + MARK + ")")))
        .getBytes(StandardCharsets.UTF_8);
  }

  private byte[] markedData(String name) throws IOException {
    byte[] data = read(name);
    SortedMap<Integer, Boolean> marks = new TreeMap<>();
    modules.stream()
        .filter(node -> node.trainingOffset >= 0)
        .forEach(
            node -> marks.merge(node.trainingOffset, frozen.contains(node), Boolean::logicalOr));
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    int from = 0;
    for (Map.Entry<Integer, Boolean> mark : marks.entrySet()) {
      out.write(data, from, mark.getKey() - from);
      from = mark.getKey();
      out.write(new byte[] {'X', (byte) MARK.length(), 0, 0, 0});
      out.write(MARK.getBytes(StandardCharsets.UTF_8));
      out.write(mark.getValue() ? 0x88 : 0x89);
    }
    out.write(data, from, data.length - from);
    return out.toByteArray();
  }

  @Override
  public void close() throws IOException {
    zip.close();
  }
}
