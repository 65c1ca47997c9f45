package io.quorate.examples.inference;

import io.quorate.grpc.GrpcServer;
import io.quorate.inference.InferenceOptions;
import io.quorate.inference.InferenceServer;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.resilience.serving.Tensors;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/**
 * Serves a model that waits instead of computing, like a device that takes one request at a time.
 * Its capacity depends neither on batching nor on the processor.
 */
public final class FixedRateModel {
  static final int PER_SECOND = 40;

  private static final ReentrantLock DEVICE = new ReentrantLock(true);

  /** The model behind Spring MVC. */
  @RestController
  @EnableAutoConfiguration
  public static class Controller {
    @PostMapping("/v2/models/ranker/infer")
    Map<String, Object> infer(@RequestBody SpringServer.Request request) {
      return Map.of("outputs", predict(List.of(request)).get(0).inputs());
    }
  }

  private FixedRateModel() {}

  private static <T> List<T> predict(List<T> requests) {
    DEVICE.lock();
    try {
      long endNanos = System.nanoTime() + requests.size() * 1_000_000_000L / PER_SECOND;
      while (endNanos - System.nanoTime() > 0) {
        LockSupport.parkNanos(endNanos - System.nanoTime());
      }
      return requests;
    } finally {
      DEVICE.unlock();
    }
  }

  /** Takes {@code http}, {@code grpc} or {@code spring}, and prints the port once it listens. */
  public static void main(String[] arguments) throws IOException {
    if (arguments[0].equals("spring")) {
      SpringServer.serve(Controller.class);
      return;
    }
    try (ModelServer<Tensors, Tensors> models =
            ModelServer.open((name, version) -> FixedRateModel::predict, ServingOptions.memory(1));
        InferenceServer http = InferenceServer.open(models, InferenceOptions.port(0));
        GrpcServer grpc = GrpcServer.open(http.service(), 0)) {
      System.out.println((arguments[0].equals("grpc") ? grpc.address() : http.address()).getPort());
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }
}
