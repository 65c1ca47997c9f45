package io.quorate.examples.torch;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Locale;
import java.util.SplittableRandom;

/**
 * One thread's connections of the {@link LoadGenerator}. A request's time counts from its arrival.
 * Arrivals that find no free connection wait, the newest first, until they are too late.
 */
final class LoadSender {
  private static final long GOAL_NANOS = 100_000_000;
  private static final long UNCOUNTED_NANOS = 500_000_000;
  private static final long DRAIN_NANOS = 5_000_000_000L;

  /** The counts of one measurement. An invalid request that gets status 400 is {@code rejected}. */
  static final class Tally {
    long offered;
    long good;
    long late;
    long wrong;
    long refused;
    long rejected;

    /** The right answers, by their time in milliseconds. */
    final long[] times = new long[2_000];
  }

  private static final class Connection {
    final StringBuilder response = new StringBuilder();
    SelectionKey key;
    ByteBuffer request;
    int sample;
    long arrival;
  }

  private final InetSocketAddress server;
  private final int connections;
  private final Selector selector = Selector.open();
  private final SplittableRandom random;
  private final ByteBuffer received = ByteBuffer.allocate(4_096);
  private final Deque<Connection> idle = new ArrayDeque<>();
  private LoadPlan plan;
  private Tally tally;
  private long countsFrom;

  LoadSender(int port, int connections, long seed) throws IOException {
    this.server = new InetSocketAddress("127.0.0.1", port);
    this.connections = connections;
    this.random = new SplittableRandom(seed);
    while (idle.size() < connections) {
      idle.push(connect(new Connection()));
    }
  }

  private Connection connect(Connection connection) throws IOException {
    SocketChannel channel = SocketChannel.open(server);
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true).configureBlocking(false);
    connection.key = channel.register(selector, SelectionKey.OP_READ, connection);
    return connection;
  }

  /** Sends this sender's part of a plan that {@code senders} share. */
  Tally run(LoadPlan next, int senders) throws IOException {
    plan = next;
    tally = new Tally();
    double rate = plan.rate() / senders;
    long arrival = System.nanoTime();
    countsFrom = arrival + UNCOUNTED_NANOS;
    long end = countsFrom + (long) (plan.seconds() * 1e9);
    Deque<Long> waiting = new ArrayDeque<>();
    for (long now = arrival; now < end || idle.size() < connections; now = System.nanoTime()) {
      if (now > end + DRAIN_NANOS) {
        throw new IOException(connections - idle.size() + " requests have got no response");
      }
      for (;
          rate > 0 && arrival <= Math.min(now, end);
          arrival += (long) (1e9 * random.nextExponential() / rate)) {
        offer(arrival, waiting);
      }
      while (now < end && connections - idle.size() + waiting.size() < -rate) {
        offer(now, waiting);
      }
      while (!waiting.isEmpty() && waiting.getFirst() < now - GOAL_NANOS) {
        waiting.removeFirst();
      }
      for (int i = 0; i < 256 && !waiting.isEmpty() && !idle.isEmpty(); i++) {
        send(idle.pop(), waiting.removeLast());
      }
      selector.selectNow();
      for (SelectionKey key : selector.selectedKeys()) {
        serve((Connection) key.attachment());
      }
      selector.selectedKeys().clear();
    }
    return tally;
  }

  private void offer(long arrival, Deque<Long> waiting) {
    waiting.addLast(arrival);
    tally.offered += arrival >= countsFrom ? 1 : 0;
  }

  private void send(Connection connection, long arrival) throws IOException {
    boolean isInvalid = random.nextDouble() < plan.invalidShare();
    connection.sample = isInvalid ? plan.invalidSample() : random.nextInt(plan.invalidSample());
    connection.request = plan.samples().get(connection.sample).request().duplicate();
    connection.arrival = arrival;
    try {
      write(connection);
    } catch (IOException _) {
      finish(connection, "", true);
    }
  }

  private static void write(Connection connection) throws IOException {
    ((SocketChannel) connection.key.channel()).write(connection.request);
    boolean hasMore = connection.request.hasRemaining();
    connection.key.interestOps(SelectionKey.OP_READ | (hasMore ? SelectionKey.OP_WRITE : 0));
  }

  private void serve(Connection connection) throws IOException {
    int count;
    try {
      count = ((SocketChannel) connection.key.channel()).read(received.clear());
      if (count == 0 && connection.request != null && connection.request.hasRemaining()) {
        write(connection);
      }
    } catch (IOException _) {
      count = -1;
    }
    if (count < 0) {
      finish(connection, "", true);
      return;
    }
    String response =
        connection
            .response
            .append(new String(received.array(), 0, count, StandardCharsets.ISO_8859_1))
            .toString();
    int body = response.indexOf("\r\n\r\n") + 4;
    if (body >= 4) {
      String head = response.substring(0, body).toLowerCase(Locale.ROOT);
      int at = head.indexOf("content-length: ") + "content-length: ".length();
      if (response.length() >= body + Integer.parseInt(head, at, head.indexOf('\r', at), 10)) {
        finish(
            connection,
            response,
            head.contains("connection: close") || connection.request.hasRemaining());
      }
    }
  }

  /** Counts a response. A lost connection has an empty one, which counts as a refusal. */
  private void finish(Connection connection, String response, boolean reconnects)
      throws IOException {
    if (connection.request != null) {
      if (connection.arrival >= countsFrom) {
        count(connection, response);
      }
      idle.push(connection);
    }
    connection.request = null;
    connection.response.setLength(0);
    if (reconnects) {
      connection.key.channel().close();
      connect(connection);
    }
  }

  private void count(Connection connection, String response) {
    long nanos = System.nanoTime() - connection.arrival;
    boolean isInvalid = connection.sample == plan.invalidSample();
    if (response.startsWith("400", 9) && isInvalid) {
      tally.rejected++;
    } else if (!response.startsWith("200", 9) && !response.startsWith("400", 9)) {
      tally.refused++;
    } else if (isInvalid
        || response.startsWith("400", 9)
        || !plan.isRight(connection.sample, response)) {
      tally.wrong++;
    } else {
      tally.good += nanos < GOAL_NANOS ? 1 : 0;
      tally.late += nanos < GOAL_NANOS ? 0 : 1;
      tally.times[(int) Math.min(tally.times.length - 1, nanos / 1_000_000)]++;
    }
  }
}
