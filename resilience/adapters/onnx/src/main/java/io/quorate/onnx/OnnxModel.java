package io.quorate.onnx;

import ai.onnxruntime.NodeInfo;
import ai.onnxruntime.OnnxJavaType;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * A model in ONNX format, as frameworks export it: any number of inputs and outputs of the usual
 * types, with a fixed or a variable number of rows, in one file or in two.
 *
 * <p>A model that was exported for a fixed number of rows gets that number: missing rows are copies
 * of a given row, and more rows are computed in several steps. If the rows affect each other, as
 * the steps of a sequence do, any other number is refused. Requests whose rows differ in shape,
 * such as texts of different length, are computed separately. So are those of a model whose outputs
 * do not have one row for each row of the input, such as the objects found in all images.
 *
 * <p>A request of more than 65,536 independent rows is computed in steps, unless the batch size is
 * 1. Working memory is kept while requests of a similar size keep coming. An answer may take an
 * eighth of the heap.
 *
 * <p>An output that maps classes to probabilities, scikit-learn's ZipMap, becomes a matrix with one
 * column for each class in ascending order, as {@code predict_proba} returns it. Thread-safe.
 */
public final class OnnxModel implements Model<Tensors, Tensors> {
  private static final OrtEnvironment RUNTIME = OrtLibraryLoader.load();
  private static final String WEIGHTS_FOLDER =
      "session.model_external_initializers_file_folder_path";
  private static final int CORES = Math.min(1_024, Runtime.getRuntime().availableProcessors());

  /** No request of up to this many rows is answered in steps. */
  private static final int WHOLE_ROWS = 65_536;

  /** A longer request is computed alone: a batch would gain no time, and multiply its memory. */
  private static final int JOINED_ROWS = 1_024;

  /** Further combinations of requested outputs get all outputs. */
  private static final int MAX_SELECTIONS = 256;

  /** Some outputs, with the tests of their rows. A test says nothing about other outputs. */
  private record OutputSelection(
      Set<String> names,
      VerifiedRequestBatcher together,
      RowIndependenceCheck fixed,
      LargeRequestSplitter steps) {
    OutputSelection(String source, Set<String> names) {
      this(
          names,
          new VerifiedRequestBatcher(source),
          new RowIndependenceCheck(),
          new LargeRequestSplitter(RealTime.clock(), OutputSizeLimit.OF_HEAP));
    }
  }

  private final ArenaSession session;
  private final Map<String, TensorInfo> inputs;
  private final Map<String, Signature.Port> outputs = new LinkedHashMap<>();
  private final Signature signature;
  private final long bytes;

  /** The number of rows for which the model was exported; 0 for any number. */
  private final int fixedRows;

  /** True if inputs and outputs have the same number of rows, as far as the model declares it. */
  private final boolean joins;

  /** The model's file or size, for the log. */
  private final String source;

  private final OutputSelection allOutputs;
  private final Map<Set<String>, OutputSelection> selections = new ConcurrentHashMap<>();

  // Set before the model is shared.
  private boolean keepsHalves;
  private boolean omitsOutputs;
  private OptionalInt ownBatchRows = OptionalInt.empty();

  /** True if a batcher calls this model directly. A wrapper may read any output. */
  private volatile boolean hasBatcher;

  /** True once the batch size is known to be 1. */
  private volatile boolean keepsRequestsWhole;

  /** True if the model takes texts apart, and would misread the encoding of Java's binding. */
  private final boolean readsCharacters;

  private OnnxModel(
      String source, OrtSession session, ModelOutline outline, long bytes, boolean readsCharacters)
      throws OrtException {
    this.readsCharacters = readsCharacters;
    this.source = source;
    this.bytes = bytes;
    this.inputs = tensors(session.getInputInfo().values());
    for (NodeInfo node : session.getOutputInfo().values()) {
      outputs.put(
          node.getName(),
          ZipMapConverter.isZipMap(node.getInfo())
              ? new Signature.Port(
                  node.getName(), Tensor.Type.FP32, List.of(-1L, outline.classes(node.getName())))
              : port(node.getName(), tensor("output", node), outline));
    }
    if (inputs.isEmpty()) {
      throw new IllegalArgumentException("it has no inputs.");
    }
    inputs.forEach(OrtTensorConverter::requireCreatable);
    List<Signature.Port> ports = new ArrayList<>();
    inputs.forEach((name, info) -> ports.add(port(name, info, outline)));
    this.signature = new Signature("onnx_onnxv1", ports, List.copyOf(outputs.values()));
    long rows = rowsOf(inputs.values().iterator().next());
    boolean alike =
        rows != 0
            && inputs.values().stream().allMatch(info -> rowsOf(info) == rows)
            && outputs.values().stream()
                .allMatch(port -> port.isRanked() && port.shape().indexOf(rows) == 0);
    this.joins = alike;
    this.fixedRows = alike && rows > 0 ? Math.toIntExact(rows) : 0;
    this.session = new ArenaSession(RUNTIME, session, inputs);
    this.allOutputs = new OutputSelection(source, outputs.keySet());
  }

  /**
   * Opens a model by its path. Weights in a second file are found beside it.
   *
   * @throws IllegalArgumentException if the runtime cannot read the model, or if an input or output
   *     is neither a tensor nor a ZipMap
   */
  public static OnnxModel open(Path path) {
    if (!Files.isReadable(path)) {
      throw new IllegalArgumentException("model " + path + " does not exist or cannot be read");
    }
    if (path.getFileSystem() != FileSystems.getDefault()) {
      throw new IllegalArgumentException(
          "model "
              + path.toUri()
              + " must be an ordinary file; open a model in a jar by its bytes");
    }
    return open(
        "the model " + path,
        ", which must be a complete ONNX file",
        new Opening() {
          @Override
          public OrtSession open(OrtSession.SessionOptions options)
              throws OrtException, IOException {
            List<String> missing = ModelOutline.missingWeights(path);
            if (!missing.isEmpty()) {
              throw new IOException("its weights are missing; put " + missing + " beside it");
            }
            options.addConfigEntry(WEIGHTS_FOLDER, path.toAbsolutePath().getParent().toString());
            return RUNTIME.createSession(path.toString(), options);
          }

          @Override
          public long fileBytes() throws IOException {
            return ModelOutline.totalBytes(path);
          }

          @Override
          public InputStream stream() throws IOException {
            return Files.newInputStream(path);
          }

          @Override
          public ByteBuffer content() throws IOException {
            try (FileChannel file = FileChannel.open(path)) {
              return file.map(FileChannel.MapMode.READ_ONLY, 0, file.size());
            }
          }

          @Override
          public boolean mayBeIncomplete(Exception failure) {
            return failure instanceof IOException
                || (failure instanceof OrtException refusal
                    && refusal.getCode() == OrtException.OrtErrorCode.ORT_INVALID_PROTOBUF);
          }
        });
  }

  /**
   * Opens a model from memory.
   *
   * @throws IllegalArgumentException as {@link #open(Path)}
   */
  public static OnnxModel open(byte[] model) {
    return open(
        "a model of " + model.length + " bytes",
        " (if its weights are in a second file, open it by its path, or export it in"
            + " one file; PyTorch: external_data=False)",
        new Opening() {
          @Override
          public OrtSession open(OrtSession.SessionOptions options) throws OrtException {
            return RUNTIME.createSession(model, options);
          }

          @Override
          public long fileBytes() {
            return model.length;
          }

          @Override
          public InputStream stream() {
            return new ByteArrayInputStream(model);
          }

          @Override
          public ByteBuffer content() {
            return ByteBuffer.wrap(model);
          }
        });
  }

  private interface Opening {
    OrtSession open(OrtSession.SessionOptions options) throws OrtException, IOException;

    long fileBytes() throws IOException;

    InputStream stream() throws IOException;

    ByteBuffer content() throws IOException;

    /** Returns whether a missing part of the model can explain the failure. */
    default boolean mayBeIncomplete(Exception failure) {
      return true;
    }
  }

  /** The runtime's message comes last, since it can be long and a registry shortens the text. */
  private static OnnxModel open(String model, String advice, Opening opening) {
    OrtSession session = null;
    try (OrtSession.SessionOptions options = new OrtSession.SessionOptions();
        InputStream stream = opening.stream();
        NativeMemoryMeter memory = new NativeMemoryMeter()) {
      // Cores are shared by concurrent batches, which scales better than threads within a batch.
      options.setIntraOpNumThreads(1);
      // Weights in the arena would keep its blocks from being freed.
      options.addConfigEntry("session.use_device_allocator_for_initializers", "1");
      // The runtime would keep a memory pattern for each shape that it has seen.
      options.setMemoryPatternOptimization(false);
      session = opening.open(options);
      boolean readsCharacters = false;
      if (hasTexts(session)) {
        ModelTextRecoder texts = ModelTextRecoder.of(opening.content());
        readsCharacters = texts.readsCharacters();
        if (texts.recoded().isPresent()) {
          OrtSession original = session;
          session = RUNTIME.createSession(texts.recoded().orElseThrow(), options);
          ArenaSession.close(original);
        }
      }
      long bytes = Math.max(memory.grownBytes(), opening.fileBytes());
      return new OnnxModel(model, session, ModelOutline.of(stream), bytes, readsCharacters);
    } catch (OrtException | IOException | RuntimeException e) {
      ArenaSession.close(session);
      String subject = opening.mayBeIncomplete(e) ? model + advice : model;
      throw new IllegalArgumentException("cannot load " + subject + ": " + e.getMessage(), e);
    }
  }

  private static boolean hasTexts(OrtSession session) throws OrtException {
    return Stream.concat(
            session.getInputInfo().values().stream(), session.getOutputInfo().values().stream())
        .anyMatch(
            node -> node.getInfo() instanceof TensorInfo info && info.type == OnnxJavaType.STRING);
  }

  private static Map<String, TensorInfo> tensors(Collection<NodeInfo> inputs) {
    Map<String, TensorInfo> tensors = new LinkedHashMap<>();
    inputs.forEach(node -> tensors.put(node.getName(), tensor("input", node)));
    return tensors;
  }

  private static TensorInfo tensor(String kind, NodeInfo node) {
    if (node.getInfo() instanceof TensorInfo info) {
      return info;
    }
    throw new IllegalArgumentException(
        kind + " " + node.getName() + " must be a tensor, is " + node.getInfo() + ".");
  }

  /** The first dimension: a number of rows, -1 for any, 0 without dimensions. */
  private static long rowsOf(TensorInfo info) {
    return info.getShape().length == 0 ? 0 : info.getShape()[0];
  }

  /** The names of the inputs, in the order of the model. */
  public List<String> inputNames() {
    return List.copyOf(inputs.keySet());
  }

  /** The names of the outputs, in the order of the model. */
  public List<String> outputNames() {
    return List.copyOf(outputs.keySet());
  }

  /**
   * Makes outputs of 16-bit floats keep their type, as clients over a network expect. Call it
   * before the first prediction.
   *
   * @return this model
   */
  public OnnxModel withHalfOutputs() {
    keepsHalves = true;
    return this;
  }

  /**
   * Makes a batcher's answers contain only the {@linkplain Tensors#requestedOutputs requested
   * outputs}. Otherwise, only an answer that would be too large omits the others. Call it before
   * the first prediction, and only if no check of a registry reads an output by its name.
   *
   * @return this model
   * @since 0.2.0
   */
  public OnnxModel withRequestedOutputsOnly() {
    omitsOutputs = true;
    return this;
  }

  /**
   * Sets the batch size of this model in place of its server's. With 1, requests are neither joined
   * nor split, unless the model was exported for another number of rows. Call it before the model
   * is served.
   *
   * @param rows at least 1
   * @return this model
   * @since 0.2.0
   */
  public OnnxModel withBatchSize(int rows) {
    if (rows < 1) {
      throw new IllegalArgumentException("rows must be at least 1, was " + rows);
    }
    ownBatchRows = OptionalInt.of(rows);
    keepsRequestsWhole = rows == 1;
    return this;
  }

  @Override
  public int chooseBatchRows(int configured) {
    int rows = ownBatchRows.orElse(configured);
    hasBatcher = true;
    if (rows == 1) {
      keepsRequestsWhole = true;
    }
    return rows;
  }

  @Override
  public Optional<Signature> signature() {
    return Optional.of(signature);
  }

  private static Signature.Port port(String name, TensorInfo info, ModelOutline outline) {
    List<Long> shape = Arrays.stream(info.getShape()).boxed().toList();
    return new Signature.Port(
        name,
        OrtTensorConverter.typeOf(info),
        shape,
        !shape.isEmpty() || outline.declaresShape(name));
  }

  TensorInfo input(String name) {
    return inputs.get(name);
  }

  Signature.Port output(String name) {
    return outputs.get(name);
  }

  @Override
  public void check(Tensors input) {
    if (!input.byName().keySet().equals(new TreeMap<>(inputs).keySet())) {
      throw new IllegalArgumentException(
          "inputs must be " + inputs.keySet() + ", were " + input.byName().keySet());
    }
    input.byName().forEach((name, tensor) -> check(name, tensor, input.rows()));
  }

  private void check(String name, Tensor tensor, int rows) {
    TensorInfo info = inputs.get(name);
    long[] wanted = info.getShape();
    long[] shape = tensor.shape();
    // Some exports, such as that of YOLO with a dynamic size, declare no shape at all.
    boolean fits =
        (wanted.length == 0 || shape.length == wanted.length)
            && tensor.fits(OrtTensorConverter.typeOf(info));
    for (int i = joins ? 1 : 0; i < wanted.length && fits; i++) {
      fits = wanted[i] < 0 || wanted[i] == shape[i];
    }
    if (!fits) {
      throw new IllegalArgumentException(
          "input " + name + " must be " + OrtTensorConverter.text(info) + ", was " + tensor);
    }
    if (fixedRows > 0 && tensor.rows() != rows) {
      throw new IllegalArgumentException(
          "input " + name + " must have " + rows + " rows like the other inputs, was " + tensor);
    }
    if (tensor.values() instanceof byte[][]) {
      throw new IllegalArgumentException(
          "input "
              + name
              + " must be texts in UTF-8, was binary data, which ONNX Runtime for Java cannot"
              + " pass to a model");
    }
    // The native code of the runtime would crash the process.
    if (tensor.values() instanceof String[] texts && Arrays.asList(texts).contains(null)) {
      throw new IllegalArgumentException("input " + name + " must not contain null");
    }
    if (readsCharacters
        && tensor.values() instanceof String[] texts
        && Arrays.stream(texts).anyMatch(ModelTextRecoder::isEncodedDifferently)) {
      throw new IllegalArgumentException(
          "input "
              + name
              + " must not contain NUL or characters above U+FFFF, such as emoji:"
              + " ONNX Runtime for Java cannot pass them to a model that takes texts apart");
    }
  }

  /** One batch for each core. */
  @Override
  public int concurrency() {
    return CORES;
  }

  @Override
  public int rows(Tensors input) {
    // A request of the exported size is one step of the model, however many rows that has.
    return joins && input.rows() != fixedRows ? Math.max(1, input.rows()) : 1;
  }

  /**
   * The native memory by which the process grew while it loaded the model, as measured on Linux. At
   * least the size of the model's files. The working memory of batches is not included.
   */
  @Override
  public long bytes() {
    return bytes;
  }

  /**
   * Computes the answers, each as if its request were alone. Requests are joined only while tests
   * on real batches confirm that. The tests can miss rare effects; see {@link #withBatchSize}.
   *
   * @throws IllegalArgumentException if an input is missing or does not fit, or if the answers
   *     would take more than an eighth of the heap
   * @throws IllegalStateException if an operator of the model fails
   */
  @Override
  public List<Tensors> predict(List<Tensors> requests) {
    return predict(requests, new CompletableFuture<>());
  }

  /** An abandoned computation ends after its current operator, even within a loop. */
  @Override
  public List<Tensors> predict(List<Tensors> requests, CompletionStage<Void> abandoned) {
    requests.forEach(this::check);
    try (OnnxBatchRun run = new OnnxBatchRun()) {
      abandoned.thenRun(run::terminate);
      boolean selects = omitsOutputs && hasBatcher;
      try {
        return compute(run, requests, selects);
      } catch (OutputSizeLimit.OversizedAnswerException e) {
        if (selects || requests.size() > 1 || selectionOf(requests.get(0)).equals(allOutputs)) {
          throw e;
        }
        return compute(run, requests, true);
      }
    }
  }

  /** Joins the requests that need the same outputs, and computes large ones alone. */
  private List<Tensors> compute(OnnxBatchRun run, List<Tensors> requests, boolean selects) {
    List<Tensors> answers = new ArrayList<>(requests);
    Map<OutputSelection, List<Integer>> groups = new LinkedHashMap<>();
    for (int i = 0; i < requests.size(); i++) {
      Tensors request = requests.get(i);
      OutputSelection selection = selects ? selectionOf(request) : allOutputs;
      if (needsSteps(request.rows(), selection)) {
        answers.set(i, selection.steps.compute(step -> computeRows(run, selection, step), request));
      } else if (joins && !keepsRequestsWhole && request.rows() <= JOINED_ROWS) {
        groups.computeIfAbsent(selection, first -> new ArrayList<>()).add(i);
      } else {
        answers.set(i, computeRows(run, selection, request));
      }
    }
    groups.forEach(
        (selection, indexes) -> {
          List<Tensors> group = indexes.stream().map(requests::get).toList();
          Iterator<Tensors> computed =
              selection.together.predict(all -> computeRows(run, selection, all), group).iterator();
          indexes.forEach(i -> answers.set(i, computed.next()));
        });
    return answers;
  }

  /** Selects all outputs for an unknown name, so that the server's error can list them. */
  private OutputSelection selectionOf(Tensors request) {
    List<String> requested = request.requestedOutputs();
    if (requested.isEmpty()
        || !outputs.keySet().containsAll(requested)
        || requested.containsAll(outputs.keySet())) {
      return allOutputs;
    }
    Set<String> names = Set.copyOf(requested);
    return selections.size() < MAX_SELECTIONS
        ? selections.computeIfAbsent(names, first -> new OutputSelection(source, names))
        : selections.getOrDefault(names, allOutputs);
  }

  private boolean needsSteps(int rows, OutputSelection selection) {
    if (!joins || fixedRows > 0 || rows <= LargeRequestSplitter.FIRST_ROWS) {
      return false;
    }
    // An answer whose declared shape is too large is refused after one step, at little cost.
    long rowBytes =
        selection.names.stream()
            .map(outputs::get)
            .mapToLong(OutputSizeLimit::declaredRowBytes)
            .sum();
    return (rows > WHOLE_ROWS && !keepsRequestsWhole)
        || rowBytes > OutputSizeLimit.OF_HEAP.maxBytes() / rows;
  }

  /** Computes in steps, each with the number of rows for which the model was exported. */
  private Tensors computeRows(OnnxBatchRun run, OutputSelection selection, Tensors input) {
    UnaryOperator<Tensors> model = step -> session.compute(run, step, selection.names, keepsHalves);
    int rows = input.rows();
    if (fixedRows == 0 || rows == fixedRows) {
      return model.apply(input);
    }
    TreeMap<String, List<Tensor>> parts = new TreeMap<>();
    // Even a request without rows is computed, since only the answer shows its shape.
    for (int from = 0; from < Math.max(1, rows); from += fixedRows) {
      Tensors step = filled(input, from);
      Tensors output = model.apply(step);
      if (!selection.fixed.holdFor(model, step, output)) {
        String name = input.byName().firstKey();
        throw new IllegalArgumentException(
            "input "
                + name
                + " must be "
                + OrtTensorConverter.text(inputs.get(name))
                + ", was "
                + input.get(name)
                + ": the rows of this model affect each other, so none can be added or split off");
      }
      OutputSizeLimit.OF_HEAP.checkWhole(output, rows);
      output
          .byName()
          .forEach((name, part) -> parts.computeIfAbsent(name, key -> new ArrayList<>()).add(part));
    }
    TreeMap<String, Tensor> whole = new TreeMap<>();
    parts.forEach((name, list) -> whole.put(name, Tensor.joined(list).rows(0, rows)));
    return new Tensors(whole);
  }

  /**
   * The rows of one step. Missing rows are copies of the first, since zeros may be invalid, as
   * divisors for example. A request without rows gets ones for its integers.
   */
  private Tensors filled(Tensors input, int from) {
    int present = Math.min(fixedRows, input.rows() - from);
    Tensors filler = VerifiedRequestBatcher.rows(input, from, 1);
    if (present == 0) {
      for (Tensor tensor : filler.byName().values()) {
        if (tensor.values() instanceof long[] longs) {
          Arrays.fill(longs, 1);
        } else if (tensor.values() instanceof int[] ints) {
          Arrays.fill(ints, 1);
        }
      }
    }
    List<Tensors> rows =
        new ArrayList<>(List.of(VerifiedRequestBatcher.rows(input, from, present)));
    rows.addAll(Collections.nCopies(fixedRows - present, filler));
    return VerifiedRequestBatcher.joined(rows);
  }

  /** Must not be called during a prediction. May be called twice. */
  @Override
  public void close() {
    session.close();
  }
}
