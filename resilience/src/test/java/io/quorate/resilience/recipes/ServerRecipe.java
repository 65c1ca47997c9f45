package io.quorate.resilience.recipes;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.quorate.resilience.AdaptiveLimit;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.Guard;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.TimedOutException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;

/**
 * A server with a thread for each request, which refuses requests that it could not answer in time.
 */
final class ServerRecipe {
  private final Callable<String> model;

  ServerRecipe(Callable<String> model) {
    this.model = model;
  }

  private final Guard requests =
      Guard.named("requests")
          .deadline(Duration.ofSeconds(10))
          .limit(AdaptiveLimit.of("requests", AdaptiveLimit.Options.defaults()))
          .waitForPermit(Duration.ofMillis(100))
          .build();

  HttpServer start(InetSocketAddress address, ExecutorService threads) throws IOException {
    HttpServer server = HttpServer.create(address, 1000);
    server.setExecutor(threads); // such as Executors.newVirtualThreadPerTaskExecutor()
    server.createContext("/rank", this::answer);
    server.start();
    return server;
  }

  private void answer(HttpExchange exchange) throws IOException {
    Deadline deadline = deadlineIn(exchange.getRequestHeaders().getFirst("X-Timeout-Millis"));
    int status = 200;
    String text;
    try {
      text = requests.within(deadline).call(model::call);
    } catch (RejectedException refusal) {
      long seconds = refusal.retryAfter().toSeconds() + 1;
      exchange.getResponseHeaders().set("Retry-After", Long.toString(seconds));
      status = 503;
      text = refusal.getMessage();
    } catch (TimedOutException late) {
      status = 504;
      text = late.getMessage();
    } catch (Exception e) {
      status = 500;
      text = "failed";
    }
    byte[] body = text.getBytes(StandardCharsets.UTF_8);
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  /** The caller's deadline; none if the header is missing or invalid. */
  private static Deadline deadlineIn(String millis) {
    return millis != null && millis.matches("\\d{1,9}")
        ? Deadline.after(Duration.ofMillis(Long.parseLong(millis)))
        : Deadline.none();
  }
}
