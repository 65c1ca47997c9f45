package io.quorate.consensus.raft.client;

import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.transport.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Carries several requests of the {@link ClientService}, and their answers, in one message each.
 *
 * <pre>
 * request  int8 version 1 | varint count | block*
 * answer   for each request: bool answered | [block]
 * </pre>
 *
 * <p>A request without an answer has failed, or its answer did not fit. The client repeats it
 * alone, so only reads may be bundled.
 */
final class RequestBundleService {
  static final String SERVICE = "raft-bundles";
  static final int MAX_REQUESTS = 128;
  static final int MAX_REQUEST_BYTES = 256;

  private static final int VERSION = 1;
  private static final int MAX_ANSWER_BYTES = 60 << 10;

  private RequestBundleService() {}

  static byte[] encode(List<byte[]> requests) {
    ByteWriter out = new ByteWriter().int8(VERSION).varint(requests.size());
    requests.forEach(out::block);
    return out.toByteArray();
  }

  static List<Optional<byte[]>> readAnswers(byte[] payload, int count) {
    ByteReader in = new ByteReader(payload);
    List<Optional<byte[]>> answers = new ArrayList<>(count);
    while (answers.size() < count) {
      answers.add(in.bool() ? Optional.of(in.block()) : Optional.empty());
    }
    in.expectEnd();
    return answers;
  }

  /** Passes each request in {@code bundle} to {@code server}, which checks the sender's rights. */
  static void serve(Request bundle, Consumer<Request> server) {
    List<Part> parts = new ArrayList<>();
    try {
      ByteReader in = new ByteReader(bundle.payload());
      in.expectVersion(VERSION, "bundle");
      for (int left = in.varint(MAX_REQUESTS, "requests"); left > 0; left--) {
        parts.add(new Part(bundle, in.block(), new CompletableFuture<>()));
      }
      in.expectEnd();
    } catch (MalformedException e) {
      bundle.refuse(e.getMessage());
      return;
    }
    parts.forEach(server);
    FutureCombinators.all(parts.stream().map(Part::answer).toList())
        .thenRun(() -> bundle.respond(answersOf(parts)))
        .whenComplete((sent, failure) -> {
          if (failure != null) {
            bundle.refuse(
                "the answers cannot be sent together: " + FailureInspector.cause(failure));
          }
        });
  }

  private static byte[] answersOf(List<Part> parts) {
    List<Optional<byte[]>> answers = new ArrayList<>(parts.size());
    int size = 0;
    for (Part part : parts) {
      int room = MAX_ANSWER_BYTES - size;
      Optional<byte[]> answer =
          part.answer.getNow(Optional.empty()).filter(bytes -> bytes.length <= room);
      answers.add(answer);
      size +=
          1 + answer.map(bytes -> ByteWriter.varintBytes(bytes.length) + bytes.length).orElse(0);
    }
    // With exactly enough room, each answer is copied once.
    ByteWriter out = new ByteWriter(size);
    for (Optional<byte[]> answer : answers) {
      out.bool(answer.isPresent());
      answer.ifPresent(out::block);
    }
    return out.finish();
  }

  private record Part(Request bundle, byte[] payload, CompletableFuture<Optional<byte[]>> answer)
      implements Request {
    @Override
    public NodeId from() {
      return bundle.from();
    }

    @Override
    public long remainingNanos() {
      return bundle.remainingNanos();
    }

    @Override
    public boolean isCancelled() {
      return bundle.isCancelled();
    }

    @Override
    public void respond(byte[] bytes) {
      answer.complete(Optional.of(bytes).filter(its -> its.length <= MAX_ANSWER_BYTES));
    }

    @Override
    public void refuse(String reason) {
      answer.complete(Optional.empty());
    }

    @Override
    public void fail(String reason) {
      answer.complete(Optional.empty());
    }
  }
}
