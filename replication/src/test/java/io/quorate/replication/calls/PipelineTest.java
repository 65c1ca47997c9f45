package io.quorate.replication.calls;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.flow.Window;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.TransportLimits;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PipelineTest {
  private final Simulation sim = Simulation.seeded(1);
  private final Environment sender = sim.environment(NodeId.of("a"));
  private final Environment receiver = sim.environment(NodeId.of("b"));
  private final EventLoop loop = sender.eventLoop("bulk");
  private final Endpoint endpoint = sender.transport().open("bulk", loop, Handler.NONE);
  private final Requests requests = new Requests(endpoint, sender.clock(), Duration.ofSeconds(10));
  private final Window window = Window.of(sender);
  private final Pipeline pipeline = new Pipeline(requests, receiver.self(), window, loop);
  private final List<CompletableFuture<byte[]>> answers = new ArrayList<>();

  @BeforeEach
  void answerAllRequests() {
    Handler answering =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            request.respond(new byte[0]);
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
      loop.execute(
          () ->
              pipeline.inTurn(
                  () -> {
                    sendPiece();
                    writable.add(endpoint.isWritable(receiver.self()));
                    return CompletableFuture.completedFuture(null);
                  }));
    }
    sim.run(Duration.ofSeconds(5));

    assertThat(writable).containsOnly(true);
    assertThat(answers).hasSize(20).allSatisfy(answer -> assertThat(answer).isCompleted());
  }

  private void sendPiece() {
    answers.add(pipeline.request(new byte[1 << 20], 0));
  }
}
