package io.quorate.inference;

import io.quorate.resilience.Deadline;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.Verdict;
import io.quorate.resilience.balance.HealthChecker;
import io.quorate.resilience.balance.LoadBalancer;
import io.quorate.resilience.balance.Replica;
import io.quorate.resilience.judge.TargetName;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;

/**
 * A model on a server of the Open Inference Protocol. Immutable and thread-safe; it holds no
 * resources of its own.
 *
 * <p>Each status becomes the exception that gives a guard the right {@link Verdict}:
 *
 * <ul>
 *   <li>400, 413, 415 and 422: {@link IllegalArgumentException}, an invalid request. After a 400
 *       the server is asked whether the model is ready; if it is not, the call is rejected;
 *   <li>404, 429 and 503: {@link RejectedException}, so that another replica is tried;
 *   <li>408, 504 or a passed deadline: {@link TimeoutException};
 *   <li>any other status, a lost connection or a malformed response: {@link IOException}.
 * </ul>
 *
 * <p>Use {@code Tensor.typed} for unsigned integers and 16-bit floats.
 */
@SuppressWarnings("FutureReturnValueIgnored") // these stages only complete or cancel other futures
public final class RemoteModel implements Model<Tensors, Tensors> {
  /**
   * The options of a {@link RemoteModel}.
   *
   * @param client the client, with its TLS settings; it should use HTTP/1.1
   * @param binary whether tensors are sent as binary data; false for servers that read only JSON
   * @param compressed whether requests and responses are compressed with gzip
   * @param timeout the longest time for a call, whatever its deadline
   * @param maxResponseBytes the limit for a response, compressed or not, and for its tensors
   * @param headers further headers for each request, such as {@code Authorization}
   */
  public record Options(
      HttpClient client,
      boolean binary,
      boolean compressed,
      Duration timeout,
      int maxResponseBytes,
      Map<String, String> headers) {
    public Options {
      Objects.requireNonNull(client, "client");
      if (timeout.isNegative() || timeout.isZero()) {
        throw new IllegalArgumentException("timeout must be positive, was " + timeout);
      }
      if (maxResponseBytes < 1 || maxResponseBytes > 1 << 30) {
        throw new IllegalArgumentException(
            "maxResponseBytes must be 1 to 2^30, was " + maxResponseBytes);
      }
      headers = Map.copyOf(headers);
      headers.forEach((name, value) -> {
        // The HTTP client would refuse the value later, and quote it.
        if (value.chars().anyMatch(c -> c < ' ' && c != '\t' || c == 0x7f || c > 0xff)) {
          throw new IllegalArgumentException(
              "the value of header "
                  + name
                  + " must have no line break, control character"
                  + " or character above U+00FF; strip a token that comes from a file");
        }
      });
    }

    /** A shared client, binary tensors without compression, a minute, and responses of 64 MiB. */
    public static Options defaults() {
      return new Options(
          SharedClient.INSTANCE, true, false, Duration.ofMinutes(1), 64 << 20, Map.of());
    }

    public Options withClient(HttpClient client) {
      return new Options(client, binary, compressed, timeout, maxResponseBytes, headers);
    }

    public Options withBinary(boolean binary) {
      return new Options(client, binary, compressed, timeout, maxResponseBytes, headers);
    }

    public Options withCompressed(boolean compressed) {
      return new Options(client, binary, compressed, timeout, maxResponseBytes, headers);
    }

    public Options withTimeout(Duration timeout) {
      return new Options(client, binary, compressed, timeout, maxResponseBytes, headers);
    }

    public Options withMaxResponseBytes(int maxResponseBytes) {
      return new Options(client, binary, compressed, timeout, maxResponseBytes, headers);
    }

    public Options withHeaders(Map<String, String> headers) {
      return new Options(client, binary, compressed, timeout, maxResponseBytes, headers);
    }

    /** Omits the values of the headers, which may be secret. */
    @Override
    public String toString() {
      return "binary="
          + binary
          + " compressed="
          + compressed
          + " timeout="
          + timeout
          + " maxResponseBytes="
          + maxResponseBytes
          + " headers="
          + headers.keySet();
    }
  }

  private static final class SharedClient {
    static final HttpClient INSTANCE =
        HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  }

  /** Status 400, which MLServer also answers while it loads the model. */
  private static final class BadRequestException extends IllegalArgumentException {
    private static final long serialVersionUID = 1;

    BadRequestException(String message) {
      super(message);
    }
  }

  private static final int LONGEST_ERROR = 1000;
  private static final long READY_PROBE_NANOS = 1_000_000_000L;

  private final String server;
  private final String path;
  private final Options options;

  private RemoteModel(String server, String path, Options options) {
    this.server = server;
    this.path = path;
    this.options = Objects.requireNonNull(options, "options");
  }

  /** The model {@code name} at {@code server}, such as {@code http://gpu-1:8000}. */
  public static RemoteModel of(URI server, String name) {
    return of(server, name, Options.defaults());
  }

  /** Like {@link #of(URI, String)}, with other options. */
  public static RemoteModel of(URI server, String name, Options options) {
    if (server.getHost() == null
        || server.getRawQuery() != null
        || !("http".equals(server.getScheme()) || "https".equals(server.getScheme()))) {
      throw new IllegalArgumentException(
          "server must be like http://host:port, was " + TargetName.of(server));
    }
    return new RemoteModel(
        server.toString().replaceFirst("/$", ""), "/v2/models/" + segment("name", name), options);
  }

  /**
   * A balancer over the model {@code name} at each server, with health checks. Close it after use.
   */
  public static LoadBalancer<RemoteModel> balancer(String name, List<URI> servers) {
    return LoadBalancer.<RemoteModel>builder()
        .health(
            (model, nanos) -> model.isReady(Duration.ofNanos(nanos)),
            HealthChecker.Options.defaults())
        .build(servers.stream().map(server -> Replica.of(of(server, name))).toList());
  }

  private static String segment(String argument, String value) {
    if (value.isEmpty() || value.equals(".") || value.equals("..")) {
      throw new IllegalArgumentException(argument + " must be a name, was \"" + value + "\"");
    }
    return URLEncoder.encode(value, StandardCharsets.UTF_8).replace("+", "%20");
  }

  /** This model in one version. Without a version, the server chooses. */
  public RemoteModel version(String version) {
    return new RemoteModel(
        server,
        path.replaceFirst("(?<=^/v2/models/)([^/]+).*", "$1")
            + "/versions/"
            + segment("version", version),
        options);
  }

  /**
   * Asks whether the server is ready, and fails if it does not answer in time. The models are not
   * asked: a broken new version must not take the versions that work out of service.
   */
  public CompletableFuture<Boolean> isReady(Duration timeout) {
    return send(
        request("/v2/health/ready").GET(),
        timeout.toNanos(),
        response -> response.statusCode() == 200);
  }

  /** Asks whether this model and version can be called now. */
  public CompletableFuture<Boolean> isModelReady(Duration timeout) {
    return send(
        request(path + "/ready").GET(),
        timeout.toNanos(),
        response -> response.statusCode() == 200);
  }

  /**
   * Computes all outputs. The server learns the deadline; cancelling the future ends the request.
   */
  public CompletableFuture<Tensors> infer(Tensors inputs, Deadline deadline) {
    long nanos = Math.min(deadline.remainingNanos(), options.timeout().toNanos());
    if (nanos == 0) {
      return CompletableFuture.failedFuture(RejectedException.deadlineExceeded(toString()));
    }
    InferenceHttpBody body;
    try {
      body = InferenceMessageWriter.request(inputs, options.binary(), Math.max(1, nanos / 1000));
    } catch (StatusException e) {
      return CompletableFuture.failedFuture(new IllegalArgumentException(e.getMessage()));
    }
    HttpRequest.Builder request =
        request(path + "/infer").header("Content-Type", body.contentType());
    if (body.jsonLength() >= 0) {
      request.header(InferenceHttpBody.JSON_LENGTH, String.valueOf(body.jsonLength()));
    }
    if (options.compressed()) {
      body = body.compressed("gzip");
      request.header("Content-Encoding", "gzip").header("Accept-Encoding", "gzip");
    }
    Deadline end = Deadline.afterNanos(nanos, RealTime.clock());
    CompletableFuture<Tensors> sent =
        send(
            request.POST(HttpRequest.BodyPublishers.ofByteArray(body.bytes())),
            nanos,
            this::outputs);
    CompletableFuture<Tensors> answer = new CompletableFuture<>();
    sent.whenComplete((outputs, failure) -> {
      if (failure == null) {
        answer.complete(outputs);
      } else if (failure instanceof BadRequestException) {
        classifyBadRequest(failure.getMessage(), end).thenAccept(answer::completeExceptionally);
      } else {
        answer.completeExceptionally(failure);
      }
    });
    return new Call<>(answer, () -> sent.cancel(true));
  }

  /**
   * Distinguishes an invalid request from a model that is not ready. Such a model's readiness has
   * status 400 and no body. Any other answer, or none, leaves the request invalid.
   */
  private CompletableFuture<RuntimeException> classifyBadRequest(String error, Deadline end) {
    return send(
            request(path + "/ready").GET(),
            Math.min(READY_PROBE_NANOS, end.remainingNanos() / 2),
            response -> response.statusCode() == 400 && response.body().length == 0)
        .handle((isLoading, failure) ->
            failure == null && isLoading
                ? RejectedException.limitExceeded(error)
                : new IllegalArgumentException(error));
  }

  /**
   * Sends one request for each input, all at once, and waits for the answers.
   *
   * @throws CompletionException for a cause that is a checked exception
   */
  @Override
  public List<Tensors> predict(List<Tensors> inputs) {
    List<CompletableFuture<Tensors>> answers =
        inputs.stream().map(input -> infer(input, Deadline.none())).toList();
    try {
      return answers.stream().map(CompletableFuture::join).toList();
    } catch (CompletionException e) {
      answers.forEach(answer -> answer.cancel(true));
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  private HttpRequest.Builder request(String endpoint) {
    HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(server + endpoint));
    options.headers().forEach(request::header);
    return request;
  }

  private interface Reading<V> {
    V read(HttpResponse<byte[]> response) throws IOException, TimeoutException;
  }

  private <V> CompletableFuture<V> send(
      HttpRequest.Builder request, long nanos, Reading<V> reading) {
    CompletableFuture<V> answer = new CompletableFuture<>();
    HttpRequest whole = request.build();
    // The client's own time-out would not cover the body of the response.
    Runnable cancelTimer =
        RealTime.timer()
            .schedule(
                nanos,
                () -> {
                  answer.completeExceptionally(
                      new TimeoutException(
                          this + " did not answer within " + nanos / 1_000_000 + " ms"));
                });
    // The JDK would complete sendAsync on the common pool, which the application may occupy.
    Thread sender =
        Thread.startVirtualThread(() -> {
          try {
            answer.complete(
                reading.read(
                    options
                        .client()
                        .send(
                            whole, head -> new BoundedBodySubscriber(options.maxResponseBytes()))));
          } catch (Exception | Error e) {
            answer.completeExceptionally(withAddress(e));
          }
        });
    return new Call<>(
        answer,
        () -> {
          cancelTimer.run();
          // The sender itself runs the caller's actions, which must not see an interrupt.
          if (Thread.currentThread() != sender) {
            sender.interrupt();
          }
        });
  }

  /** The JDK's exception for a refused connection has no message. */
  private Throwable withAddress(Throwable failure) {
    return failure instanceof ConnectException
        ? new ConnectException("cannot connect to " + TargetName.of(server)).initCause(failure)
        : failure;
  }

  /**
   * A future that ends its request when the caller ends it. It has no dependent stage for that,
   * since a guard does not cancel a future that others seem to wait for.
   */
  private static final class Call<V> extends CompletableFuture<V> {
    private final CompletableFuture<V> source;

    Call(CompletableFuture<V> source, Runnable release) {
      this.source = source;
      source.whenComplete((value, failure) -> {
        release.run();
        if (failure == null) {
          complete(value);
        } else {
          super.completeExceptionally(failure);
        }
      });
    }

    @Override
    public boolean completeExceptionally(Throwable failure) {
      return source.completeExceptionally(failure);
    }

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
      return source.cancel(mayInterruptIfRunning);
    }
  }

  private Tensors outputs(HttpResponse<byte[]> response) throws IOException, TimeoutException {
    int status = response.statusCode();
    InferenceHttpBody body;
    try {
      body =
          new InferenceHttpBody(
              response.body(),
              response.body().length,
              InferenceHttpBody.jsonLength(
                  response.headers().firstValue(InferenceHttpBody.JSON_LENGTH).orElse(null)));
      String encoding = response.headers().firstValue("Content-Encoding").orElse("identity");
      if (!encoding.equalsIgnoreCase("identity")) {
        body = body.decompressed(encoding, options.maxResponseBytes(), bytes -> {});
      }
      if (status == 200) {
        return InferenceMessageReader.response(body, options.maxResponseBytes()).tensors();
      }
    } catch (StatusException e) {
      throw new IOException(this + " sent a malformed response: " + e.getMessage(), e);
    }
    String error =
        this
            + " answered "
            + status
            + " "
            + new String(
                body.bytes(), 0, Math.min(body.length(), LONGEST_ERROR), StandardCharsets.UTF_8);
    switch (status) {
      case 400 -> throw new BadRequestException(error);
      case 413, 415, 422 -> throw new IllegalArgumentException(error);
      case 404, 429, 503 -> throw RejectedException.limitExceeded(error);
      case 408, 504 -> throw new TimeoutException(error);
      default -> throw new IOException(error);
    }
  }

  /**
   * Models are equal if they have the same URI and options, so a resolver may create them again.
   */
  @Override
  public boolean equals(Object other) {
    return other instanceof RemoteModel model
        && server.equals(model.server)
        && path.equals(model.path)
        && options.equals(model.options);
  }

  @Override
  public int hashCode() {
    return Objects.hash(server, path);
  }

  @Override
  public String toString() {
    return TargetName.of(server) + path;
  }
}
