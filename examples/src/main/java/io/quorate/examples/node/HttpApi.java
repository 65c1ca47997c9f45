package io.quorate.examples.node;

import io.netty.util.concurrent.DefaultThreadFactory;
import io.quorate.core.argument.Text;
import io.quorate.core.transport.Address;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores over HTTP/1.1. Every request is answered when its store has, or soon
 * after its time-out at the latest.
 */
final class HttpApi implements AutoCloseable {
  static final int MAX_VALUE_BYTES = 1 << 20;

  /** Stores give up first: they know more of what became of an operation. */
  private static final long GRACE_MILLIS = 1_500;

  private static final Logger log = LoggerFactory.getLogger(HttpApi.class);
  private static final String OUTCOME = "Quorate-Outcome";

  /** Pages other than values: few are asked for, and some wait for an answer from elsewhere. */
  private static final int PAGE_THREADS = 8;

  private static final int MAX_WAITING_PAGES = 256;

  private final long answerWithinMillis;
  private final Map<String, KeyValueStore> stores;
  private final Map<String, Supplier<HttpReply>> pages;
  private final Function<HttpRequest, Optional<HttpReply>> others;
  private final HttpServer server;
  private final ThreadPoolExecutor pageThreads =
      new ThreadPoolExecutor(
          PAGE_THREADS,
          PAGE_THREADS,
          5,
          TimeUnit.SECONDS,
          new LinkedBlockingQueue<>(MAX_WAITING_PAGES),
          new DefaultThreadFactory("http-page", true));

  /** Listens at {@code listen} for clients that an interface will {@link #HttpApi serve}. */
  static HttpServer listen(Address listen, Set<String> names) throws IOException {
    return new HttpServer(listen, MAX_VALUE_BYTES, names);
  }

  /**
   * Serves with {@code server}, and closes it in the end.
   *
   * @param timeout how long the stores give an operation
   * @param stores by the first segment of the path, such as {@code strong}
   * @param status makes the JSON of {@code /status}
   * @param metrics makes the text of {@code /metrics}
   * @param others answers what is for none of these; empty for what is for nobody
   */
  HttpApi(
      HttpServer server,
      Duration timeout,
      Map<String, KeyValueStore> stores,
      Supplier<String> status,
      Supplier<String> metrics,
      Function<HttpRequest, Optional<HttpReply>> others) {
    this.answerWithinMillis = timeout.toMillis() + GRACE_MILLIS;
    this.stores = new TreeMap<>(stores);
    this.pages =
        Map.of(
            "/status", () -> page("application/json", status.get()),
            "/metrics", () -> page("text/plain; version=0.0.4; charset=utf-8", metrics.get()));
    this.others = others;
    this.server = server;
    pageThreads.allowCoreThreadTimeOut(true);
    server.serve(this::answer);
  }

  /** Where it really listens. */
  Address address() {
    return server.address();
  }

  /** Refuses new requests, answers what is in flight, then stops. */
  @Override
  public void close() {
    server.close();
    pageThreads.shutdownNow();
  }

  private CompletableFuture<HttpReply> answer(HttpRequest request) {
    try {
      if (server.isClosing()) {
        return done(reply(new Answer.Refused("node is stopping"), request));
      }
      if (storeOf(request) != null) {
        return operate(request)
            .thenApply(answer -> reply(answer, request))
            .exceptionally(failure -> failed(failure, request));
      }
      return CompletableFuture.supplyAsync(() -> page(request), pageThreads)
          .exceptionally(failure -> failed(failure, request));
    } catch (RuntimeException e) {
      return done(failed(e, request));
    }
  }

  private static CompletableFuture<HttpReply> done(HttpReply reply) {
    return CompletableFuture.completedFuture(reply);
  }

  private HttpReply failed(Throwable failure, HttpRequest request) {
    Throwable cause = Answers.cause(failure);
    if (cause instanceof BadRequestException bad) {
      HttpReply reply = HttpReply.text(bad.status(), bad.getMessage());
      return bad.allowed().isEmpty() ? reply : reply.with("Allow", bad.allowed());
    }
    if (cause instanceof RejectedExecutionException) {
      return reply(new Answer.Refused("too many requests for pages"), request);
    }
    log.warn("request failed method={} path={}", request.method(), request.path(), cause);
    return reply(new Answer.Indeterminate("internal error: " + cause), request);
  }

  private HttpReply page(HttpRequest request) {
    Supplier<HttpReply> page = pages.get(request.path());
    if (page != null) {
      requireMethod(request, Set.of("GET", "HEAD"), "GET, HEAD");
      return page.get();
    }
    return others
        .apply(request)
        .orElseThrow(() -> new BadRequestException(404, "no such page"));
  }

  /** The store that the first segment of the path names, or null. */
  private KeyValueStore storeOf(HttpRequest request) {
    String[] segments = request.path().split("/", 3);
    return segments.length > 1 && segments[0].isEmpty() ? stores.get(segments[1]) : null;
  }

  private CompletableFuture<Answer> operate(HttpRequest request) {
    KeyValueStore store = storeOf(request);
    requireMethod(
        request, Set.of("GET", "HEAD", "PUT", "DELETE"), "GET, HEAD, PUT, DELETE");
    String[] segments = request.path().split("/", 3);
    KeyRequest wanted = KeyRequest.of(segments.length > 2 ? segments[2] : "", request.query());
    Condition condition =
        request.isRead()
            ? new Condition.None()
            : Condition.of(request.values("if-match"), request.values("if-none-match"));
    check(wanted, request, condition, store);
    CompletableFuture<Answer> answer =
        switch (request.method()) {
          case "GET", "HEAD" -> store.get(wanted.key(), wanted.consistency());
          case "PUT" -> store.put(wanted.key(), request.body(), condition, wanted.consistency());
          default -> store.delete(wanted.key(), condition, wanted.consistency());
        };
    // The store keeps its own, shorter deadline; this one keeps the promise if it does not.
    return answer.completeOnTimeout(
        new Answer.Indeterminate("no answer in time"), answerWithinMillis, TimeUnit.MILLISECONDS);
  }

  private static void requireMethod(HttpRequest request, Set<String> allowed, String text) {
    if (!allowed.contains(request.method())) {
      throw new BadRequestException(405, "method must be one of " + text, text);
    }
  }

  private static void check(
      KeyRequest wanted, HttpRequest request, Condition condition, KeyValueStore store) {
    String method = request.method();
    Set<String> known =
        request.isRead() ? store.readConsistencies() : store.writeConsistencies();
    if (!known.contains(wanted.consistency())) {
      throw new BadRequestException(
          400,
          "consistency for " + method + " must be one of " + new TreeSet<>(known) + ", was "
              + Text.quote(wanted.consistency()));
    }
    if (method.equals("PUT") && request.bodyTooLarge()) {
      throw new BadRequestException(413, "value must be at most " + MAX_VALUE_BYTES + " bytes");
    }
    if (!(condition instanceof Condition.None)) {
      if (!store.takesConditions()) {
        throw new BadRequestException(400, "this store does not support conditions, use /strong");
      }
      if (condition instanceof Condition.IsAbsent && method.equals("DELETE")) {
        throw new BadRequestException(400, "DELETE does not support If-None-Match");
      }
    }
  }

  private static HttpReply reply(Answer answer, HttpRequest request) {
    if (answer instanceof Answer.Value value) {
      return value(value, request);
    }
    if (answer instanceof Answer.Written written) {
      return new HttpReply(204, Map.of("ETag", quoted(written.version())), new byte[0]);
    }
    if (answer instanceof Answer.Absent) {
      return HttpReply.text(404, "no such key");
    }
    if (answer instanceof Answer.ConditionFailed) {
      return HttpReply.text(412, "the condition does not hold");
    }
    if (answer instanceof Answer.Refused refused) {
      return HttpReply.text(503, refused.reason()).with(OUTCOME, "refused");
    }
    if (answer instanceof Answer.Indeterminate indeterminate) {
      // A read has no effect to be unsure about.
      return HttpReply.text(503, indeterminate.reason())
          .with(OUTCOME, request.isRead() ? "refused" : "indeterminate");
    }
    throw new AssertionError("unhandled answer " + answer);
  }

  /** The value, unless the client has that version already or wants another one only. */
  private static HttpReply value(Answer.Value value, HttpRequest request) {
    Map<String, String> tag = Map.of("ETag", quoted(value.version()));
    List<String> ifMatch = request.values("if-match");
    if (!ifMatch.isEmpty() && !Condition.names(ifMatch, value.version())) {
      return HttpReply.text(412, "the condition does not hold");
    }
    if (Condition.names(request.values("if-none-match"), value.version())) {
      return new HttpReply(304, tag, new byte[0]);
    }
    return new HttpReply(200, tag, value.value()).with("Content-Type", "application/octet-stream");
  }

  private static HttpReply page(String contentType, String text) {
    return new HttpReply(
        200, Map.of("Content-Type", contentType), text.getBytes(StandardCharsets.UTF_8));
  }

  private static String quoted(String version) {
    return '"' + version + '"';
  }
}
