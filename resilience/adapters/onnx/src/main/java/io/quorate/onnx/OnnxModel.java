package io.quorate.onnx;

import ai.onnxruntime.NodeInfo;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import ai.onnxruntime.TensorInfo;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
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
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A model in ONNX format, as frameworks export it: any number of inputs and outputs of the usual
 * types, with a fixed or a variable number of rows, in one file or in two.
 *
 * <p>Requests are joined or split only if the graph proves that its rows are independent, or after
 * {@link #withIndependentRows}. Requests whose rows differ in shape, such as texts of different
 * length, are computed separately. So are those of a model whose outputs do not have one row for
 * each row of the input, such as the objects found in all images.
 *
 * <p>A model that was exported for a fixed number of independent rows takes any number: missing
 * rows are copies of a given row, and more rows are computed in several steps.
 *
 * <p>A request of more than 4,096 independent rows is computed in steps, unless the batch size is
 * 1. Working memory is kept while requests of a similar size keep coming. An answer may take an
 * eighth of the heap.
 *
 * <p>An output that maps classes to probabilities, scikit-learn's ZipMap, becomes a matrix with one
 * column for each class in ascending order, as {@code predict_proba} returns it. Thread-safe.
 *
 * <p>For each model that relies on {@link #withIndependentRows}, the log names the operator that
 * ended the proof. A request of more than 1,024 rows is never joined with others.
 *
 * <p>The proof of independent rows covers dense layers, element-wise operators, embeddings,
 * convolutions, pooling and recurrent layers; normalisation, reductions and selections within a
 * row; reshaping that keeps the rows apart; and the trees, linear models and column transformers of
 * {@code ai.onnx.ml}. It stops at any other operator, at {@code If} and {@code Loop}, at
 * tokenizers, at the interpolation of a series, and at attention that merges rows and heads into
 * one axis. {@code BatchOptions.withMaxRows(1)} prevents joining and splitting for a whole server.
 *
 * <p>Outputs must be tensors or ZipMaps, so the default export of scikit-learn's multi-output
 * classifier does not load. A ZipMap answers a request without rows with the shape {@code [0, 0]}.
 * If the graph lists its classes, a registry refuses a release that changes them or their order. An
 * input or output without a declared shape takes any shape. Inputs cannot be {@code UINT16}, {@code
 * UINT32} or {@code UINT64}. {@code BYTES} inputs must be texts in UTF-8; models that take texts
 * apart refuse NUL and characters above U+FFFF. Pass 16-bit floats as raw bits in a {@code
 * short[]}; such outputs are a {@code float[]}, unless you call {@link #withHalfOutputs}.
 *
 * <p>A model that was exported for a fixed number of rows takes other numbers only if that number
 * is 1, or if its rows are independent. A request that is computed whole is refused if it has more
 * than 65,536 rows and a dense layer would take more than 1 GiB, unless the batch size is 1. An
 * integer division by zero fails only its own request. {@link #withRequestedOutputsOnly} has no
 * effect if another {@code Model} wraps this one.
 *
 * <p>Opening a large model by its path is faster, and takes less memory. The runtime's native
 * library and the copy of external weights are in {@code java.io.tmpdir}. If that folder is a
 * {@code tmpfs} or lacks the room, the copy goes into the model's folder, provided that it is
 * writable. {@link #bytes} includes the native allocations of other threads during the load, and
 * with ZGC the growth of the heap. A forest of decision trees takes several times its file.
 *
 * <p>Working memory stays for 5 s after a large input. Dependent rows, and a single row such as a
 * long text, are computed whole: 30,000 rows in a layer of 4,096 floats take 469 MiB. If the values
 * of an input, and not its size, cause a large allocation, that memory may stay until the model is
 * idle.
 */
public final class OnnxModel implements Model<Tensors, Tensors> {
  private static final Logger log = LoggerFactory.getLogger(OnnxModel.class);
  private static final int CORES = Math.min(1_024, Runtime.getRuntime().availableProcessors());

  private static final String DECLARATION = "withIndependentRows (--independent-rows)";

  /** The most independent rows that are computed whole. */
  private static final int WHOLE_ROWS = 4_096;

  /** A request that cannot be split is refused if it exceeds both these rows and these bytes. */
  private static final int SERIES_ROWS = 65_536;

  private static final long SERIES_LAYER_BYTES = 1L << 30;

  /** A longer request is computed alone: a batch would gain no time, and multiply its memory. */
  private static final int JOINED_ROWS = 1_024;

  private final ArenaSession session;
  private final Map<String, TensorInfo> inputs;
  private final Map<String, Signature.Port> outputs = new LinkedHashMap<>();
  private final Signature signature;
  private final long bytes;

  /** The number of rows for which the model was exported; 0 for any number. */
  private final int fixedRows;

  /** True if inputs and outputs have the same number of rows, as far as the model declares it. */
  private final boolean hasRows;

  /** The reason why the rows are not proved to be independent; empty if they are. */
  private final Optional<String> obstacle;

  private final long widestLayer;

  /** The model's file or size, for the log. */
  private final String source;

  private final LargeRequestSplitter steps =
      new LargeRequestSplitter(RealTime.clock(), OutputSizeLimit.OF_HEAP);

  // Set before the model is shared.
  private boolean hasIndependentRows;
  private boolean keepsHalves;
  private boolean omitsOutputs;
  private OptionalInt ownBatchRows = OptionalInt.empty();

  /** True if a batcher calls this model directly. A wrapper may read any output. */
  private volatile boolean hasBatcher;

  /** True once the batch size is known to be 1. */
  private volatile boolean keepsRequestsWhole;

  /** True if the model takes texts apart, and would misread the encoding of Java's binding. */
  private final boolean readsCharacters;

  OnnxModel(
      String source, OrtSession session, ModelOutline outline, long bytes, boolean readsCharacters)
      throws OrtException {
    this.readsCharacters = readsCharacters;
    this.source = source;
    this.bytes = bytes;
    this.inputs = tensors(session.getInputInfo().values());
    Map<String, List<String>> classes = ClassNameFinder.of(outline.nodes());
    for (NodeInfo node : session.getOutputInfo().values()) {
      List<String> names = classes.getOrDefault(node.getName(), List.of());
      long columns = names.isEmpty() ? -1 : names.size();
      Signature.Port port =
          ZipMapConverter.isZipMap(node.getInfo())
              ? new Signature.Port(node.getName(), Tensor.Type.FP32, List.of(-1L, columns))
              : port(node.getName(), tensor("output", node), outline);
      outputs.put(node.getName(), port.withClasses(names));
    }
    if (inputs.isEmpty()) {
      throw new IllegalArgumentException("it has no inputs.");
    }
    inputs.forEach(OrtTensorConverter::requireCreatable);
    List<Signature.Port> ports = new ArrayList<>();
    inputs.forEach((name, info) -> ports.add(port(name, info, outline)));
    this.signature = new Signature("onnx_onnxv1", ports, List.copyOf(outputs.values()));
    long rows = rowsOf(inputs.values().iterator().next());
    this.hasRows =
        rows != 0
            && inputs.values().stream().allMatch(info -> rowsOf(info) == rows)
            && outputs.values().stream()
                .allMatch(port -> port.isRanked() && port.shape().indexOf(rows) == 0);
    this.fixedRows = hasRows && rows > 0 ? Math.toIntExact(rows) : 0;
    Map<String, List<Long>> shapes = new LinkedHashMap<>();
    ports.forEach(port -> shapes.put(port.name(), port.shape()));
    this.obstacle =
        hasRows
            ? RowWiseGraphCheck.obstacle(outline, shapes, outputs.keySet(), fixedRows)
            : Optional.of("its inputs and outputs do not declare the same number of rows");
    this.hasIndependentRows = obstacle.isEmpty();
    this.widestLayer = outline.widestLayer();
    this.session = new ArenaSession(OrtLibraryLoader.runtime(), session, inputs);
    obstacle.ifPresent(reason ->
        log.info(
            "requests to {} are computed one by one{}: {}",
            source,
            hasRows ? ", unless you set " + DECLARATION : "",
            reason));
  }

  /**
   * Opens a model by its path. Weights in a second file are found beside it, and are loaded from a
   * temporary copy. Later changes of the files do not affect the model.
   *
   * @throws IllegalArgumentException if the runtime cannot read the model, or if an input or output
   *     is neither a tensor nor a ZipMap
   * @throws IllegalStateException if the runtime's native libraries cannot be loaded
   */
  public static OnnxModel open(Path path) {
    return OnnxModelOpener.open(path);
  }

  /**
   * As {@link #open(Path)}, without the copy of the weights. Use it only for files that nothing
   * writes while the model is open, such as those of a registry.
   *
   * @since 0.4.0
   */
  public static OnnxModel openInPlace(Path path) {
    return OnnxModelOpener.openInPlace(path);
  }

  /**
   * Opens a model from memory.
   *
   * @throws IllegalArgumentException as {@link #open(Path)}
   */
  public static OnnxModel open(byte[] model) {
    return OnnxModelOpener.open(model);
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

  /**
   * Declares that the answer to each row depends on no other row, where the graph does not prove
   * that. Requests are then joined and split. If the declaration is wrong, callers get answers that
   * depend on the inputs of other callers. It has no effect unless all inputs and outputs declare
   * the same first dimension. Call it before the model is served.
   *
   * @return this model
   * @since 0.4.0
   */
  public OnnxModel withIndependentRows() {
    if (hasRows && !hasIndependentRows) {
      hasIndependentRows = true;
      log.info("rows of {} are declared independent, although {}", source, obstacle.orElseThrow());
    }
    return this;
  }

  /** Returns whether the rows are proved or declared to be independent. */
  boolean hasIndependentRows() {
    return hasIndependentRows;
  }

  /** Requests that cannot be joined get a batch each, so that all cores share them. */
  @Override
  public int maxRows() {
    return hasIndependentRows ? Integer.MAX_VALUE : 1;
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
    for (int i = hasRows ? 1 : 0; i < wanted.length && fits; i++) {
      fits = wanted[i] < 0 || wanted[i] == shape[i];
    }
    if (!fits) {
      throw new IllegalArgumentException(
          "input " + name + " must be " + OrtTensorConverter.text(info) + ", was " + tensor);
    }
    if (fixedRows > 0 && !hasIndependentRows && tensor.rows() != fixedRows) {
      throw new IllegalArgumentException(
          "input "
              + name
              + " must be "
              + OrtTensorConverter.text(info)
              + ", was "
              + tensor
              + unsplit());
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

  /** The end of the refusal of a request that would have to be filled or split. */
  private String unsplit() {
    return ": " + obstacle.orElseThrow() + ". If the rows are independent, set " + DECLARATION;
  }

  /** One batch for each core. */
  @Override
  public int concurrency() {
    return CORES;
  }

  @Override
  public int rows(Tensors input) {
    // A request of the exported size is one step of the model, however many rows that has.
    return hasIndependentRows && input.rows() != fixedRows ? Math.max(1, input.rows()) : 1;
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
   * Computes the answers, each as if its request were alone.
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
        if (selects
            || requests.size() > 1
            || selectionOf(requests.get(0)).equals(outputs.keySet())) {
          throw e;
        }
        return compute(run, requests, true);
      }
    }
  }

  /** Joins the requests that need the same outputs, and computes large ones alone. */
  private List<Tensors> compute(OnnxBatchRun run, List<Tensors> requests, boolean selects) {
    List<Tensors> answers = new ArrayList<>(requests);
    Map<Set<String>, List<Integer>> groups = new LinkedHashMap<>();
    for (int i = 0; i < requests.size(); i++) {
      Tensors request = requests.get(i);
      Set<String> selection = selects ? selectionOf(request) : outputs.keySet();
      if (!hasIndependentRows) {
        checkWhole(request.rows(), selection);
        answers.set(i, computeRows(run, selection, request));
      } else if (needsSteps(request.rows(), selection)) {
        answers.set(i, steps.compute(step -> computeRows(run, selection, step), request));
      } else if (!keepsRequestsWhole && request.rows() <= JOINED_ROWS) {
        groups.computeIfAbsent(selection, first -> new ArrayList<>()).add(i);
      } else {
        answers.set(i, computeRows(run, selection, request));
      }
    }
    groups.forEach((selection, indexes) -> {
      List<Tensors> group = indexes.stream().map(requests::get).toList();
      Iterator<Tensors> computed =
          RequestJoiner.predict(all -> computeRows(run, selection, all), group).iterator();
      indexes.forEach(i -> answers.set(i, computed.next()));
    });
    return answers;
  }

  /** Selects all outputs for an unknown name, so that the server's error can list them. */
  private Set<String> selectionOf(Tensors request) {
    List<String> requested = request.requestedOutputs();
    return requested.isEmpty() || !outputs.keySet().containsAll(requested)
        ? outputs.keySet()
        : Set.copyOf(requested);
  }

  private boolean needsSteps(int rows, Set<String> selection) {
    // An answer whose declared shape is too large is refused after one step, at little cost.
    return fixedRows == 0
        && rows > LargeRequestSplitter.FIRST_ROWS
        && ((rows > WHOLE_ROWS && !keepsRequestsWhole)
            || declaredRowBytes(selection) > OutputSizeLimit.OF_HEAP.maxBytes() / rows);
  }

  private long declaredRowBytes(Set<String> selection) {
    return selection.stream().map(outputs::get).mapToLong(OutputSizeLimit::declaredRowBytes).sum();
  }

  /** Refuses a request that cannot be split, and whose memory could end the process. */
  private void checkWhole(int rows, Set<String> selection) {
    if (!hasRows || fixedRows > 0 || rows <= LargeRequestSplitter.FIRST_ROWS) {
      return;
    }
    OutputSizeLimit.OF_HEAP.check(rows * declaredRowBytes(selection));
    long mostRows =
        Math.max(SERIES_ROWS, SERIES_LAYER_BYTES / Math.max(1, Float.BYTES * widestLayer));
    if (rows > mostRows && !keepsRequestsWhole) {
      throw new IllegalArgumentException(
          "a request must have at most "
              + mostRows
              + " rows, had "
              + rows
              + unsplit()
              + "; to compute it whole, set a batch size of 1");
    }
  }

  private Tensors computeRows(OnnxBatchRun run, Set<String> selection, Tensors input) {
    UnaryOperator<Tensors> model = step -> session.compute(run, step, selection, keepsHalves);
    return fixedRows == 0 || input.rows() == fixedRows
        ? model.apply(input)
        : new FixedRowsAdapter(fixedRows).compute(model, input);
  }

  /** Must not be called during a prediction. May be called twice. */
  @Override
  public void close() {
    session.close();
  }
}
