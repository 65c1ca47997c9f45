package io.quorate.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.Authenticator;
import java.net.CookieHandler;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpResponse.BodySubscribers;
import java.net.http.HttpResponse.PushPromiseHandler;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.Test;

class HttpSenderTest {
  @Test
  void an_applications_own_client_is_called_on_the_thread_that_has_its_context() {
    ThreadRecorder client = new ThreadRecorder();
    HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1/")).build();

    new HttpSender(client, request, _ -> {}).send(BodyHandlers.discarding(), null).join();

    assertThat(client.caller).isSameAs(Thread.currentThread());
  }

  @Test
  void the_exception_of_a_body_mapper_arrives_as_it_is() throws IOException {
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
        });
    server.start();
    URI uri = URI.create("http://127.0.0.1:" + server.getAddress().getPort());
    try (HttpClient client = HttpClient.newHttpClient()) {
      HttpSender sender = new HttpSender(client, HttpRequest.newBuilder(uri).build(), _ -> {});
      for (RuntimeException own : List.of(new ArithmeticException(), new NumberFormatException())) {
        BodyHandler<Object> failing =
            _ ->
                BodySubscribers.mapping(
                    BodySubscribers.discarding(),
                    _ -> {
                      throw own;
                    });

        assertThatThrownBy(sender.send(failing, null)::join).cause().isSameAs(own);
      }
    } finally {
      server.stop(0);
    }
  }

  /** Sends nothing. */
  private static final class ThreadRecorder extends HttpClient {
    volatile Thread caller;

    @Override
    public <T> HttpResponse<T> send(HttpRequest request, BodyHandler<T> handler) {
      return sendAsync(request, handler).join();
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(
        HttpRequest request, BodyHandler<T> handler) {
      return sendAsync(request, handler, null);
    }

    @Override
    public <T> CompletableFuture<HttpResponse<T>> sendAsync(
        HttpRequest request, BodyHandler<T> handler, PushPromiseHandler<T> pushes) {
      caller = Thread.currentThread();
      return CompletableFuture.completedFuture(null);
    }

    @Override
    public Optional<CookieHandler> cookieHandler() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Optional<Duration> connectTimeout() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Redirect followRedirects() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Optional<ProxySelector> proxy() {
      throw new UnsupportedOperationException();
    }

    @Override
    public SSLContext sslContext() {
      throw new UnsupportedOperationException();
    }

    @Override
    public SSLParameters sslParameters() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Optional<Authenticator> authenticator() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Version version() {
      throw new UnsupportedOperationException();
    }

    @Override
    public Optional<Executor> executor() {
      throw new UnsupportedOperationException();
    }
  }
}
