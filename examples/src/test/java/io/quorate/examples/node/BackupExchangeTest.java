package io.quorate.examples.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.transport.Address;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class BackupExchangeTest {
  /** More than is ever buffered, and more than a value may have. */
  private static final int BYTES = 40 << 20;

  private final HttpClient client = HttpClient.newHttpClient();
  private final CompletableFuture<String> problem = new CompletableFuture<>();
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    server = new HttpServer(new Address("127.0.0.1", 0), 1 << 20, Set.of());
    server.serveBackups(Map.of("numbers", new Numbers(), "broken", new Broken()));
    server.serve(request -> CompletableFuture.completedFuture(HttpReply.text(200, "a page")));
  }

  @AfterEach
  void stop() {
    server.close();
  }

  /** Provides pseudo-random bytes, and checks the restored ones. */
  private final class Numbers implements StoreBackupAccess {
    @Override
    public CompletableFuture<Long> backup(OutputStream out) {
      Random random = new Random(1);
      byte[] piece = new byte[10_000];
      try {
        for (int sent = 0; sent < BYTES; sent += piece.length) {
          random.nextBytes(piece);
          out.write(piece, 0, Math.min(piece.length, BYTES - sent));
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      return CompletableFuture.completedFuture((long) BYTES);
    }

    @Override
    public CompletableFuture<Long> restore(InputStream in) {
      Random random = new Random(1);
      byte[] piece = new byte[10_000];
      long count = 0;
      try {
        for (byte[] found = in.readNBytes(piece.length); found.length > 0; ) {
          random.nextBytes(piece);
          for (int i = 0; i < found.length; i++) {
            if (found[i] != piece[i]) {
              throw new IllegalStateException("byte " + (count + i) + " is another");
            }
          }
          count += found.length;
          found = in.readNBytes(piece.length);
        }
      } catch (IOException e) {
        problem.complete(e.getMessage());
        throw new UncheckedIOException(e);
      }
      return CompletableFuture.completedFuture(count);
    }
  }

  /** Fails after its first bytes. */
  private static final class Broken implements StoreBackupAccess {
    @Override
    public CompletableFuture<Long> backup(OutputStream out) {
      try {
        out.write(new byte[100_000]);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
      throw new IllegalStateException("the disk has gone");
    }

    @Override
    public CompletableFuture<Long> restore(InputStream in) {
      throw new IllegalStateException("the disk has gone");
    }
  }

  private HttpRequest.Builder request(String path) {
    return HttpRequest.newBuilder(URI.create("http://" + server.address() + path));
  }

  @Tag("slow")
  @Test
  void more_than_memory_takes_goes_out_and_comes_back_in() throws Exception {
    HttpResponse<InputStream> backup =
        client.send(request("/backup/numbers").build(), BodyHandlers.ofInputStream());
    HttpResponse<String> restored =
        client.send(
            request("/backup/numbers").PUT(BodyPublishers.ofInputStream(backup::body)).build(),
            BodyHandlers.ofString());

    assertThat(restored.body()).isEqualTo(BYTES + " keys\n");
    assertThat(client.send(request("/page").build(), BodyHandlers.ofString()).body())
        .isEqualTo("a page\n");
  }

  @Test
  void what_breaks_off_has_no_end() {
    assertThatThrownBy(
            () -> client.send(request("/backup/broken").build(), BodyHandlers.ofByteArray()))
        .isInstanceOf(IOException.class);
  }

  @Test
  void a_client_that_breaks_off_is_noticed() throws Exception {
    try (Socket socket = new Socket(server.address().host(), server.address().port())) {
      socket
          .getOutputStream()
          .write(
              "PUT /backup/numbers HTTP/1.1\r\nHost: here\r\nContent-Length: 1000\r\n\r\n"
                  .getBytes(StandardCharsets.US_ASCII));
    }
    assertThat(problem.get(1, TimeUnit.MINUTES)).contains("disconnected");
  }

  @Test
  void what_makes_no_sense_is_refused() throws Exception {
    HttpResponse<String> unknown =
        client.send(request("/backup/none").build(), BodyHandlers.ofString());
    HttpResponse<String> posted =
        client.send(
            request("/backup/numbers").POST(BodyPublishers.ofString("x")).build(),
            BodyHandlers.ofString());
    HttpResponse<String> failed =
        client.send(
            request("/backup/broken").PUT(BodyPublishers.ofString("x")).build(),
            BodyHandlers.ofString());

    assertThat(unknown.statusCode()).isEqualTo(404);
    assertThat(posted.statusCode()).isEqualTo(405);
    assertThat(failed.statusCode()).isEqualTo(503);
    assertThat(failed.body()).contains("the disk has gone");
  }
}
