package io.quorate.s3;

import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketException;
import java.util.List;
import java.util.Optional;
import software.amazon.awssdk.awscore.exception.AwsErrorDetails;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.S3Exception;

/** Classifies the failures of requests, which servers and proxies report in different ways. */
final class S3FailureClassifier {
  private static final int BAD_REQUEST = 400;
  private static final int FORBIDDEN = 403;
  private static final int TOO_LARGE = 413;
  private static final int INSUFFICIENT_STORAGE = 507;

  /** The error codes of Ceph, MinIO and NooBaa for a full bucket. Amazon S3 has no quotas. */
  private static final List<String> FULL =
      List.of(
          "QuotaExceeded",
          "XMinioAdminBucketQuotaExceeded",
          "XMinioStorageFull",
          "ObjectQuotaExceeded");

  private S3FailureClassifier() {}

  static boolean isFull(S3Exception refused) {
    return refused.statusCode() == INSUFFICIENT_STORAGE || FULL.contains(codeOf(refused));
  }

  /** As the answer to a list, this means that the server took the bucket's name for a key. */
  static boolean isMissingKey(SdkException failure) {
    return failure instanceof S3Exception refused && codeOf(refused).equals("NoSuchKey");
  }

  /** A proxy limits the size of requests. */
  static boolean isTooLarge(SdkException failure) {
    return failure instanceof S3Exception refused && refused.statusCode() == TOO_LARGE;
  }

  /** MinIO closes the connection if a piece does not fit its disks, and its answer is lost. */
  static boolean isCutOff(SdkException failure) {
    Throwable cause = failure.getCause();
    return (cause instanceof SocketException && !(cause instanceof ConnectException))
        || (cause != null && cause.getClass() == IOException.class);
  }

  /**
   * The JDK's HTTP client discards the body of a refusal that precedes the upload ({@code Expect:
   * 100-continue}). A refusal by a proxy has no request id.
   */
  static boolean lacksItsReason(S3Exception refused) {
    return (refused.statusCode() == BAD_REQUEST || refused.statusCode() == FORBIDDEN)
        && refused.requestId() != null
        && codeOf(refused).isEmpty();
  }

  private static String codeOf(S3Exception refused) {
    return Optional.ofNullable(refused.awsErrorDetails())
        .map(AwsErrorDetails::errorCode)
        .orElse("");
  }
}
