package io.quorate.inference;

import io.quorate.core.MetricsRegistry;
import io.quorate.inference.InferenceMetrics.Target;
import io.quorate.inference.ModelSource.Answer;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Signature;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.lang.reflect.Array;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** Serves the operations of the inference protocol from a {@link ModelSource}. Thread-safe. */
final class ModelInferenceService<I, O> implements InferenceService {
  /** Names that no loader can mistake for a path. */
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}");

  private static final long READY_MILLIS = 250;
  private static final int LARGE_ELEMENTS = 8192;

  private static final Signature UNKNOWN = new Signature("java", List.of(), List.of());

  final ModelSource<I, O> source;
  final InferenceMetrics metrics;
  final ModelAdmissionLimiter admissions;

  private final ModelServer<I, O> models;
  private final Function<Tensors, I> toInput;
  private final Function<O, Tensors> toOutputs;
  private final InferenceOptions options;
  private final AtomicLong budget;
  private final Executor workers = RealTime.timer().executor();
  private volatile boolean isDraining;

  ModelInferenceService(
      ModelSource<I, O> source,
      Function<Tensors, I> toInput,
      Function<O, Tensors> toOutputs,
      InferenceOptions options) {
    this.source = Objects.requireNonNull(source, "source");
    this.models = source.server();
    this.toInput = Objects.requireNonNull(toInput, "toInput");
    this.toOutputs = Objects.requireNonNull(toOutputs, "toOutputs");
    this.options = Objects.requireNonNull(options, "options");
    this.budget =
        new AtomicLong(Math.max(options.requestMemoryBytes(), 4L * options.maxRequestBytes()));
    this.admissions =
        new ModelAdmissionLimiter(
            budget.get(),
            model -> models.loaded().stream().anyMatch(each -> !each.name().equals(model)));
    this.metrics =
        new InferenceMetrics(
            options.metrics().orElseGet(MetricsRegistry::new), models, RealTime.clock());
  }

  @Override
  public InferenceOptions options() {
    return options;
  }

  @Override
  public InferenceCall begin(String user) {
    return new InferenceCall(user, budget);
  }

  @Override
  public void beginDrain() {
    isDraining = true;
  }

  boolean isDraining() {
    return isDraining;
  }

  @Override
  public Failure failed(InferenceCall call, boolean isInference, Throwable thrown) {
    Failure failure = InferenceHttpResponse.explain(thrown);
    // 499 is the customary status of a request whose client has gone.
    int status = call.isReleased() ? 499 : failure.status();
    metrics.failed(call.target, isInference, status, InferenceHttpResponse.cause(thrown));
    return failure;
  }

  @Override
  public boolean isLive() {
    return !models.isDeviceBroken();
  }

  @Override
  public CompletableFuture<Boolean> isReady() {
    return promptly(() -> source.isReady().exceptionally(this::notReady));
  }

  @Override
  public CompletableFuture<Boolean> isReady(InferenceCall call, ModelName name) {
    check(name);
    // A readiness query loads the model; otherwise no balancer would ever send it a first request.
    return promptly(() -> signature(call, name).thenApply(loaded -> true));
  }

  private boolean notReady(Throwable failure) {
    metrics.failed(Target.NONE, false, 500, InferenceHttpResponse.cause(failure));
    return false;
  }

  /** A question about readiness gets "no" if the server drains, is not live, or takes long. */
  private CompletableFuture<Boolean> promptly(Supplier<CompletableFuture<Boolean>> question) {
    return !isDraining && isLive()
        ? question.get().completeOnTimeout(false, READY_MILLIS, TimeUnit.MILLISECONDS)
        : CompletableFuture.completedFuture(false);
  }

  @Override
  public CompletableFuture<Description> describe(InferenceCall call, ModelName name) {
    check(name);
    return signature(call, name)
        .thenCombine(
            source.versions(name.model()).exceptionally(ModelInferenceService::notLoaded),
            (declared, known) ->
                new Description(
                    known.isEmpty() ? List.of(call.target.version()) : known,
                    declared.orElse(UNKNOWN)))
        .orTimeout(options.timeout().toNanos(), TimeUnit.NANOSECONDS);
  }

  private CompletableFuture<Optional<Signature>> signature(InferenceCall call, ModelName name) {
    return version(call, name)
        .thenCompose(version -> models.signature(name.model(), version))
        .exceptionally(ModelInferenceService::notLoaded);
  }

  private static void check(ModelName name) {
    checked("model", name.model());
    name.version().ifPresent(version -> checked("version", version));
  }

  /** The version that the request names, or else the one that serves its user. */
  private CompletableFuture<String> version(InferenceCall call, ModelName name) {
    String model = name.model();
    CompletableFuture<String> found =
        name.version().isPresent()
            ? offered(model, name.version().get())
            : source.versionOf(model, call.user).exceptionally(ModelInferenceService::notLoaded);
    return found.thenApply(version -> {
      call.target = new Target(model, version);
      return version;
    });
  }

  private CompletableFuture<String> offered(String model, String version) {
    if (source.offers(model, version)) {
      return CompletableFuture.completedFuture(version);
    }
    return source
        .versions(model)
        .thenApply(known -> {
          throw new StatusException(
              404,
              known.isEmpty()
                  ? "this server has no such model or version"
                  : "version %s of %s is not served here; omit the version, or name one of %s"
                      .formatted(version, model, known));
        });
  }

  @Override
  public <R> CompletableFuture<R> infer(
      InferenceCall call, ModelName name, Supplier<Request<R>> decoder, Executor encoding) {
    check(name);
    long receivedNanos = RealTime.clock().getAsLong();
    Request<R> request;
    I input;
    try {
      request = decoder.get();
      call.admit(admissions, name.model());
      input = toInput.apply(request.inputs());
    } catch (RuntimeException e) {
      labelRefusal(call, name);
      throw e;
    }
    return answer(call, name, input, deadline(request.timeoutMicros(), receivedNanos))
        .thenCompose(answer -> {
          call.target = new Target(name.model(), answer.version());
          call.receipt = answer.receipt();
          Tensors outputs = toOutputs.apply(answer.value());
          // Encoded elsewhere, so that the model's thread begins its next batch at once.
          return CompletableFuture.supplyAsync(
              () -> {
                R response = request.encoder().apply(answer.version(), outputs);
                metrics.answered(call.target, RealTime.clock().getAsLong() - receivedNanos);
                return response;
              },
              isLarge(outputs) ? workers : encoding);
        });
  }

  /** Lets the metrics count a refusal for its model, if the version is known at once. */
  void labelRefusal(InferenceCall call, ModelName name) {
    check(name);
    version(call, name).cancel(false);
  }

  private Deadline deadline(long timeoutMicros, long receivedNanos) {
    long nanos = options.timeout().toNanos();
    if (timeoutMicros > 0) {
      nanos = Math.min(nanos, TimeUnit.MICROSECONDS.toNanos(timeoutMicros));
    }
    return Deadline.afterNanos(
        nanos - (RealTime.clock().getAsLong() - receivedNanos), RealTime.clock());
  }

  private CompletableFuture<Answer<O>> answer(
      InferenceCall call, ModelName name, I input, Deadline deadline) {
    return within(deadline, name.model(), call, version(call, name))
        .thenCompose(version -> {
          CompletableFuture<Answer<O>> answer =
              name.version().isPresent()
                  ? LoaderModelSource.predict(models, name.model(), version, input, deadline)
                  : source.answer(name.model(), version, call.user, input, deadline);
          call.cancelOnRelease(answer);
          return answer;
        });
  }

  /** Ends the wait for a model's first load at the deadline, or when the client goes away. */
  private static CompletableFuture<String> within(
      Deadline deadline, String model, InferenceCall call, CompletableFuture<String> version) {
    if (!version.isDone()) {
      Runnable cancel =
          RealTime.timer()
              .schedule(
                  Math.max(0, deadline.remainingNanos()),
                  () ->
                      version.completeExceptionally(
                          RejectedException.deadlineExceeded("model " + model)));
      call.cancelOnRelease(version);
      return version.whenComplete((found, failure) -> cancel.run());
    }
    return version;
  }

  private static boolean isLarge(Tensors outputs) {
    long elements = 0;
    for (Tensor tensor : outputs.byName().values()) {
      elements +=
          tensor.type() == Tensor.Type.BYTES ? LARGE_ELEMENTS : Array.getLength(tensor.values());
    }
    return elements >= LARGE_ELEMENTS;
  }

  /** Rethrows the failure of a load or a look-up, which is never the fault of the request. */
  static <V> V notLoaded(Throwable failure) {
    Throwable cause = InferenceHttpResponse.cause(failure);
    throw new CompletionException(
        cause instanceof IllegalArgumentException
            ? new IllegalStateException(cause.getMessage(), cause)
            : cause);
  }

  static String checked(String kind, String name) {
    if (!NAME.matcher(name).matches()) {
      throw StatusException.invalid(
          "the " + kind + " must match " + NAME + ", was " + StatusException.quote(name));
    }
    return name;
  }
}
