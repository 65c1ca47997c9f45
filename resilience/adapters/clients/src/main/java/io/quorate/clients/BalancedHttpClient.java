package io.quorate.clients;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Picker;
import java.io.IOException;
import java.net.Authenticator;
import java.net.CookieHandler;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;

/**
 * An {@link HttpClient} that sends each request to a replica, through a guard. Thread-safe. The
 * caller closes the client that it wraps, once the calls have completed: closing does not wait for
 * an attempt that has not begun, which then fails.
 *
 * <p>Status 429, and 500 and above, count as failures. The guard's retry applies to every method,
 * so use {@code Retry.ifNotSent} for requests that must not run twice. Body handlers and publishers
 * are used once for each attempt.
 *
 * <p>The caller receives the last response. Earlier ones are closed before the next attempt; if
 * that attempt is never sent, the caller gets a {@link FailedResponse}. A replica gets no extra
 * traffic for answering quickly with another error, such as 404.
 *
 * <p>Each attempt runs on a virtual thread. A call with a {@code PushPromiseHandler}, or through
 * your own subclass of {@code HttpClient}, begins on the calling thread instead, and needs a free
 * thread in the common pool.
 */
@SuppressWarnings("FutureReturnValueIgnored") // these stages only complete or cancel other futures
public final class BalancedHttpClient extends HttpClient {
  private final HttpClient client;
  private final Picker<URI> replicas;
  private final Guard guard;

  private BalancedHttpClient(HttpClient client, Picker<URI> replicas, Guard guard) {
    this.client = Objects.requireNonNull(client, "client");
    this.replicas = Objects.requireNonNull(replicas, "replicas");
    this.guard = Objects.requireNonNull(guard, "guard");
  }

  /** Wraps {@code client}, replacing the scheme, host and port of each request. */
  public static HttpClient of(HttpClient client, Picker<URI> replicas, Guard guard) {
    return new BalancedHttpClient(client, replicas, guard);
  }

  @Override
  public <T> HttpResponse<T> send(HttpRequest request, HttpResponse.BodyHandler<T> handler)
      throws IOException, InterruptedException {
    CompletableFuture<HttpResponse<T>> call = sendAsync(request, handler);
    try {
      return call.get();
    } catch (InterruptedException e) {
      call.cancel(true);
      throw e;
    } catch (ExecutionException e) {
      if (e.getCause() instanceof RuntimeException unchecked) {
        throw unchecked;
      }
      throw e.getCause() instanceof IOException io ? io : new IOException(e.getCause());
    }
  }

  @Override
  public <T> CompletableFuture<HttpResponse<T>> sendAsync(
      HttpRequest request, HttpResponse.BodyHandler<T> handler) {
    return sendAsync(request, handler, null);
  }

  @Override
  public <T> CompletableFuture<HttpResponse<T>> sendAsync(
      HttpRequest request,
      HttpResponse.BodyHandler<T> handler,
      HttpResponse.PushPromiseHandler<T> pushes) {
    CallPicker<URI> picker = new CallPicker<>(replicas);
    OpenResponseTracker<HttpResponse<T>> responses = new OpenResponseTracker<>(picker);
    CompletableFuture<HttpResponse<T>> call =
        guard.callAsync(
            picker,
            (replica, attempt) -> {
              responses.closeFailed();
              HttpRequest moved =
                  HttpRequest.newBuilder(request, (name, value) -> true)
                      .uri(HttpCallRules.at(replica, request.uri()))
                      .build();
              HttpSender sender =
                  new HttpSender(client, moved, abort -> attempt.onCancel(abort::run));
              CompletableFuture<HttpResponse<T>> sent = sender.send(handler, pushes);
              CompletableFuture<HttpResponse<T>> judged = new CompletableFuture<>();
              sent.thenAccept(
                      response -> {
                        try {
                          judged.complete(
                              responses.add(
                                  replica,
                                  response,
                                  response.statusCode(),
                                  response.headers().firstValue("Retry-After"),
                                  () -> release(response.body())));
                        } catch (FailedResponse failed) {
                          judged.completeExceptionally(failed);
                        }
                      })
                  .exceptionally(failure -> {
                    judged.completeExceptionally(failure);
                    return null;
                  });
              return judged;
            });
    CompletableFuture<HttpResponse<T>> answer = new CompletableFuture<>();
    call.whenComplete((response, failure) -> {
      Optional<HttpResponse<T>> kept =
          responses.end(answer.isDone() ? null : response, answer.isDone() ? null : failure);
      kept.ifPresentOrElse(
          winner -> {
            if (!answer.complete(winner)) {
              OpenResponseTracker.discard(() -> release(winner.body()));
            }
          },
          () ->
              answer.completeExceptionally(
                  Objects.requireNonNullElseGet(failure, CancellationException::new)));
    });
    answer.whenComplete((response, failure) -> {
      if (failure instanceof TimeoutException) {
        call.completeExceptionally(failure);
      } else {
        call.cancel(true);
      }
    });
    return answer;
  }

  /** Ends a streaming body, which holds its connection until it is read, closed or cancelled. */
  private static void release(Object body) throws Exception {
    if (body instanceof AutoCloseable stream) {
      stream.close();
    } else if (body instanceof Flow.Publisher<?> publisher) {
      publisher.subscribe(new Cancelling());
    }
  }

  private static final class Cancelling implements Flow.Subscriber<Object> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.cancel();
    }

    @Override
    public void onNext(Object item) {}

    @Override
    public void onError(Throwable failure) {}

    @Override
    public void onComplete() {}
  }

  @Override
  public Optional<CookieHandler> cookieHandler() {
    return client.cookieHandler();
  }

  @Override
  public Optional<Duration> connectTimeout() {
    return client.connectTimeout();
  }

  @Override
  public Redirect followRedirects() {
    return client.followRedirects();
  }

  @Override
  public Optional<ProxySelector> proxy() {
    return client.proxy();
  }

  @Override
  public SSLContext sslContext() {
    return client.sslContext();
  }

  @Override
  public SSLParameters sslParameters() {
    return client.sslParameters();
  }

  @Override
  public Optional<Authenticator> authenticator() {
    return client.authenticator();
  }

  @Override
  public Version version() {
    return client.version();
  }

  @Override
  public Optional<Executor> executor() {
    return client.executor();
  }
}
