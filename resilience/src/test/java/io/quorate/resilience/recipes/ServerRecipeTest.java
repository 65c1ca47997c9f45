package io.quorate.resilience.recipes;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;

class ServerRecipeTest {
  private final HttpClient client = HttpClient.newHttpClient();

  private interface Client {
    CompletableFuture<HttpResponse<String>> ask(String timeoutMillis);
  }

  private void serve(Callable<String> model, Check check) throws Exception {
    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    HttpServer server = new ServerRecipe(model).start(address, threads);
    URI uri = URI.create("http://127.0.0.1:" + server.getAddress().getPort() + "/rank");
    try {
      check.run(millis ->
          client.sendAsync(
              HttpRequest.newBuilder(uri).header("X-Timeout-Millis", millis).build(),
              BodyHandlers.ofString()));
    } finally {
      server.stop(0);
      threads.shutdownNow();
    }
  }

  private interface Check {
    void run(Client client) throws Exception;
  }

  @Test
  void a_request_is_answered() throws Exception {
    serve(
        () -> "ranked",
        client -> assertThat(client.ask("60000").join().body()).isEqualTo("ranked"));
  }

  @Test
  void a_request_whose_time_is_over_is_refused_before_the_model_is_asked() throws Exception {
    serve(
        () -> "ranked",
        client -> {
          HttpResponse<String> answer = client.ask("0").join();

          assertThat(answer.statusCode()).isEqualTo(503);
          assertThat(answer.headers().firstValue("Retry-After")).contains("1");
        });
  }

  @Test
  void more_than_the_limit_is_refused_soon_and_the_others_are_answered() throws Exception {
    CountDownLatch refused = new CountDownLatch(1);
    serve(
        () -> {
          refused.await();
          return "ranked";
        },
        client -> {
          // The limit begins at 20, and the deadline ends the calls that have a place.
          List<CompletableFuture<HttpResponse<String>>> calls = new ArrayList<>();
          for (int i = 0; i < 40; i++) {
            calls.add(client.ask("60000"));
          }
          CompletableFuture<?>[] all = calls.toArray(CompletableFuture<?>[]::new);
          CompletableFuture.anyOf(all).join();
          refused.countDown();
          CompletableFuture.allOf(all).join();

          assertThat(calls)
              .extracting(call -> call.join().statusCode())
              .contains(503)
              .isSubsetOf(200, 503, 504);
        });
  }
}
