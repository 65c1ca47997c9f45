package io.quorate.s3;

import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;

/** Lists objects, and refuses an incomplete list that the SDK would accept. */
final class S3Lister {
  private S3Lister() {}

  /** Requests the pages while the stream is read, which may throw an {@code SdkException}. */
  static Stream<ListObjectsV2Response> pages(
      S3Client client, Consumer<ListObjectsV2Request.Builder> request) {
    Set<String> tokens = new TreeSet<>();
    return client.listObjectsV2Paginator(request).stream()
        .map(page -> requireListing(page, tokens));
  }

  /** The client reads any page with status 200 as an empty list, and training would start over. */
  private static ListObjectsV2Response requireListing(
      ListObjectsV2Response page, Set<String> tokens) {
    if (page.name() == null && page.isTruncated() == null && !page.hasContents()) {
      throw SdkClientException.create(
          "the answer is not a list of objects; check the client's endpoint and proxy");
    }
    String token = page.nextContinuationToken();
    boolean isLast = token == null || token.isEmpty();
    // The client would follow a repeated token for ever.
    if (isLast ? Boolean.TRUE.equals(page.isTruncated()) : !tokens.add(token)) {
      throw SdkClientException.create(
          "the list is incomplete and has no new continuation token; the server must support"
              + " ListObjectsV2");
    }
    return page;
  }
}
