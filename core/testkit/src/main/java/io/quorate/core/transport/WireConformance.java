package io.quorate.core.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ByteChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * The contract of a {@link Wire}. Extend this class in the tests of your own wire.
 *
 * @since 0.2.0
 */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
public abstract class WireConformance {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final int LARGE_BYTES = 4 << 20;
  private static final int MAX_BUFFERED_BYTES = 256 << 20;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<AutoCloseable> opened = new CopyOnWriteArrayList<>();

  /** Creates the tests. */
  protected WireConformance() {}

  /** The wire under test. All results within one test must reach each other. */
  protected abstract Wire wire();

  /** A free address for the server with this index, 0 or 1. */
  protected abstract Address address(int index);

  private record Ends(Wire.Server server, ByteChannel dialled, ByteChannel accepted) {}

  /** Closes the servers, connections and nodes of a test. */
  @AfterEach
  public void closeAll() throws Exception {
    threads.shutdownNow();
    for (AutoCloseable each : opened) {
      each.close();
    }
  }

  @Test
  public void bytes_arrive_in_order_in_both_directions_at_once() throws Exception {
    Ends ends = connected();
    Future<byte[]> there = threads.submit(() -> read(ends.accepted, LARGE_BYTES));
    Future<byte[]> back = threads.submit(() -> read(ends.dialled, LARGE_BYTES));
    Future<?> sent = threads.submit(() -> write(ends.accepted, random(1, LARGE_BYTES)));
    write(ends.dialled, random(2, LARGE_BYTES));
    assertThat(sent).succeedsWithin(TIMEOUT);
    assertThat(Arrays.mismatch(back.get(), random(1, LARGE_BYTES)))
        .as("first wrong byte")
        .isEqualTo(-1);
    assertThat(Arrays.mismatch(there.get(), random(2, LARGE_BYTES)))
        .as("first wrong byte")
        .isEqualTo(-1);
  }

  @Test
  public void the_last_bytes_arrive_before_the_end() throws Exception {
    Ends ends = connected();
    Future<byte[]> all = threads.submit(() -> read(ends.accepted, 101));
    write(ends.dialled, random(3, 100));
    ends.dialled.close();
    assertThat(all.get()).as("the bytes before the end").isEqualTo(random(3, 100));
  }

  @Test
  public void a_silent_peer_blocks_reads_and_writes_until_the_connection_is_closed()
      throws Exception {
    Ends ends = connected();
    Future<?> reading = threads.submit(() -> read(ends.dialled, 1));
    Future<?> writing =
        threads.submit(() -> {
          for (int sent = 0; sent < MAX_BUFFERED_BYTES; sent += LARGE_BYTES) {
            write(ends.dialled, new byte[LARGE_BYTES]);
          }
          return null;
        });
    assertThatThrownBy(
            () -> writing.get(500, TimeUnit.MILLISECONDS), "a write to a peer that does not read")
        .isInstanceOf(TimeoutException.class);
    assertThat(reading).isNotDone();
    ends.dialled.close();
    threads.shutdown();
    assertThat(threads.awaitTermination(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
        .as("close ends the blocked read and write")
        .isTrue();
  }

  @Test
  public void a_closed_server_stops_accepting_and_keeps_its_connections() throws Exception {
    Ends ends = connected();
    Address address = ends.server.address();
    Future<ByteChannel> next = threads.submit(ends.server::accept);
    ends.server.close();
    assertThatThrownBy(next::get).hasCauseInstanceOf(IOException.class);
    assertThatThrownBy(() -> own(wire().connect(address))).isInstanceOf(IOException.class);
    Future<byte[]> later = threads.submit(() -> read(ends.accepted, 1));
    write(ends.dialled, new byte[] {7});
    assertThat(later.get()).containsExactly(7);
  }

  @Test
  public void an_address_has_one_server_at_a_time() throws Exception {
    Wire.Server first = own(wire().listen(address(0)));
    Address address = first.address();
    assertThatThrownBy(() -> own(wire().listen(address))).isInstanceOf(IOException.class);
    first.close();
    assertThat(own(wire().listen(address)).address()).isEqualTo(address);
  }

  @Test
  public void nodes_find_each_other_and_answer_requests() {
    Environment a = node(0);
    Environment b = echoing(node(1));
    Endpoint client = a.transport().open("echo", a.eventLoop("echo"), Handler.NONE);
    assertThat(a.transport().meet(b.transport().address()).join()).containsExactly(b.self());
    for (int bytes : new int[] {0, 1, 70_000, 1 << 20}) {
      byte[] payload = random(4, bytes);
      assertThat(client.request(b.self(), payload, TIMEOUT).join()).isEqualTo(payload);
    }
  }

  /**
   * Starts two clients without {@code withListen}.
   *
   * @since 0.2.0
   */
  @Test
  public void clients_need_no_address() {
    Environment server = echoing(node(0));
    assertReaches(client("c1"), server);
    assertReaches(client("c2"), server);
  }

  /**
   * Closes the server of a running node.
   *
   * @since 0.2.0
   */
  @Test
  public void a_node_whose_server_has_ended_listens_again() throws Exception {
    BlockingQueue<Wire.Server> servers = new LinkedBlockingQueue<>();
    Wire tested = wire();
    Wire recording =
        new Wire() {
          @Override
          public Server listen(Address address) throws IOException {
            Server server = tested.listen(address);
            servers.add(server);
            return server;
          }

          @Override
          public ByteChannel connect(Address address) throws IOException {
            return tested.connect(address);
          }
        };
    Environment node = echoing(start(options("n0", recording).withListen(address(0))));
    List<Wire.Server> first = new ArrayList<>();
    servers.drainTo(first);
    first.get(first.size() - 1).close();

    assertThat(servers.poll(TIMEOUT.toSeconds(), TimeUnit.SECONDS))
        .as("a new server at the same address")
        .isNotNull();
    assertReaches(node(1), node);
  }

  private static void assertReaches(Environment from, Environment to) {
    Endpoint client = from.transport().open("echo", from.eventLoop("echo"), Handler.NONE);
    assertThat(from.transport().meet(to.transport().address()).join()).containsExactly(to.self());
    assertThat(client.request(to.self(), new byte[] {7}, TIMEOUT).join()).containsExactly(7);
  }

  private static Environment echoing(Environment node) {
    node.transport()
        .open(
            "echo",
            node.eventLoop("echo"),
            new Handler() {
              @Override
              public void onRequest(Request request) {
                request.respond(request.payload());
              }
            });
    return node;
  }

  private Environment node(int index) {
    return start(options("n" + index, wire()).withListen(address(index)));
  }

  private Environment client(String name) {
    return start(options(name, wire()));
  }

  private static EnvironmentOptions options(String name, Wire wire) {
    return EnvironmentOptions.of(NodeId.of(name), "wire").withWire(wire).insecure();
  }

  private Environment start(EnvironmentOptions options) {
    return own(Environment.real(options));
  }

  private Ends connected() throws Exception {
    Wire.Server server = own(wire().listen(address(0)));
    Future<ByteChannel> accepted = threads.submit(server::accept);
    return new Ends(server, own(wire().connect(server.address())), own(accepted.get()));
  }

  private <T extends AutoCloseable> T own(T resource) {
    opened.add(resource);
    return resource;
  }

  private static byte[] random(long seed, int length) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  /** Overwrites {@code bytes} afterwards, since the library reuses its buffers. */
  private static Void write(ByteChannel channel, byte[] bytes) throws IOException {
    for (ByteBuffer rest = ByteBuffer.wrap(bytes); rest.hasRemaining(); ) {
      assertThat(channel.write(rest)).as("the bytes of a blocking write").isPositive();
    }
    Arrays.fill(bytes, (byte) 0);
    return null;
  }

  private static byte[] read(ByteChannel channel, int maxBytes) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(maxBytes);
    for (int count = 0; count >= 0 && buffer.hasRemaining(); ) {
      count = channel.read(buffer);
      assertThat(count).as("the bytes of a blocking read").isNotZero();
    }
    return Arrays.copyOf(buffer.array(), buffer.position());
  }
}
