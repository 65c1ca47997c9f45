package io.quorate.inference;

import io.quorate.core.RefusedException;
import io.quorate.resilience.RejectedException;
import io.quorate.resilience.TimedOutException;
import io.quorate.resilience.serving.BrokenDeviceException;
import java.io.FileNotFoundException;
import java.nio.file.NoSuchFileException;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeoutException;

/** An HTTP response, with its content encoding. */
record InferenceHttpResponse(
    int status, InferenceHttpBody body, Optional<String> encoding, String contentType) {
  InferenceHttpResponse(int status, InferenceHttpBody body, Optional<String> encoding) {
    this(status, body, encoding, body.contentType());
  }

  static InferenceHttpResponse of(int status, InferenceJson.Content fields) {
    return new InferenceHttpResponse(status, InferenceJson.object(fields), Optional.empty());
  }

  /** The response to a failed request. Its status tells a client whether to try another server. */
  static InferenceHttpResponse of(Throwable thrown) {
    return of(explain(thrown));
  }

  static InferenceHttpResponse of(InferenceService.Failure failure) {
    return of(failure.status(), json -> json.writeStringProperty("error", failure.message()));
  }

  static InferenceService.Failure explain(Throwable thrown) {
    Throwable failure = cause(thrown);
    int status = status(failure);
    String message;
    // The exceptions of loaders and models may name paths on the server.
    if (status == 404 && !(failure instanceof StatusException)) {
      message = "this server has no such model or version";
    } else if (failure instanceof BrokenDeviceException) {
      message = "the device of this server is broken; try another server";
    } else if (status == 500 && !(failure instanceof StatusException)) {
      message =
          "the model has failed or cannot be loaded ("
              + failure.getClass().getSimpleName()
              + "); the server's log has the reason";
    } else {
      message = failure.getMessage() == null ? failure.toString() : failure.getMessage();
    }
    return new InferenceService.Failure(status, message);
  }

  static Throwable cause(Throwable thrown) {
    return thrown instanceof CompletionException && thrown.getCause() != null
        ? thrown.getCause()
        : thrown;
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
    if (failure instanceof RejectedException
        || failure instanceof RefusedException
        || failure instanceof BrokenDeviceException) {
      return 503;
    }
    return failure instanceof TimeoutException || failure instanceof TimedOutException ? 504 : 500;
  }
}
