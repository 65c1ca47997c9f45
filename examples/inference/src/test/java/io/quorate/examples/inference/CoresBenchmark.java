package io.quorate.examples.inference;

import static io.quorate.onnx.ConvolutionalModel.SIDE;

import ai.onnxruntime.OnnxTensor;
import ai.onnxruntime.OrtEnvironment;
import ai.onnxruntime.OrtException;
import ai.onnxruntime.OrtSession;
import com.google.protobuf.ByteString;
import io.quorate.grpc.protocol.ModelInferRequest;
import io.quorate.onnx.ConvolutionalModel;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Compares the server over HTTP and over gRPC, under many clients, with ONNX Runtime alone on all
 * cores. The runtime gets its inputs ready in native memory, and counts with the best of four
 * settings. The contenders take turns, so that a busy machine affects them alike.
 */
public final class CoresBenchmark {
  private static final int CORES = Runtime.getRuntime().availableProcessors();
  private static final int CLIENTS = 8 * CORES;
  private static final int ROUNDS = Integer.getInteger("rounds", 7);
  private static final long TURN_NANOS = 4_000_000_000L;
  private static final int IMAGE_BYTES = 4 * 3 * SIDE * SIDE;
  private static final Pattern LENGTH =
      Pattern.compile("(?is)HTTP/1.1 200.*\ncontent-length: (\\d+).*");
  private static final OrtEnvironment RUNTIME = OrtEnvironment.getEnvironment();

  /** Each loop computes once, and returns the number of images. */
  private record Contender(String name, List<Callable<Integer>> loops, List<Double> rates) {
    Contender(String name, List<Callable<Integer>> loops) {
      this(name, loops, new ArrayList<>());
    }
  }

  private CoresBenchmark() {}

  /** Takes a folder for the model's file. */
  public static void main(String[] arguments) throws Exception {
    Path folder = Files.createDirectories(Path.of(arguments[0]));
    Path file = Files.write(folder.resolve("images.onnx"), ConvolutionalModel.bytes());
    ExecutorService threads = Executors.newCachedThreadPool();
    try (ServerProcess http =
            ServerProcess.start(List.of(), FolderServer.class, folder.toString(), "0");
        ServerProcess grpc =
            ServerProcess.start(List.of(), GrpcFolderServer.class, folder.toString(), "0")) {
      List<Contender> ours = List.of(httpClients(http), grpcClients(grpc));
      List<Contender> peers =
          List.of(
              alone(file, CORES, 1), alone(file, CORES, 4), alone(file, 1, 1), alone(file, 1, 8));
      List<Contender> all = new ArrayList<>(peers);
      all.addAll(peers.size() / 2, ours);
      // The first three rounds are the warm-up.
      for (int round = -3; round < ROUNDS; round++) {
        for (Contender contender : round < -1 ? ours : all) {
          double rate = rate(contender, threads);
          if (round >= 0) {
            contender.rates().add(rate);
          }
        }
      }
      all.forEach(each -> print(each.name() + ", images/s", each.rates()));
      Contender best =
          peers.stream()
              .max(Comparator.comparingDouble(peer -> median(peer.rates())))
              .orElseThrow();
      for (Contender server : ours) {
        print(
            server.name() + ": ratio to " + best.name(),
            IntStream.range(0, ROUNDS)
                .mapToObj(i -> server.rates().get(i) / best.rates().get(i))
                .toList());
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private static void print(String name, List<Double> values) {
    System.out.printf(Locale.ROOT, "%-70s median %6.2f of", name, median(values));
    values.forEach(value -> System.out.printf(Locale.ROOT, " %.2f", value));
    System.out.println();
  }

  private static double median(List<Double> values) {
    return values.stream().sorted().toList().get(values.size() / 2);
  }

  private static double rate(Contender contender, ExecutorService threads) throws Exception {
    long beganNanos = System.nanoTime();
    List<Future<Integer>> counts = new ArrayList<>();
    for (Callable<Integer> loop : contender.loops()) {
      counts.add(
          threads.submit(() -> {
            int images = 0;
            while (System.nanoTime() - beganNanos < TURN_NANOS) {
              images += loop.call();
            }
            return images;
          }));
    }
    int images = 0;
    for (Future<Integer> count : counts) {
      images += count.get();
    }
    return images * 1e9 / (System.nanoTime() - beganNanos);
  }

  private static ByteBuffer images(int count, int seed) {
    Random random = new Random(seed);
    ByteBuffer images =
        ByteBuffer.allocateDirect(count * IMAGE_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    while (images.hasRemaining()) {
      images.putFloat(random.nextFloat());
    }
    return images.flip();
  }

  /** The cores are divided among {@code callers}. Sessions and tensors end with the process. */
  private static Contender alone(Path file, int callers, int batch) throws OrtException {
    OrtSession.SessionOptions options = new OrtSession.SessionOptions();
    options.setIntraOpNumThreads(CORES / callers);
    OrtSession session = RUNTIME.createSession(file.toString(), options);
    List<Callable<Integer>> loops = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      OnnxTensor input =
          OnnxTensor.createTensor(
              RUNTIME, images(batch, i).asFloatBuffer(), new long[] {batch, 3, SIDE, SIDE});
      loops.add(() -> {
        session.run(Map.of("x", input)).close();
        return batch;
      });
    }
    return new Contender(
        "runtime, " + callers + " x " + CORES / callers + " threads, batches of " + batch, loops);
  }

  /** Each client sends its own image as binary data. Its socket ends with the server. */
  private static Contender httpClients(ServerProcess server) throws IOException {
    String json =
        "{\"parameters\":{\"binary_data_output\":true},\"inputs\":[{\"name\":\"x\",\"datatype\":\"FP32\",\"shape\":[1,3,%d,%d],\"parameters\":{\"binary_data_size\":%d}}]}"
            .formatted(SIDE, SIDE, IMAGE_BYTES);
    byte[] head =
        "POST /v2/models/images/infer HTTP/1.1\r\nInference-Header-Content-Length: %d\r\nContent-Length: %d\r\n\r\n%s"
            .formatted(json.length(), json.length() + IMAGE_BYTES, json)
            .getBytes(StandardCharsets.US_ASCII);
    List<Callable<Integer>> loops = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      byte[] request =
          ByteBuffer.allocate(head.length + IMAGE_BYTES).put(head).put(images(1, i)).array();
      Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.port());
      socket.setTcpNoDelay(true);
      InputStream in = new BufferedInputStream(socket.getInputStream());
      loops.add(() -> {
        socket.getOutputStream().write(request);
        readResponse(in);
        return 1;
      });
    }
    return new Contender("HTTP, " + CLIENTS + " clients", loops);
  }

  /** Each client sends the same image as over HTTP, as raw contents, on its own connection. */
  private static Contender grpcClients(ServerProcess server) {
    List<Long> shape = List.of(1L, 3L, (long) SIDE, (long) SIDE);
    List<Callable<Integer>> loops = new ArrayList<>();
    for (int i = 0; i < CLIENTS; i++) {
      ModelInferRequest.Builder message = ModelInferRequest.newBuilder().setModelName("images");
      message.addInputsBuilder().setName("x").setDatatype("FP32").addAllShape(shape);
      byte[] request =
          message.addRawInputContents(ByteString.copyFrom(images(1, i))).build().toByteArray();
      GrpcClient client = new GrpcClient(server);
      loops.add(() -> {
        client.infer(request);
        return 1;
      });
    }
    return new Contender("gRPC, " + CLIENTS + " clients", loops);
  }

  private static void readResponse(InputStream in) throws IOException {
    StringBuilder head = new StringBuilder();
    for (int next = in.read(); next >= 0; next = in.read()) {
      if (head.append((char) next).indexOf("\r\n\r\n", head.length() - 4) >= 0) {
        break;
      }
    }
    Matcher length = LENGTH.matcher(head);
    if (!length.matches()) {
      throw new IOException("the server must answer with status 200, sent: " + head);
    }
    in.skipNBytes(Long.parseLong(length.group(1)));
  }
}
