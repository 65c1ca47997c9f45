package io.quorate.examples.digits;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.URI;
import java.net.URL;
import java.net.URLConnection;
import java.nio.ByteBuffer;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Serves a predictor on loopback with a thread for each request, as a servlet container does. */
final class WebServer implements AutoCloseable {
  private final ContestantMeasurements.Predictor predictor;
  private final ExecutorService threads;
  private final HttpServer server;
  private final URL url;

  WebServer(ContestantMeasurements.Predictor predictor, int callers) throws IOException {
    // Otherwise the JDK delays small answers, and keeps only five connections open.
    System.setProperty("sun.net.httpserver.nodelay", "true");
    System.setProperty("http.maxConnections", String.valueOf(callers));
    this.predictor = predictor;
    threads = Executors.newFixedThreadPool(callers);
    server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), callers);
    server.createContext("/", this::answer);
    server.setExecutor(threads);
    server.start();
    url = URI.create("http://127.0.0.1:" + server.getAddress().getPort() + "/").toURL();
  }

  private void answer(HttpExchange exchange) throws IOException {
    try (exchange) {
      float[] pixels = new float[DigitImages.SIDE * DigitImages.SIDE];
      ByteBuffer.wrap(exchange.getRequestBody().readAllBytes()).asFloatBuffer().get(pixels);
      int digit = predictor.digit(pixels);
      exchange.sendResponseHeaders(200, 1);
      exchange.getResponseBody().write(digit);
    } catch (Exception e) {
      throw new IOException("the prediction has failed", e);
    }
  }

  /** Sends an image to this server and returns its digit. */
  int request(float[] pixels) throws IOException {
    ByteBuffer body = ByteBuffer.allocate(pixels.length * Float.BYTES);
    body.asFloatBuffer().put(pixels);
    URLConnection connection = url.openConnection(Proxy.NO_PROXY);
    connection.setDoOutput(true);
    try (OutputStream out = connection.getOutputStream()) {
      out.write(body.array());
    }
    try (InputStream in = connection.getInputStream()) {
      return in.readAllBytes()[0];
    }
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdown();
  }
}
