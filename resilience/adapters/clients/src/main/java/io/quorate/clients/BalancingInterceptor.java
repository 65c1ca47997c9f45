package io.quorate.clients;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Picker;
import java.io.IOException;
import java.net.URI;
import java.util.Objects;
import java.util.Optional;
import org.springframework.http.HttpRequest;
import org.springframework.http.client.ClientHttpRequestExecution;
import org.springframework.http.client.ClientHttpRequestInterceptor;
import org.springframework.http.client.ClientHttpResponse;
import org.springframework.http.client.support.HttpRequestWrapper;

/**
 * Sends the requests of a {@code RestClient} or {@code RestTemplate} to replicas, through a guard.
 * Register it after all other interceptors. Thread-safe.
 *
 * <p>Status 429, and 500 and above, count as failures. The guard's time limits end with the headers
 * of the response. Its retry applies to every method, so use {@code Retry.ifNotSent} for requests
 * that must not run twice.
 */
public final class BalancingInterceptor implements ClientHttpRequestInterceptor {
  private final Picker<URI> replicas;
  private final Guard guard;

  private BalancingInterceptor(Picker<URI> replicas, Guard guard) {
    this.replicas = Objects.requireNonNull(replicas, "replicas");
    this.guard = Objects.requireNonNull(guard, "guard");
  }

  /** Creates an interceptor that replaces the scheme, host and port of each request. */
  public static BalancingInterceptor of(Picker<URI> replicas, Guard guard) {
    return new BalancingInterceptor(replicas, guard);
  }

  /** Hides the response from the guard, which would close it a second time. */
  private record Answer(ClientHttpResponse response) {}

  @Override
  public ClientHttpResponse intercept(
      HttpRequest request, byte[] body, ClientHttpRequestExecution execution) throws IOException {
    CallPicker<URI> picker = new CallPicker<>(replicas);
    OpenResponseTracker<ClientHttpResponse> responses = new OpenResponseTracker<>(picker);
    Guard.TargetWork<URI, Answer, IOException> attempt =
        replica -> {
          responses.closeFailed();
          ClientHttpResponse response = execution.execute(at(replica, request), body);
          int status = status(response);
          Optional<String> pause =
              Optional.ofNullable(response.getHeaders().getFirst("Retry-After"));
          return new Answer(responses.add(replica, response, status, pause, response));
        };
    try {
      Answer answer = guard.call(picker, attempt);
      return responses.end(answer.response(), null).orElseThrow();
    } catch (FailedResponse failed) {
      return responses.end(null, failed).orElseThrow(() -> failed);
    } finally {
      responses.end(null, null);
    }
  }

  private static int status(ClientHttpResponse response) throws IOException {
    try {
      return response.getStatusCode().value();
    } catch (IOException | RuntimeException e) {
      response.close();
      throw e;
    }
  }

  private static HttpRequest at(URI replica, HttpRequest request) {
    URI uri = HttpCallRules.at(replica, request.getURI());
    return new HttpRequestWrapper(request) {
      @Override
      public URI getURI() {
        return uri;
      }
    };
  }
}
