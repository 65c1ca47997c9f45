package io.quorate.kafka;

import io.quorate.core.IndeterminateException;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.BufferExhaustedException;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.FencedInstanceIdException;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.RecordBatchTooLargeException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.errors.UnsupportedVersionException;

/** Converts Kafka's exceptions: determines whether the operation may have taken effect. */
final class KafkaExceptionMapper {
  private KafkaExceptionMapper() {}

  static Throwable cause(Throwable failure) {
    Throwable cause = failure;
    while ((cause instanceof ExecutionException || cause instanceof CompletionException)
        && cause.getCause() != null) {
      cause = cause.getCause();
    }
    return cause;
  }

  /** The failure of a call that was interrupted, which happens when the environment closes. */
  static RefusedException interrupted(InterruptedException e) {
    Thread.currentThread().interrupt();
    return new RefusedException("bus was closed", e);
  }

  /**
   * Returns whether a failed call to Kafka may succeed later without a change to the program: after
   * an outage, or once a right is back.
   */
  static boolean isPassing(Throwable failure) {
    for (Throwable each = failure; each != null; each = each.getCause()) {
      if (each instanceof Error
          || each instanceof UnsupportedVersionException
          || each instanceof ConfigException
          || each instanceof InterruptException
          || each instanceof FencedInstanceIdException) {
        return false;
      }
    }
    return failure instanceof KafkaException || failure instanceof OperationException;
  }

  /**
   * The failure of a message passed to the producer. A time-out does not say whether the message
   * was sent; this list has the failures that certainly had no effect.
   */
  static OperationException ofSending(Throwable failure) {
    Throwable cause = cause(failure);
    boolean refused =
        cause instanceof RecordTooLargeException
            || cause instanceof RecordBatchTooLargeException
            || cause instanceof BufferExhaustedException
            || cause instanceof InvalidRecordException
            || cause instanceof UnknownTopicOrPartitionException
            || cause instanceof InvalidTimestampException
            || cause instanceof InvalidTopicException
            || cause instanceof InvalidConfigurationException
            || cause instanceof PolicyViolationException
            || cause instanceof AuthorizationException;
    String text = "Kafka has not confirmed the message: " + cause;
    return refused ? new RefusedException(text, cause) : new IndeterminateException(text, cause);
  }

  /**
   * The failure of a query, or of a change that Kafka has rejected; for any other failure the
   * effect is unknown.
   */
  static OperationException of(String what, Throwable failure) {
    Throwable cause = cause(failure);
    if (cause instanceof OperationException known) {
      return known;
    }
    boolean answered =
        cause instanceof UnknownTopicOrPartitionException
            || (cause instanceof ApiException && !(cause instanceof RetriableException));
    String text = what + ": " + cause;
    return answered ? new RefusedException(text, cause) : new IndeterminateException(text, cause);
  }
}
