package io.quorate.inference;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpUtil;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;

/** One HTTP request, from its first byte until its response is written. */
final class InferenceHttpExchange {
  final HttpRequest head;
  final InferenceCall call;

  private final int maxBytes;
  private byte[] bytes = new byte[0];
  private int length;

  InferenceHttpExchange(HttpRequest head, InferenceService service) {
    this.head = head;
    this.call = service.begin(head.headers().get("Quorate-User", ""));
    this.maxBytes = service.options().maxRequestBytes();
  }

  /** Adds to the body. Memory grows with the bytes received, not with the length announced. */
  void append(ByteBuf content) {
    int more = content.readableBytes();
    requireSize((long) length + more);
    if (length + more > bytes.length) {
      long mostBytes = Math.min(maxBytes, HttpUtil.getContentLength(head, (long) maxBytes));
      int capacity = (int) Math.max(length + more, Math.min(mostBytes, 2L * bytes.length));
      call.reserve(capacity - bytes.length);
      bytes = Arrays.copyOf(bytes, capacity);
    }
    content.readBytes(bytes, length, more);
    length += more;
  }

  void requireSize(long size) {
    if (size > maxBytes) {
      throw new StatusException(
          413, "the body must have at most " + maxBytes + " bytes, had " + size + " or more");
    }
  }

  /** The URI without its query. */
  String path() {
    int query = head.uri().indexOf('?');
    return query < 0 ? head.uri() : head.uri().substring(0, query);
  }

  /** Returns whether decoding would delay the other connections of the event loop. */
  boolean isLarge() {
    return length > 1 << 16 || head.headers().contains("Content-Encoding");
  }

  /** Decodes the body, once. */
  InferenceMessage decode() {
    InferenceHttpBody body =
        new InferenceHttpBody(
            bytes,
            length,
            InferenceHttpBody.jsonLength(head.headers().get(InferenceHttpBody.JSON_LENGTH)));
    bytes = new byte[0];
    String encoding = head.headers().get("Content-Encoding", "identity");
    InferenceHttpBody plain =
        encoding.equalsIgnoreCase("identity")
            ? body
            : body.decompressed(encoding, maxBytes, call::reserve);
    return call.decode(() -> InferenceMessageReader.request(plain, maxBytes, call::reserve));
  }

  /** The encoding for the response: {@code gzip}, {@code deflate} or none. */
  Optional<String> acceptedEncoding() {
    String accepted = head.headers().get("Accept-Encoding");
    return accepted == null
        ? Optional.empty()
        : Arrays.stream(accepted.toLowerCase(Locale.ROOT).replace(" ", "").split(","))
            .filter(choice -> !choice.endsWith(";q=0") && !choice.endsWith(";q=0.0"))
            .map(choice -> choice.split(";", 2)[0])
            .filter(choice -> choice.equals("gzip") || choice.equals("deflate"))
            .findFirst();
  }
}
