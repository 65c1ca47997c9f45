package io.quorate.examples.node;

import static io.quorate.core.Blocking.await;

import com.sun.net.httpserver.HttpExchange;
import io.quorate.core.OperationException;
import io.quorate.core.argument.Text;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores over HTTP/1.1. Every request is answered when its store has, or soon
 * after its time-out at the latest.
 */
final class HttpApi {
  static final int MAX_VALUE_BYTES = 1 << 20;

  /** Stores give up first: they know more of what became of an operation. */
  private static final long GRACE_MILLIS = 1_500;

  /** Bodies take up to twice their size while they arrive. */
  private static final int HEAP_DIVISOR = 10;

  private static final Logger log = LoggerFactory.getLogger(HttpApi.class);
  private static final String OUTCOME = "Quorate-Outcome";

  /** Answers a GET request that is for no store. May block. */
  interface Page {
    /** {@code target} is the path with its query. */
    HttpReply get(String target) throws InterruptedException;
  }

  private final long answerWithinMillis;
  private final Map<String, KeyValueStore> stores;
  private final Map<String, Page> pages;

  /** The bytes of heap for values that are arriving or being written. */
  private final Semaphore bodyBytes =
      new Semaphore(
          Math.clamp(Runtime.getRuntime().maxMemory() / HEAP_DIVISOR, MAX_VALUE_BYTES, 1 << 30));

  /**
   * @param timeout how long the stores give an operation
   * @param stores by the first segment of the path, such as {@code strong}
   * @param pages by their path
   */
  HttpApi(Duration timeout, Map<String, KeyValueStore> stores, Map<String, Page> pages) {
    this.answerWithinMillis = timeout.toMillis() + GRACE_MILLIS;
    this.stores = Map.copyOf(stores);
    this.pages = Map.copyOf(pages);
  }

  /**
   * Blocks until the request has its answer.
   *
   * @throws BadRequestException if the request is the caller's mistake
   * @throws IOException if its body breaks off
   */
  HttpReply answer(HttpExchange exchange) throws IOException {
    URI target = exchange.getRequestURI();
    if (target.getRawFragment() != null) {
      throw new BadRequestException(400, "# in a key must be written as %23");
    }
    String query = Objects.requireNonNullElse(target.getRawQuery(), "");
    String[] segments = target.getRawPath().split("/", 3);
    KeyValueStore store = stores.get(segments[1]);
    if (store == null) {
      return page(exchange, query);
    }
    requireMethod(exchange, "GET", "HEAD", "PUT", "DELETE");
    KeyRequest wanted = KeyRequest.of(segments.length > 2 ? segments[2] : "", query);
    return reply(operate(exchange, store, wanted), exchange);
  }

  private HttpReply page(HttpExchange exchange, String query) {
    String path = exchange.getRequestURI().getRawPath();
    Page page = pages.get(path);
    if (page == null) {
      throw new BadRequestException(404, "no such page");
    }
    requireMethod(exchange, "GET", "HEAD");
    try {
      HttpReply reply = page.get(query.isEmpty() ? path : path + "?" + query);
      return reply.status() == 503 ? reply.with(OUTCOME, "refused") : reply;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return reply(new Answer.Refused("node is stopping"), exchange);
    } catch (RuntimeException e) {
      return reply(failed(e), exchange);
    }
  }

  private Answer operate(HttpExchange exchange, KeyValueStore store, KeyRequest wanted)
      throws IOException {
    String key = wanted.key();
    String consistency = wanted.consistency();
    Set<String> known = isRead(exchange) ? store.readConsistencies() : store.writeConsistencies();
    if (!known.contains(consistency)) {
      throw new BadRequestException(
          400,
          "consistency for " + exchange.getRequestMethod() + " must be one of "
              + new TreeSet<>(known) + ", was " + Text.quote(consistency));
    }
    if (isRead(exchange)) {
      return call(() -> store.get(key, consistency));
    }
    Condition condition =
        Condition.of(values(exchange, "If-Match"), values(exchange, "If-None-Match"));
    if (!(condition instanceof Condition.None) && !store.takesConditions()) {
      throw new BadRequestException(400, "this store does not support conditions, use /strong");
    }
    if (exchange.getRequestMethod().equals("PUT")) {
      return withBody(exchange, value -> call(() -> store.put(key, value, condition, consistency)));
    }
    if (condition instanceof Condition.IsAbsent) {
      throw new BadRequestException(400, "DELETE does not support If-None-Match");
    }
    return call(() -> store.delete(key, condition, consistency));
  }

  private Answer withBody(HttpExchange exchange, Function<byte[], Answer> write)
      throws IOException {
    String length = exchange.getRequestHeaders().getFirst("Content-Length");
    int reserved = requireValueSize(length == null ? MAX_VALUE_BYTES : Long.parseLong(length));
    if (!bodyBytes.tryAcquire(reserved)) {
      return new Answer.Refused("too many values are arriving at once");
    }
    try {
      byte[] value = exchange.getRequestBody().readNBytes(MAX_VALUE_BYTES + 1);
      requireValueSize(value.length);
      // A body in chunks may be much shorter than its reservation.
      bodyBytes.release(reserved - value.length);
      reserved = value.length;
      return write.apply(value);
    } finally {
      bodyBytes.release(reserved);
    }
  }

  private static int requireValueSize(long bytes) {
    if (bytes > MAX_VALUE_BYTES) {
      throw new BadRequestException(413, "value must be at most " + MAX_VALUE_BYTES + " bytes");
    }
    return (int) bytes;
  }

  private Answer call(Supplier<CompletableFuture<Answer>> operation) {
    // The store keeps its own, shorter deadline; this one keeps the promise if it does not.
    Answer late = new Answer.Indeterminate("no answer in time");
    try {
      return await(
          operation.get().completeOnTimeout(late, answerWithinMillis, TimeUnit.MILLISECONDS));
    } catch (RuntimeException e) {
      return failed(e);
    }
  }

  private static Answer failed(RuntimeException failure) {
    if (failure instanceof OperationException known) {
      String reason = String.valueOf(known.getMessage());
      return known.mayHaveTakenEffect()
          ? new Answer.Indeterminate(reason)
          : new Answer.Refused(reason);
    }
    log.warn("request failed", failure);
    return new Answer.Indeterminate("internal error: " + failure);
  }

  private static void requireMethod(HttpExchange exchange, String... allowed) {
    if (!List.of(allowed).contains(exchange.getRequestMethod())) {
      String text = String.join(", ", allowed);
      throw new BadRequestException(405, "method must be one of " + text, text);
    }
  }

  private static HttpReply reply(Answer answer, HttpExchange exchange) {
    return switch (answer) {
      case Answer.Value(byte[] value, String version) -> value(value, version, exchange);
      case Answer.Written(String version) -> new HttpReply(204, tag(version), new byte[0]);
      case Answer.Absent() -> HttpReply.text(404, "no such key");
      case Answer.ConditionFailed() -> HttpReply.text(412, "the condition does not hold");
      case Answer.Refused(String reason) ->
          HttpReply.text(503, reason).with(OUTCOME, "refused");
      // A read has no effect to be unsure about.
      case Answer.Indeterminate(String reason) ->
          HttpReply.text(503, reason)
              .with(OUTCOME, isRead(exchange) ? "refused" : "indeterminate");
    };
  }

  /** The value, unless the client has that version already or wants another one only. */
  private static HttpReply value(byte[] value, String version, HttpExchange exchange) {
    List<String> ifMatch = values(exchange, "If-Match");
    if (!ifMatch.isEmpty() && !Condition.names(ifMatch, version)) {
      return reply(new Answer.ConditionFailed(), exchange);
    }
    if (Condition.names(values(exchange, "If-None-Match"), version)) {
      return new HttpReply(304, tag(version), new byte[0]);
    }
    return new HttpReply(200, tag(version), value).with("Content-Type", "application/octet-stream");
  }

  private static Map<String, String> tag(String version) {
    return Map.of("ETag", '"' + version + '"');
  }

  private static List<String> values(HttpExchange exchange, String header) {
    return exchange.getRequestHeaders().getOrDefault(header, List.of());
  }

  private static boolean isRead(HttpExchange exchange) {
    return exchange.getRequestMethod().equals("GET") || exchange.getRequestMethod().equals("HEAD");
  }
}
