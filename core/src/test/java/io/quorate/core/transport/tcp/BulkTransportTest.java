package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.embedded.EmbeddedChannel;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.transport.Certificates;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.LeakCheck;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.bulk.BulkTransport;
import io.quorate.core.transport.failure.NoServiceException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Bulk connections between real nodes on loopback. */
@ExtendWith(LeakCheck.class)
class BulkTransportTest {
  private static final NodeId A = NodeId.of("a");
  private static final Duration LONG = Duration.ofMinutes(1);
  private static final int BYTES = 700_001;

  // The first byte of a request selects the answer.
  private static final byte CONTENT = 0;
  private static final byte REFUSAL = 1;
  private static final byte SILENCE = 2;

  @TempDir Path directory;

  private final List<Environment> started = new ArrayList<>();
  private final Arena shared = Arena.ofShared();
  private final MemorySegment content = shared.allocate(BYTES);
  private Environment server;
  private BulkTransport client;

  @AfterEach
  void stop() {
    started.forEach(Environment::close);
    shared.close();
  }

  private void connect(boolean tls) throws Exception {
    Certificates authority = new Certificates(directory, "test");
    for (String name : List.of("a", "b")) {
      EnvironmentOptions options = EnvironmentOptions.of(NodeId.of(name), "test");
      started.add(Environment.real(tls ? options.withTls(authority.node(name)) : options));
      PeerAuthorizer.of(started.getLast()).use(AccessRules.parse("members *"));
    }
    new Random(1).ints(BYTES / Integer.BYTES).forEach(content.asByteBuffer()::putInt);
    server = started.getFirst();
    server.transport().open("svc", server.eventLoop("svc"), new Serving());
    Environment b = started.getLast();
    client = (BulkTransport) b.transport();
    assertThat(client.reaches(A)).isFalse();
    b.transport().setPeer(A, server.transport().address());
    await(
        b.transport().open("svc", b.eventLoop("svc"), Handler.NONE).request(A, new byte[1], LONG));
    assertThat(client.reaches(A)).isTrue();
  }

  private final class Serving implements Handler {
    @Override
    public void onRequest(Request request) {
      if (!(request instanceof BulkTransport.BulkRequest bulk)) {
        request.respond(new byte[0]);
      } else if (request.payload()[0] == CONTENT) {
        bulk.respond(content.asSlice(request.payload()[1]));
      } else if (request.payload()[0] == REFUSAL) {
        bulk.refuse("not today");
      }
    }
  }

  private CompletableFuture<Integer> fetch(byte kind, int offset, MemorySegment into) {
    return client.fetch(A, "svc", new byte[] {kind, (byte) offset}, into, LONG);
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.get(1, TimeUnit.MINUTES);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void concurrent_answers_arrive_in_their_own_buffers(boolean tls) throws Exception {
    connect(tls);
    try (Arena arena = Arena.ofShared()) {
      List<MemorySegment> rooms =
          IntStream.range(0, 7).mapToObj(i -> arena.allocate(BYTES)).toList();
      List<CompletableFuture<Integer>> answers =
          IntStream.range(0, 7).mapToObj(i -> fetch(CONTENT, i, rooms.get(i))).toList();
      for (int i = 0; i < 7; i++) {
        assertThat(await(answers.get(i))).isEqualTo(BYTES - i);
        assertThat(rooms.get(i).asSlice(0, BYTES - i).mismatch(content.asSlice(i))).isEqualTo(-1);
      }
    }
  }

  @Test
  void refused_late_and_oversized_answers_fail_and_later_fetches_succeed() throws Exception {
    connect(false);
    MemorySegment room = Arena.ofAuto().allocate(BYTES);

    assertThatThrownBy(() -> await(fetch(REFUSAL, 0, room))).hasMessageContaining("not today");
    assertThatThrownBy(() -> await(fetch(CONTENT, 0, room.asSlice(0, 9))))
        .hasMessageContaining("the limit is 9");
    Duration brief = Duration.ofMillis(50);
    assertThatThrownBy(() -> await(client.fetch(A, "svc", new byte[] {SILENCE}, room, brief)))
        .hasMessageContaining("no answer in PT0.05S");
    assertThat(await(fetch(CONTENT, 0, room))).isEqualTo(BYTES);
  }

  @Test
  void a_peer_without_the_right_gets_nothing_on_old_or_new_connections() throws Exception {
    connect(true);
    MemorySegment room = Arena.ofAuto().allocate(BYTES);
    assertThat(await(fetch(CONTENT, 0, room))).isEqualTo(BYTES);
    PeerAuthorizer.of(server).use(AccessRules.parse("members a\nclient b write service/other"));

    assertThatThrownBy(() -> await(fetch(CONTENT, 0, room))).hasMessageContaining("service/svc");
    assertThatThrownBy(() -> await(client.fetch(A, "third", new byte[2], room, LONG)))
        .hasMessageContaining("bulk connection to a");
    assertThatThrownBy(() -> await(client.fetch(A, "other", new byte[2], room, LONG)))
        .hasMessageContaining(NoServiceException.reason("other"));
  }

  @Test
  void closing_a_node_fails_its_open_fetches() throws Exception {
    connect(false);
    CompletableFuture<Integer> open = fetch(SILENCE, 0, content);
    started.getLast().close();

    assertThatThrownBy(() -> await(open)).hasCauseInstanceOf(RefusedException.class);
  }

  @Test
  void a_frame_has_its_golden_bytes_and_a_changed_byte_closes_the_connection() {
    ByteBuf head =
        BulkFrame.head(
            UnpooledByteBufAllocator.DEFAULT, 7, BulkFrame.ANSWER, ByteBuffer.wrap(new byte[] {5}));
    byte[] frame = Arrays.copyOf(ByteBufUtil.getBytes(head), BulkFrame.BYTES + 1);
    head.release();
    assertThat(HexFormat.of().formatHex(frame, 0, 16))
        .isEqualTo("e173a616000000070000000000000001");

    assertThat(outcomeOf(frame)).containsExactly("frame has a wrong checksum");
    frame[BulkFrame.BYTES] = 5;
    assertThat(outcomeOf(frame)).containsExactly("received 7");
  }

  private static List<String> outcomeOf(byte[] frame) {
    List<String> events = new ArrayList<>();
    EmbeddedChannel channel =
        new EmbeddedChannel(
            new BulkConnection() {
              @Override
              ByteBuffer room(BulkFrame next) {
                return ByteBuffer.allocate(next.length());
              }

              @Override
              void received(BulkFrame whole, ByteBuffer room) {
                events.add("received " + whole.id());
              }

              @Override
              void closed(String reason) {
                events.add(reason);
              }

              @Override
              boolean isBusy() {
                return false;
              }
            });
    for (byte next : frame) {
      channel.writeInbound(Unpooled.wrappedBuffer(new byte[] {next}));
    }
    return events;
  }
}
