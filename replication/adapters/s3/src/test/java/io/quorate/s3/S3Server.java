package io.quorate.s3;

import io.quorate.servers.TestServer;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.http.urlconnection.UrlConnectionHttpClient;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/** A real server with a bucket {@code checkpoints}, and a client for it. */
record S3Server(TestServer process, S3Client client) implements AutoCloseable {
  static final String BUCKET = "checkpoints";

  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  static S3Server start(Path directory) throws Exception {
    TestServer process =
        TestServer.start(
            "s3",
            directory,
            port -> {
              try (S3Client client = connect(port, TIMEOUT)) {
                client.headBucket(head -> head.bucket(BUCKET));
              }
            });
    return new S3Server(process, connect(process.port(), TIMEOUT));
  }

  /** A second client, which the caller closes. */
  S3Client connect(ExecutionInterceptor interceptor) {
    return connect(process.port(), TIMEOUT, interceptor);
  }

  /** A second client whose calls fail after {@code timeout}. The caller closes it. */
  S3Client connect(Duration timeout) {
    return connect(process.port(), timeout);
  }

  private static S3Client connect(
      int port, Duration timeout, ExecutionInterceptor... interceptors) {
    return S3Client.builder()
        .endpointOverride(URI.create("http://127.0.0.1:" + port))
        .region(Region.US_EAST_1)
        .forcePathStyle(true)
        .httpClient(UrlConnectionHttpClient.create())
        .overrideConfiguration(
            calls -> calls.apiCallTimeout(timeout).executionInterceptors(List.of(interceptors)))
        .credentialsProvider(
            StaticCredentialsProvider.create(AwsBasicCredentials.create("test", "test")))
        .build();
  }

  @Override
  public void close() {
    process.close();
    client.close();
  }
}
