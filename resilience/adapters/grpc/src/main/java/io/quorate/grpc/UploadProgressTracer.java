package io.quorate.grpc;

import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.ServerStreamTracer;
import java.util.function.LongConsumer;

/**
 * Reports the bytes of a request as they arrive. gRPC buffers an incomplete message without a limit
 * for all calls together, and shows its progress only to a tracer.
 */
final class UploadProgressTracer extends ServerStreamTracer {
  private static final Context.Key<UploadProgressTracer> CURRENT = Context.key("upload");

  private volatile LongConsumer listener = bytes -> {};

  static ServerStreamTracer.Factory factory() {
    return new ServerStreamTracer.Factory() {
      @Override
      public ServerStreamTracer newServerStreamTracer(String method, Metadata headers) {
        return new UploadProgressTracer();
      }
    };
  }

  /** Sets the listener of the current call, which runs on an event loop and must not throw. */
  static void watch(LongConsumer listener) {
    CURRENT.get().listener = listener;
  }

  @Override
  public Context filterContext(Context context) {
    return context.withValue(CURRENT, this);
  }

  @Override
  public void inboundWireSize(long bytes) {
    listener.accept(bytes);
  }
}
