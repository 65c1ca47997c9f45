package io.quorate.inference;

import io.netty.buffer.ByteBuf;
import io.netty.handler.codec.http.HttpRequest;
import java.util.Arrays;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/** One request, from its first byte until its response is written, and the memory that it holds. */
final class Exchange {
  /** Smaller requests are always admitted, so that large uploads cannot starve them. */
  private static final int FREE_BYTES = 8192;

  final HttpRequest head;

  /** The version that this request is for, once that is known. */
  volatile Outcomes.Target target = Outcomes.Target.NONE;

  private final int maxBytes;

  /** The memory that all requests of the server may still take. */
  private final AtomicLong budget;

  /** The part of the budget that this request holds; negative once it is released. */
  private final AtomicLong held = new AtomicLong();

  private long usedBytes;
  private byte[] bytes = new byte[0];
  private int length;

  /** The model's work, which ends if the client goes away. */
  private volatile Future<?> work = CompletableFuture.completedFuture(null);

  Exchange(HttpRequest head, int maxBytes, AtomicLong budget) {
    this.head = head;
    this.maxBytes = maxBytes;
    this.budget = budget;
  }

  /** Adds to the body. Memory grows with the bytes received, not with the length announced. */
  void append(ByteBuf content) {
    int more = content.readableBytes();
    requireSize((long) length + more);
    if (length + more > bytes.length) {
      int capacity = (int) Math.min(maxBytes, Math.max(length + more, 2L * bytes.length));
      reserve(capacity - bytes.length);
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

  /** Takes memory from the server's budget, or refuses the request. */
  void reserve(long more) {
    usedBytes += more;
    if (usedBytes <= FREE_BYTES) {
      return;
    }
    if (budget.addAndGet(-more) < 0 || held.getAndUpdate(now -> now < 0 ? now : now + more) < 0) {
      budget.addAndGet(more);
      throw new StatusException(
          503, "the server has no memory for further large requests; try again later");
    }
  }

  /** The URI without its query. */
  String path() {
    int query = head.uri().indexOf('?');
    return query < 0 ? head.uri() : head.uri().substring(0, query);
  }

  /** The user who is to keep their version during a release; empty if anonymous. */
  String user() {
    return head.headers().get("Quorate-User", "");
  }

  /** Returns whether the client has gone, or has its response. */
  boolean isReleased() {
    return held.get() < 0;
  }

  /** Returns whether decoding would delay the other connections of the event loop. */
  boolean isLarge() {
    return length > 1 << 16 || head.headers().contains("Content-Encoding");
  }

  /** Decodes the body, once. */
  Message decode() {
    Body body = new Body(bytes, length, Body.jsonLength(head.headers().get(Body.JSON_LENGTH)));
    bytes = new byte[0];
    String encoding = head.headers().get("Content-Encoding", "identity");
    if (!encoding.equalsIgnoreCase("identity")) {
      body = body.decompressed(encoding, maxBytes, this::reserve);
    }
    long bodyBytes = held.get();
    Message request = MessageReader.request(body, maxBytes, this::reserve);
    // Only the tensors stay in memory while the request waits for its model.
    if (held.getAndUpdate(now -> now < 0 ? now : now - bodyBytes) >= 0) {
      budget.addAndGet(bodyBytes);
    }
    return request;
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

  void cancelOnRelease(Future<?> work) {
    this.work = work;
    if (held.get() < 0) {
      work.cancel(false);
    }
  }

  /** Returns the memory and cancels unfinished work. May be called twice. */
  void release() {
    long bytesHeld = held.getAndSet(-1);
    if (bytesHeld > 0) {
      budget.addAndGet(bytesHeld);
    }
    work.cancel(false);
  }
}
