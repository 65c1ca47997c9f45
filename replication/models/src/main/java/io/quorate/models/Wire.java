package io.quorate.models;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.callback.Failures;
import io.quorate.core.callback.Futures;
import io.quorate.core.callback.Scope;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Carries the {@link Message}s of one node, including those to itself. Callers have a service of
 * their own, so that they can be granted the list of replicas without the files of models.
 * Thread-safe.
 */
final class Wire {
  /** Answers requests, on the registry's event loop. */
  interface Receiver {
    CompletableFuture<? extends Message> answer(NodeId from, Message request);

    default void onDisconnected(NodeId peer) {}
  }

  private static final Receiver CLOSED =
      (from, request) -> {
        throw new RefusedException("the node has no open model registry");
      };

  private final NodeId self;
  private final Scope scope;
  private final Endpoint replicas;
  private final Endpoint callers;
  private volatile Receiver receiver = CLOSED;

  private Wire(Environment environment) {
    EventLoop loop = environment.eventLoop(ModelRegistry.KIND);
    this.self = environment.self();
    this.scope = new Scope(loop, environment.clock(), "the model registry");
    this.replicas = environment.transport().open("quorate.models", loop, new Service(false));
    this.callers = environment.transport().open("quorate.replicas", loop, new Service(true));
  }

  /** The wire that the registry and the directories of a node share. It closes with the node. */
  static Wire of(Environment environment) {
    return environment.shared(Wire.class, () -> new Wire(environment));
  }

  synchronized Registration receiveBy(Receiver next) {
    if (receiver != CLOSED) {
      throw new IllegalStateException("node " + self + " has an open model registry already");
    }
    receiver = next;
    return () -> receiver = CLOSED;
  }

  /** Sends a request. The result completes on the registry's event loop, or at once. */
  CompletableFuture<Message> ask(NodeId node, Message request, Duration timeout) {
    if (node.equals(self)) {
      return scope.call(() -> answer(self, request));
    }
    return (request instanceof Message.Resolve ? callers : replicas)
        .request(node, MessageCodec.INSTANCE.encode(request), timeout)
        .thenApply(MessageCodec.INSTANCE::decode);
  }

  private CompletableFuture<Message> answer(NodeId from, Message request) {
    return receiver.answer(from, request).thenApply(Message.class::cast);
  }

  private final class Service implements Handler {
    private final boolean isForCallers;

    Service(boolean isForCallers) {
      this.isForCallers = isForCallers;
    }

    @Override
    public void onRequest(Request request) {
      Futures.begun(() -> answer(request.from(), permitted(request.payload())))
          .thenAccept(answer -> request.respond(MessageCodec.INSTANCE.encode(answer)))
          .whenComplete(
              (sent, failure) -> {
                if (failure != null) {
                  request.refuse(Failures.reason(failure));
                }
              });
    }

    private Message permitted(byte[] payload) {
      Message request = MessageCodec.INSTANCE.decode(payload);
      if (isForCallers && !(request instanceof Message.Resolve)) {
        throw new RefusedException("this service only lists replicas");
      }
      return request;
    }

    @Override
    public void onDisconnected(NodeId peer) {
      if (!isForCallers) {
        receiver.onDisconnected(peer);
      }
    }
  }
}
