package io.quorate.examples.node;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.quorate.core.transport.Address;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executors;

/** Runs the JDK's HTTP server, with a virtual thread for each request. */
final class HttpListener implements AutoCloseable {
  private static final long HEAP_BYTES = Runtime.getRuntime().maxMemory();

  /**
   * The buffers of all connections then take at most a third of the heap. The server closes a
   * further connection before it reads a request, which therefore has no effect.
   */
  private static final int MAX_CONNECTIONS = Math.clamp(HEAP_BYTES >> 17, 64, 8_192);

  private static final int BACKLOG = 1_024;
  private static final int DRAIN_SECONDS = 5;

  /** A connection keeps a buffer of twice its largest write. */
  private static final int WRITE_BYTES = 4_096;

  static {
    // The JDK's server has no other settings, and reads these once. Times are in seconds.
    Map.of(
            "jdk.httpserver.maxConnections",
            MAX_CONNECTIONS,
            // Beyond this number, the server would close connections that it has just answered.
            "sun.net.httpserver.maxIdleConnections",
            Integer.MAX_VALUE,
            "sun.net.httpserver.idleInterval",
            75,
            "sun.net.httpserver.maxReqTime",
            60,
            "sun.net.httpserver.maxRspTime",
            660,
            // A client that sends a refused body to its end still gets its answer.
            "sun.net.httpserver.drainAmount",
            1 << 30,
            "sun.net.httpserver.nodelay",
            true)
        .forEach((name, value) -> System.getProperties().putIfAbsent(name, value.toString()));
  }

  private final HttpServer server;
  private final HostCheck hosts;

  /**
   * Binds {@code address}. Clients wait until {@link #serve} is called.
   *
   * @param names further host names of this node for clients on the same machine
   */
  HttpListener(Address address, Set<String> names) throws IOException {
    this.hosts = new HostCheck(names);
    try {
      this.server =
          HttpServer.create(new InetSocketAddress(address.host(), address.port()), BACKLOG);
    } catch (IOException e) {
      throw new IOException("cannot listen for HTTP at " + address + ": " + e.getMessage(), e);
    }
  }

  void serve(HttpApi api) {
    server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    server.createContext("/", exchange -> send(exchange, answer(exchange, api)));
    server.start();
  }

  /** The address with the port that was really bound. */
  Address address() {
    InetSocketAddress bound = server.getAddress();
    return new Address(bound.getAddress().getHostAddress(), bound.getPort());
  }

  /** Stops accepting, and waits for the answers that are in flight. */
  @Override
  public void close() {
    server.stop(server.getExecutor() == null ? 0 : DRAIN_SECONDS);
  }

  /** An {@code IOException} means that the client has left, and ends the connection. */
  private HttpReply answer(HttpExchange exchange, HttpApi api) throws IOException {
    try {
      hosts.check(exchange);
      return api.answer(exchange);
    } catch (BadRequestException bad) {
      HttpReply reply = HttpReply.text(bad.status(), bad.getMessage());
      return bad.allowed().isEmpty() ? reply : reply.with("Allow", bad.allowed());
    }
  }

  private static void send(HttpExchange exchange, HttpReply reply) throws IOException {
    try (exchange) {
      reply.headers().forEach(exchange.getResponseHeaders()::set);
      // A cache on the way would answer with old values.
      exchange.getResponseHeaders().set("Cache-Control", "no-store");
      byte[] body = reply.body();
      if (exchange.getRequestMethod().equals("HEAD") && body.length > 0) {
        exchange.getResponseHeaders().set("Content-Length", Integer.toString(body.length));
        body = new byte[0];
      }
      exchange.sendResponseHeaders(reply.status(), body.length == 0 ? -1 : body.length);
      for (int from = 0; from < body.length; from += WRITE_BYTES) {
        exchange.getResponseBody().write(body, from, Math.min(WRITE_BYTES, body.length - from));
      }
      if (body.length > 0) {
        // Closing the exchange first waits for the rest of a refused request.
        exchange.getResponseBody().flush();
      }
    }
  }
}
