package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.flow.CongestionWindow;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.RequestTimeouts;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.TransportLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PipelineTest {
  /** The first byte of a request tells the receiver what to do. */
  private static final byte ANSWER = 0;

  private static final byte SYNC = 1;
  private static final byte REFUSE = 2;
  private static final int STORED_BYTES = 64 << 10;

  private final Simulation sim = Simulation.seeded(1);
  private final Environment sender = sim.environment(NodeId.of("a"));
  private final Environment receiver = sim.environment(NodeId.of("b"));
  private final EventLoop loop = sender.eventLoop("bulk");
  private final PeerChannel channel = PeerChannel.open(sender, "bulk", loop, Handler.NONE);
  private final RequestTimeouts timeouts =
      new RequestTimeouts(sender.clock(), Duration.ofSeconds(10));
  private final CongestionWindow window = CongestionWindow.of(sender);
  private final BulkTransferPipeline pipeline =
      new BulkTransferPipeline(channel, timeouts, receiver.self(), window, loop);
  private final List<CompletableFuture<byte[]>> answers = new ArrayList<>();

  /** The requests that wait for the receiver's disk. */
  private final List<Request> unsynced = new ArrayList<>();

  @BeforeEach
  void openReceiver() {
    Handler answering =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            switch (request.payload()[0]) {
              case SYNC -> unsynced.add(request);
              case REFUSE -> request.refuse("as asked");
              default -> request.respond(new byte[0]);
            }
          }
        };
    receiver.transport().open("bulk", receiver.eventLoop("bulk"), answering);
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void pieces_wait_while_the_queue_of_the_transport_is_full() {
    for (int i = 0; i < 20; i++) {
      loop.execute(this::sendPiece);
    }

    sim.run(Duration.ofSeconds(5));

    assertThat(answers).hasSize(20).allSatisfy(answer -> assertThat(answer).isCompleted());
  }

  @Test
  void a_wide_window_leaves_room_in_the_queue_for_other_messages() {
    sim.network().bandwidth(100_000_000);
    window.answered(window.sent(20 << 20, 0), 300_000_000);
    assertThat(window.limitBytes()).isGreaterThan(TransportLimits.defaults().highWaterBytes());
    List<Boolean> writable = new ArrayList<>();

    for (int i = 0; i < 20; i++) {
      loop.execute(() ->
          pipeline.inTurn(() -> {
            sendPiece();
            writable.add(channel.isWritable(receiver.self()));
            return CompletableFuture.completedFuture(null);
          }));
    }
    sim.run(Duration.ofSeconds(5));

    assertThat(writable).containsOnly(true);
    assertThat(answers).hasSize(20).allSatisfy(answer -> assertThat(answer).isCompleted());
  }

  @Test
  void a_receipt_frees_the_window_but_does_not_answer_the_piece() {
    store(100, ANSWER);

    assertThat(window.flyingBytes()).isZero();
    assertThat(answers).as("the first window").hasSize(2).noneMatch(CompletableFuture::isDone);
  }

  @Test
  void at_most_four_mebibytes_wait_for_a_slow_disk_beside_the_window() {
    sim.network().bandwidth(100_000_000);
    store(1_000, ANSWER);

    for (int i = 0; i < 6; i++) {
      sync();
    }

    assertThat(unsynced.size() * STORED_BYTES).isBetween(4 << 20, 5 << 20);
  }

  @Test
  void the_answer_to_a_piece_replaces_a_failed_receipt() {
    store(1, REFUSE);
    assertThat(window.flyingBytes()).isEqualTo(STORED_BYTES);

    sync();

    assertThat(window.flyingBytes()).isZero();
    assertThat(answers.get(0)).isCompleted();
  }

  private void store(int pieces, byte receipt) {
    byte[] piece = new byte[STORED_BYTES];
    piece[0] = SYNC;
    Supplier<CompletableFuture<?>> turn =
        () -> {
          answers.add(pipeline.store(piece, new byte[] {receipt}));
          return CompletableFuture.completedFuture(null);
        };
    for (int i = 0; i < pieces; i++) {
      loop.execute(() -> pipeline.inTurn(turn));
    }
    sim.run(Duration.ofSeconds(1));
  }

  private void sync() {
    unsynced.forEach(request -> request.respond(new byte[0]));
    unsynced.clear();
    sim.run(Duration.ofSeconds(1));
  }

  private void sendPiece() {
    answers.add(pipeline.request(new byte[1 << 20], 0));
  }
}
