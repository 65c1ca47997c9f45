package shop;

import io.quorate.core.OperationException;
import java.util.NoSuchElementException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.RestControllerAdvice;

/** Maps failures to HTTP statuses. */
@RestControllerAdvice
class FailureAdvice {
  @ExceptionHandler
  ProblemDetail invalid(IllegalArgumentException failure) {
    return ProblemDetail.forStatusAndDetail(HttpStatus.BAD_REQUEST, failure.getMessage());
  }

  @ExceptionHandler
  ProblemDetail unknown(NoSuchElementException failure) {
    return ProblemDetail.forStatusAndDetail(HttpStatus.NOT_FOUND, "the item has no price");
  }

  @ExceptionHandler
  ProblemDetail unavailable(OperationException failure) {
    return ProblemDetail.forStatusAndDetail(HttpStatus.SERVICE_UNAVAILABLE, failure.getMessage());
  }
}
