package io.quorate.examples.inference;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Keeps one request in flight on each of many connections, from one thread. */
final class ClosedLoad {
  /** One measurement; the CPU time is that of the server's whole process, including the kernel. */
  record Result(double perSecond, double p99Millis, double cpuMicros) {}

  private static final class Line {
    final ByteBuffer response = ByteBuffer.allocate(16_384);
    long sentNanos;
  }

  private ClosedLoad() {}

  static Result run(ServerProcess server, String json, int connections, Duration duration)
      throws IOException {
    byte[] request =
        ("POST /v2/models/ranker/infer HTTP/1.1\r\n"
                + "Host: localhost\r\n"
                + "Content-Type: application/json\r\n"
                + "Content-Length: "
                + json.length()
                + "\r\n\r\n"
                + json)
            .getBytes(StandardCharsets.US_ASCII);
    List<Long> latencies = new ArrayList<>();
    try (Selector selector = Selector.open()) {
      for (int i = 0; i < connections; i++) {
        SocketChannel.open(new InetSocketAddress("127.0.0.1", server.port()))
            .configureBlocking(false)
            .register(selector, SelectionKey.OP_READ, new Line());
      }
      long cpuNanos = server.cpuNanos();
      long beganNanos = System.nanoTime();
      for (SelectionKey key : selector.keys()) {
        send(key, request);
      }
      for (int open = connections; open > 0; selector.selectedKeys().clear()) {
        selector.select();
        for (SelectionKey key : selector.selectedKeys()) {
          if (isAnswered(key)) {
            long nowNanos = System.nanoTime();
            latencies.add(nowNanos - ((Line) key.attachment()).sentNanos);
            if (nowNanos - beganNanos < duration.toNanos()) {
              send(key, request);
            } else {
              key.channel().close();
              open--;
            }
          }
        }
      }
      double seconds = (System.nanoTime() - beganNanos) / 1e9;
      int count = latencies.size();
      Collections.sort(latencies);
      return new Result(
          count / seconds,
          latencies.get(count * 99 / 100) / 1e6,
          (server.cpuNanos() - cpuNanos) / 1e3 / count);
    }
  }

  private static void send(SelectionKey key, byte[] request) throws IOException {
    Line line = (Line) key.attachment();
    line.response.clear();
    line.sentNanos = System.nanoTime();
    if (((SocketChannel) key.channel()).write(ByteBuffer.wrap(request)) < request.length) {
      throw new IOException("the request must fit into the socket's buffer");
    }
  }

  private static boolean isAnswered(SelectionKey key) throws IOException {
    ByteBuffer response = ((Line) key.attachment()).response;
    int read = ((SocketChannel) key.channel()).read(response);
    String text = new String(response.array(), 0, response.position(), StandardCharsets.ISO_8859_1);
    if (read < 0 || (text.length() >= 12 && !text.startsWith("HTTP/1.1 200"))) {
      throw new IOException("the server must answer with status 200, sent: " + text);
    }
    // The end of a chunked body, or the end of the JSON in a body of known length.
    return text.contains("chunked") ? text.endsWith("\r\n0\r\n\r\n") : text.endsWith("]}]}");
  }
}
