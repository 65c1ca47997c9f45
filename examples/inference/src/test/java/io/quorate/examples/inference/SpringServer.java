package io.quorate.examples.inference;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.FloatBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** The benchmark's peer: Spring MVC on Tomcat, with one call of ONNX Runtime for each request. */
@RestController
@EnableAutoConfiguration
public class SpringServer {
  /** A tensor in the protocol's JSON. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  public record Values(String name, long[] shape, String datatype, float[] data) {}

  /** A request in the protocol's JSON. */
  public record Request(List<Values> inputs) {}

  private final OrtEnvironment runtime = OrtEnvironment.getEnvironment();
  private final OrtSession session;

  SpringServer(@Value("${model}") String file) throws OrtException {
    try (OrtSession.SessionOptions options = new OrtSession.SessionOptions()) {
      options.setIntraOpNumThreads(1);
      session = runtime.createSession(file, options);
    }
  }

  @PostMapping("/v2/models/ranker/infer")
  Map<String, Object> infer(@RequestBody Request request) throws OrtException {
    Values x = request.inputs().get(0);
    try (OnnxTensor input =
            OnnxTensor.createTensor(runtime, FloatBuffer.wrap(x.data()), x.shape());
        OrtSession.Result result = session.run(Map.of("x", input))) {
      OnnxTensor y = (OnnxTensor) result.get(0);
      return Map.of(
          "model_name",
          "ranker",
          "outputs",
          List.of(new Values("y", y.getInfo().getShape(), "FP32", y.getFloatBuffer().array())));
    }
  }

  /** Takes the model's file, and prints the port once it listens. */
  public static void main(String[] arguments) throws IOException {
    serve(SpringServer.class, "--model=" + arguments[0]);
  }

  /** Prints the port of a controller, and serves it until the standard input ends. */
  static void serve(Class<?> controller, String... properties) throws IOException {
    List<String> all = new ArrayList<>(List.of(properties));
    all.addAll(
        List.of(
            "--server.address=127.0.0.1",
            "--server.port=0",
            "--server.tomcat.max-keep-alive-requests=-1",
            "--spring.main.banner-mode=off",
            "--logging.level.root=error"));
    try (ConfigurableApplicationContext context =
        SpringApplication.run(controller, all.toArray(String[]::new))) {
      System.out.println(context.getEnvironment().getProperty("local.server.port"));
      System.in.transferTo(OutputStream.nullOutputStream());
    }
  }
}
