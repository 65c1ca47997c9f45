package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.AllNodesFailedException;
import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.NoNodeAvailableException;
import com.datastax.oss.driver.api.core.NodeUnavailableException;
import com.datastax.oss.driver.api.core.RequestThrottlingException;
import com.datastax.oss.driver.api.core.connection.BusyConnectionException;
import com.datastax.oss.driver.api.core.cql.ExecutionInfo;
import com.datastax.oss.driver.api.core.servererrors.BootstrappingException;
import com.datastax.oss.driver.api.core.servererrors.OverloadedException;
import com.datastax.oss.driver.api.core.servererrors.QueryValidationException;
import com.datastax.oss.driver.api.core.servererrors.UnavailableException;
import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import java.util.List;
import java.util.concurrent.CompletionException;

/** Converts failures of the driver: determines whether the operation may have taken effect. */
final class DriverFailureTranslator {
  private DriverFailureTranslator() {}

  static OperationException of(Throwable failure, boolean isWrite) {
    Throwable cause =
        failure instanceof CompletionException && failure.getCause() != null
            ? failure.getCause()
            : failure;
    if (cause instanceof OperationException operation) {
      return operation;
    }
    String message =
        "Cassandra: " + (cause instanceof DriverException ? cause.getMessage() : cause.toString());
    return isWrite && !isRefusedByAll(cause)
        ? new IndeterminateException(message, cause)
        : new RefusedException(message, cause);
  }

  /**
   * Returns whether no replica was asked to write, in any attempt. The driver repeats a write after
   * a broken connection, and reports only the last answer.
   */
  private static boolean isRefusedByAll(Throwable cause) {
    if (!isRefusal(cause)) {
      return false;
    }
    ExecutionInfo info = cause instanceof DriverException known ? known.getExecutionInfo() : null;
    return info == null
        || info.getSpeculativeExecutionCount() == 0
            && info.getErrors().stream().allMatch(attempt -> isRefusal(attempt.getValue()));
  }

  /** Returns whether no replica was asked to write in this attempt. */
  private static boolean isRefusal(Throwable cause) {
    if (cause instanceof NoNodeAvailableException) {
      return true;
    }
    if (cause instanceof AllNodesFailedException all) {
      return all.getAllErrors().values().stream()
          .flatMap(List::stream)
          .allMatch(DriverFailureTranslator::isRefusal);
    }
    return cause instanceof UnavailableException
        || cause instanceof OverloadedException
        || cause instanceof QueryValidationException
        || cause instanceof BootstrappingException
        || cause instanceof BusyConnectionException
        || cause instanceof RequestThrottlingException
        || cause instanceof NodeUnavailableException;
  }
}
