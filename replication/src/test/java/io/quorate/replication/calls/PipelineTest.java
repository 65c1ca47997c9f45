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
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class PipelineTest {
  @Test
  void pieces_wait_while_the_queue_of_the_transport_is_full() {
    try (Simulation sim = Simulation.seeded(1)) {
      Environment a = sim.environment(NodeId.of("a"));
      Environment b = sim.environment(NodeId.of("b"));
      Handler answering =
          new Handler() {
            @Override
            public void onRequest(Request request) {
              request.respond(new byte[0]);
            }
          };
      b.transport().open("bulk", b.eventLoop("bulk"), answering);
      EventLoop loop = a.eventLoop("bulk");
      Endpoint endpoint = a.transport().open("bulk", loop, Handler.NONE);
      Requests requests = new Requests(endpoint, a.clock(), Duration.ofSeconds(10));
      Pipeline pipeline = new Pipeline(requests, b.self(), Window.of(a), loop);
      List<CompletableFuture<byte[]>> answers = new ArrayList<>();

      for (int i = 0; i < 20; i++) {
        loop.execute(() -> answers.add(pipeline.request(new byte[1 << 20], 0)));
      }
      sim.run(Duration.ofSeconds(5));

      assertThat(answers).hasSize(20).allSatisfy(answer -> assertThat(answer).isCompleted());
    }
  }
}
