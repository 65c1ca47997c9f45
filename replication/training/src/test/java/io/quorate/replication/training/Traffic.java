package io.quorate.replication.training;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.Transport;
import io.quorate.replication.training.core.TrainingMessage;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.function.Consumer;

/** Counts the bytes of all requests and answers that a node sends or receives. */
final class Traffic {
  /** An upper bound for the frame around a payload. */
  private static final int FRAME_BYTES = 40;

  private long bytes;

  /** Sees each request of the job that the node sends or receives. */
  Consumer<TrainingMessage> onRequest = message -> {};

  private interface Around {
    Object call(Method method, Object[] arguments) throws ReflectiveOperationException;
  }

  long bytes() {
    return bytes;
  }

  /** The same environment, whose traffic is counted. */
  Environment of(Environment node) {
    Transport transport =
        proxy(
            Transport.class,
            (method, arguments) ->
                method.getName().equals("open")
                    ? counted(
                        node.transport()
                            .open(
                                (String) arguments[0],
                                (EventLoop) arguments[1],
                                counted((Handler) arguments[2])))
                    : method.invoke(node.transport(), arguments));
    return proxy(
        Environment.class,
        (method, arguments) ->
            method.getName().equals("transport") ? transport : method.invoke(node, arguments));
  }

  private Endpoint counted(Endpoint endpoint) {
    return proxy(
        Endpoint.class,
        (method, arguments) ->
            method.getName().equals("request")
                ? endpoint
                    .request(
                        (NodeId) arguments[0],
                        watch((byte[]) arguments[1]),
                        (Duration) arguments[2])
                    .thenApply(this::count)
                : method.invoke(endpoint, arguments));
  }

  private Handler counted(Handler handler) {
    return proxy(
        Handler.class,
        (method, arguments) ->
            arguments[0] instanceof Request request
                ? method.invoke(handler, counted(request))
                : method.invoke(handler, arguments));
  }

  private Request counted(Request request) {
    watch(request.payload());
    return proxy(
        Request.class,
        (method, arguments) -> {
          if (method.getName().startsWith("respond")) {
            count((byte[]) arguments[0]);
          }
          return method.invoke(request, arguments);
        });
  }

  private byte[] watch(byte[] request) {
    onRequest.accept(TrainingMessage.decode(request));
    return count(request);
  }

  private byte[] count(byte[] payload) {
    bytes += payload.length + FRAME_BYTES;
    return payload;
  }

  private static <T> T proxy(Class<T> type, Around around) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, arguments) -> {
              try {
                return around.call(method, arguments);
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }
}
