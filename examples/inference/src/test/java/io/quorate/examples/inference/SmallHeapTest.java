package io.quorate.examples.inference;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.inference.RemoteModel;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.serving.Tensor;
import io.quorate.resilience.serving.Tensors;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("campaign")
class SmallHeapTest {
  private static byte[] request(String type, int count, String element) {
    return ("{\"inputs\":[{\"name\":\"x\",\"datatype\":\""
            + type
            + "\",\"shape\":["
            + count
            + "],\"data\":["
            + (element + ",").repeat(count - 1)
            + element
            + "]}]}")
        .getBytes(StandardCharsets.UTF_8);
  }

  private static byte[] gzip(byte[] plain) throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(packed)) {
      out.write(plain);
    }
    return packed.toByteArray();
  }

  @Test
  void a_server_with_128_mb_survives_many_large_bad_requests_at_once(@TempDir Path folder)
      throws Exception {
    Files.write(folder.resolve("digits.onnx"), SevenSegmentData.trainedModel(new Random(1)));
    // One character beyond Latin-1 doubles the memory of a text.
    byte[] texts = request("BYTES", 16, "\"\u20ac" + "a".repeat(1_000_000) + "\"");
    Map<String, List<byte[]>> bodies = new TreeMap<>();
    bodies.put(
        "identity",
        List.of(
            new byte[40 << 20],
            request("FP64", 8_000_000, "0"),
            request("FP64", 2_000_000, "0"),
            request("BYTES", 5_000_000, "\"\""),
            texts,
            "[".repeat(1 << 20).getBytes(StandardCharsets.UTF_8)));
    bodies.put("gzip", List.of(gzip(new byte[200 << 20]), gzip(texts)));

    try (ServerProcess server = ServerProcess.start(FolderServer.class, folder.toString(), "0")) {
      for (Map.Entry<String, List<byte[]>> encoded : bodies.entrySet()) {
        for (byte[] body : encoded.getValue()) {
          HttpRequest request =
              HttpRequest.newBuilder(server.uri().resolve("/v2/models/digits/infer"))
                  .header("Content-Encoding", encoded.getKey())
                  .POST(HttpRequest.BodyPublishers.ofByteArrays(chunks(body)))
                  .build();
          List<CompletableFuture<HttpResponse<String>>> calls =
              IntStream.range(0, 8)
                  .mapToObj(i ->
                      RemoteModel.Options.defaults()
                          .client()
                          .sendAsync(request, HttpResponse.BodyHandlers.ofString()))
                  .toList();
          assertThat(calls)
              .allSatisfy(call -> assertThat(call.join().statusCode()).isIn(400, 413, 503));
        }
      }
      assertThat(
              RemoteModel.of(server.uri(), "digits")
                  .infer(Tensors.of("x", Tensor.row(new float[7])), Deadline.none()))
          .succeedsWithin(Duration.ofMinutes(1));
    }
  }

  @Test
  void a_text_whose_copies_exceed_the_heap_is_refused(@TempDir Path folder) throws Exception {
    Files.write(folder.resolve("digits.onnx"), SevenSegmentData.trainedModel(new Random(1)));
    byte[] body = request("BYTES", 1, "\"" + "a".repeat(15_000_000) + "\u20ac\"");

    try (ServerProcess server =
        ServerProcess.start(List.of("-Xmx128m"), FolderServer.class, folder.toString(), "0")) {
      HttpRequest request =
          HttpRequest.newBuilder(server.uri().resolve("/v2/models/digits/infer"))
              .POST(HttpRequest.BodyPublishers.ofByteArray(body))
              .build();
      HttpResponse<String> response =
          RemoteModel.Options.defaults()
              .client()
              .send(request, HttpResponse.BodyHandlers.ofString());

      // With another garbage collector, the text may fit. The model then refuses its type.
      assertThat(response.statusCode()).as(response.body()).isIn(413, 400);
      System.out.println(response.body());
    }
  }

  /** Without a known length, the server learns the size only while it reads. */
  private static List<byte[]> chunks(byte[] body) {
    return IntStream.iterate(0, at -> at < body.length, at -> at + 65_536)
        .mapToObj(at -> Arrays.copyOfRange(body, at, Math.min(body.length, at + 65_536)))
        .toList();
  }
}
