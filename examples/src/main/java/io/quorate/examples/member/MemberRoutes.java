package io.quorate.examples.member;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import io.quorate.consensus.cluster.Cluster;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.core.OperationException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Admin.Page;
import io.quorate.core.codec.Codec;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves {@code /strong/KEY}, {@code /pre-stop} and the routes of {@link Admin#page}. No thread
 * waits for the cluster, so probes are answered during an outage.
 */
final class MemberRoutes implements HttpHandler {
  private static final Logger log = LoggerFactory.getLogger(MemberRoutes.class);
  private static final String KEYS = "/strong/";
  private static final int MAX_VALUE_BYTES = 64 << 10;
  private static final int STOP_ATTEMPTS = 12;

  /** Services stop sending requests to a pod only some seconds after its deletion. */
  private static final Executor PAUSE = CompletableFuture.delayedExecutor(5, TimeUnit.SECONDS);

  private final Admin admin;
  private final ConsistentStore<String, String> store;
  private final Executor executor;

  MemberRoutes(Cluster cluster, Executor executor) {
    this.admin = Admin.of(cluster.environment());
    this.store = cluster.store("strong", Codec.STRING, Codec.STRING);
    this.executor = executor;
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    byte[] body = exchange.getRequestBody().readNBytes(MAX_VALUE_BYTES + 1);
    CompletableFuture.completedFuture(body)
        .thenCompose(value -> route(exchange, value))
        .exceptionally(wrapped -> failed(wrapped.getCause()))
        .whenCompleteAsync((page, never) -> respond(exchange, page), executor);
  }

  private CompletableFuture<Page> route(HttpExchange exchange, byte[] body) {
    String path = exchange.getRequestURI().getPath();
    if (!path.startsWith(KEYS)) {
      return path.equals("/pre-stop")
          ? whenCanStop(STOP_ATTEMPTS)
          : admin.page(exchange.getRequestURI().toString());
    } else if (body.length > MAX_VALUE_BYTES) {
      return CompletableFuture.completedFuture(
          text(413, "a value must have at most " + MAX_VALUE_BYTES + " bytes"));
    }
    String key = path.substring(KEYS.length());
    return switch (exchange.getRequestMethod()) {
      case "GET" ->
          store
              .get(key)
              .thenApply(found ->
                  found.map(its -> text(200, its.value())).orElse(text(404, "no such key")));
      case "PUT" -> store.put(key, new String(body, UTF_8)).thenApply(version -> text(204, ""));
      case "DELETE" -> store.delete(key).thenApply(version -> text(204, ""));
      default ->
          CompletableFuture.completedFuture(text(405, "the method must be GET, PUT or DELETE"));
    };
  }

  private CompletableFuture<Page> whenCanStop(int attempts) {
    return CompletableFuture.completedFuture("/can-stop")
        .thenComposeAsync(admin::page, PAUSE)
        .thenCompose(page ->
            page.status() == 200 || attempts == 1
                ? CompletableFuture.completedFuture(page)
                : whenCanStop(attempts - 1));
  }

  private static Page failed(Throwable cause) {
    int unavailable = OperationException.hadNoEffect(cause) ? 503 : 504;
    return text(
        cause instanceof IllegalArgumentException ? 400 : unavailable,
        String.valueOf(cause.getMessage()));
  }

  private static Page text(int status, String body) {
    return new Page(status, "text/plain; charset=utf-8", body);
  }

  private static void respond(HttpExchange exchange, Page page) {
    byte[] body = page.body().getBytes(UTF_8);
    try (exchange) {
      exchange.getResponseHeaders().set("Content-Type", page.contentType());
      exchange.sendResponseHeaders(page.status(), body.length == 0 ? -1 : body.length);
      if (body.length > 0) {
        exchange.getResponseBody().write(body);
      }
    } catch (IOException e) {
      log.debug("client left before its answer", e);
    }
  }
}
