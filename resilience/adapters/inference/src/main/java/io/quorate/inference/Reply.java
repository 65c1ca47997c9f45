package io.quorate.inference;

import io.quorate.resilience.RejectedException;
import io.quorate.resilience.TimedOutException;
import java.io.FileNotFoundException;
import java.nio.file.NoSuchFileException;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** An HTTP response, with its content encoding. */
record Reply(int status, Body body, Optional<String> encoding) {
  private static final Logger log = LoggerFactory.getLogger(InferenceServer.class);

  static Reply of(int status, Json.Content fields) {
    return new Reply(status, Json.object(fields), Optional.empty());
  }

  /** The response to a failed request. Its status tells a client whether to try another server. */
  static Reply of(Throwable thrown) {
    Throwable failure =
        thrown instanceof CompletionException && thrown.getCause() != null
            ? thrown.getCause()
            : thrown;
    int status = status(failure);
    String message;
    if (status == 404 && !(failure instanceof StatusException)) {
      // The exception may name a path on the server.
      message = "this server has no such model or version";
    } else {
      message =
          status == 500 || failure.getMessage() == null ? failure.toString() : failure.getMessage();
    }
    if (status == 500) {
      log.debug("request failed", failure);
    }
    return of(status, json -> json.writeStringField("error", message));
  }

  private static int status(Throwable failure) {
    if (failure instanceof StatusException refusal) {
      return refusal.status;
    }
    if (failure instanceof IllegalArgumentException) {
      return 400;
    }
    if (failure instanceof NoSuchFileException || failure instanceof FileNotFoundException) {
      return 404;
    }
    if (failure instanceof RejectedException) {
      return 503;
    }
    return failure instanceof TimeoutException || failure instanceof TimedOutException ? 504 : 500;
  }
}
