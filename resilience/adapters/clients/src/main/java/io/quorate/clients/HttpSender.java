package io.quorate.clients;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Sends one request without blocking the caller. The JDK completes {@code sendAsync} on the common
 * pool, which one blocked task of the application can occupy, so a virtual thread calls {@code
 * send} instead.
 *
 * @param onCancel receives the action that aborts the request
 */
record HttpSender(HttpClient client, HttpRequest request, Consumer<Runnable> onCancel) {
  /**
   * Calls {@code sendAsync} after all for push promises, which {@code send} does not accept, and
   * for an application's own client, which may read the calling thread's trace or credentials.
   *
   * @param pushes null if push promises are rejected
   */
  <T> CompletableFuture<HttpResponse<T>> send(
      HttpResponse.BodyHandler<T> handler, HttpResponse.PushPromiseHandler<T> pushes) {
    return pushes == null && client.getClass().getModule() == HttpClient.class.getModule()
        ? sendOnVirtualThread(handler)
        : sendFromThisThread(handler, pushes);
  }

  private <T> CompletableFuture<HttpResponse<T>> sendFromThisThread(
      HttpResponse.BodyHandler<T> handler, HttpResponse.PushPromiseHandler<T> pushes) {
    CompletableFuture<HttpResponse<T>> sent = client.sendAsync(request, handler, pushes);
    onCancel.accept(() -> sent.cancel(true));
    return sent;
  }

  private <T> CompletableFuture<HttpResponse<T>> sendOnVirtualThread(
      HttpResponse.BodyHandler<T> handler) {
    CompletableFuture<HttpResponse<T>> sent = new CompletableFuture<>();
    Thread thread =
        Thread.startVirtualThread(() -> {
          try {
            sent.complete(client.send(request, handler));
          } catch (InterruptedException e) {
            sent.completeExceptionally(new CancellationException("the attempt was cancelled"));
          } catch (IOException | IllegalArgumentException e) {
            // The JDK's send wraps the failure that its sendAsync reports, even a body mapper's.
            sent.completeExceptionally(e.getCause() == null ? e : e.getCause());
          } catch (Throwable e) {
            sent.completeExceptionally(e);
          }
        });
    onCancel.accept(thread::interrupt);
    return sent;
  }
}
