package io.quorate.core.remote;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.flow.AnswerSizeEstimator;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.failure.NoServiceException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Sends the requests of a {@link Protocol} to any node, including this one, and answers those of
 * other nodes. It encodes messages, refuses malformed ones, adapts time-outs to each peer, and
 * keeps requests within the budgets of the node. Thread-safe.
 *
 * @param <Q> the requests
 * @param <A> the answers
 */
public final class PeerService<Q, A> implements AutoCloseable {
  private final NodeId self;
  private final Clock clock;
  private final Scope scope;
  private final Protocol<Q, A> protocol;
  private final Responder<Q, A> responder;
  private final PeerChannel channel;

  /** Guarded by this. */
  private final Map<RequestKind, Measurements> measurements = new LinkedHashMap<>();

  /** The measurements of one kind of request; {@code answers} is guarded by the service. */
  private record Measurements(RequestTimeouts timeouts, AnswerSizeEstimator answers) {}

  private PeerService(
      Environment environment,
      String service,
      EventLoop loop,
      Protocol<Q, A> protocol,
      Responder<Q, A> responder) {
    this.self = environment.self();
    this.clock = environment.clock();
    this.scope = new Scope(loop, clock, "service " + service);
    this.protocol = protocol;
    this.responder = responder;
    this.channel = PeerChannel.open(environment, service, loop, new RequestHandler());
  }

  /**
   * Opens {@code service} on this node.
   *
   * @throws IllegalStateException if the service is open already, or the transport is closed
   */
  public static <Q, A> PeerService<Q, A> open(
      Environment environment,
      String service,
      EventLoop loop,
      Protocol<Q, A> protocol,
      Responder<Q, A> responder) {
    return new PeerService<>(environment, service, loop, protocol, responder);
  }

  /**
   * Sends a request, with a time-out that follows the round trips of its kind to {@code peer}. A
   * request to this node is neither encoded nor timed.
   *
   * @return completes in a later task of the loop, and never fails
   * @throws IllegalArgumentException if the request is larger than the transport allows
   */
  public CompletableFuture<Result<A>> ask(NodeId peer, Q request) {
    return ask(peer, request, Optional.empty(), false);
  }

  /** As {@link #ask(NodeId, Object)}, with a fixed time-out. */
  public CompletableFuture<Result<A>> ask(NodeId peer, Q request, Duration timeout) {
    return ask(peer, request, Optional.of(timeout), false);
  }

  /**
   * As {@link #ask(NodeId, Object, Duration)}, for a request that the caller has counted against a
   * budget.
   */
  public CompletableFuture<Result<A>> askAdmitted(NodeId peer, Q request, Duration timeout) {
    return ask(peer, request, Optional.of(timeout), true);
  }

  private CompletableFuture<Result<A>> ask(
      NodeId peer, Q request, Optional<Duration> timeout, boolean isAdmitted) {
    if (peer.equals(self)) {
      return askHere(request);
    }
    RequestKind kind = protocol.kinds().apply(request);
    byte[] payload = protocol.requests().encoder().apply(request);
    Measurements measured = measurementsOf(kind);
    int answerBytes;
    synchronized (this) {
      answerBytes = measured.answers.bytes();
    }
    Supplier<CompletableFuture<byte[]>> send =
        () -> {
          if (timeout.isEmpty()) {
            return channel.request(peer, payload, measured.timeouts, kind.traffic(), answerBytes);
          }
          return isAdmitted
              ? channel.requestAdmitted(peer, payload, timeout.get())
              : channel.request(peer, payload, timeout.get(), kind.traffic(), answerBytes);
        };
    CompletableFuture<byte[]> sent =
        kind.level() == 1
            ? send.get()
            : channel
                .requireLevel(peer, kind.level(), timeout.orElse(kind.minTimeout()))
                .thenCompose(known -> send.get());
    CompletableFuture<Result<A>> result = new CompletableFuture<>();
    scope.then(
        sent,
        (answer, failure) ->
            result.complete(
                failure == null
                    ? decode(answer, measured)
                    : classify(failure, timeout.isEmpty() && measured.timeouts.mayBeSlow(peer))));
    return result;
  }

  private CompletableFuture<Result<A>> askHere(Q request) {
    CompletableFuture<Result<A>> result = new CompletableFuture<>();
    scope.then(
        scope.call(() -> responder.answer(self, request)),
        (answer, failure) -> {
          if (failure instanceof RefusedException refused) {
            result.complete(new Result.Refused<>(refused));
          } else {
            result.complete(
                failure == null ? new Result.Answered<>(answer) : Result.ofFailure(failure));
          }
        });
    return result;
  }

  private Result<A> decode(byte[] answer, Measurements measured) {
    synchronized (this) {
      measured.answers.saw(answer.length);
    }
    return new Result.Answered<>(answer).map(protocol.answers().decoder());
  }

  private Result<A> classify(Throwable failure, boolean mayBeSlow) {
    Result.Unanswered<A> result = Result.ofFailure(failure);
    return mayBeSlow && result instanceof Result.Unreachable
        ? new Result.Unreachable<>(result.failure(), true)
        : result;
  }

  private synchronized Measurements measurementsOf(RequestKind kind) {
    return measurements.computeIfAbsent(
        kind,
        first -> {
          // The first requests of a kind go to many peers, and must not wait for each other.
          AnswerSizeEstimator answers = new AnswerSizeEstimator();
          answers.saw(0);
          return new Measurements(
              new RequestTimeouts(clock, kind.minTimeout(), kind.maxTimeout()), answers);
        });
  }

  /** See {@link Endpoint#level}. */
  public int level(NodeId peer) {
    return channel.level(peer);
  }

  /** Stops answering; pending requests end as unreachable. */
  @Override
  public void close() {
    scope.close();
    channel.close();
  }

  private final class RequestHandler implements Handler {
    @Override
    public void onRequest(Request request) {
      Q message;
      try {
        message = protocol.requests().decoder().apply(request.payload());
      } catch (MalformedException | IllegalArgumentException e) {
        request.refuse(FailureInspector.reason(e));
        return;
      }
      CompletableFuture<A> answering;
      try {
        answering = responder.answer(request.from(), message);
      } catch (OperationException e) {
        // Other exceptions are bugs, which the transport logs.
        answering = CompletableFuture.failedFuture(e);
      }
      answering
          .thenAccept(answer -> respond(request, protocol.answers().encoder().apply(answer)))
          .whenComplete((sent, failure) -> {
            if (failure != null) {
              reject(request, FailureInspector.cause(failure));
            }
          });
    }

    private void respond(Request request, byte[] answer) {
      if (answer.length > channel.maxPayloadBytes()) {
        request.fail("the answer has " + answer.length + " bytes, more than a message carries");
      } else {
        request.respond(answer);
      }
    }

    private void reject(Request request, Throwable failure) {
      if (failure instanceof NoServiceException) {
        // This reason is about a third node, and the sender must not take it for this node's.
        request.refuse("a further request was refused: " + failure.getMessage());
      } else if (OperationException.hadNoEffect(failure)) {
        request.refuse(FailureInspector.reason(failure));
      } else {
        request.fail(FailureInspector.reason(failure));
      }
    }

    @Override
    public void onConnected(NodeId peer) {
      responder.onConnected(peer);
    }

    @Override
    public void onDisconnected(NodeId peer) {
      responder.onDisconnected(peer);
    }
  }
}
