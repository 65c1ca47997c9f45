package io.quorate.consensus.raft.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class RequestBundleServiceTest {
  private static final NodeId MEMBER = NodeId.of("member");
  private static final Duration LIMIT = Duration.ofSeconds(5);

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment member = sim.environment(MEMBER);
  private final Environment client = sim.environment(NodeId.of("client"));
  private final EventLoop loop = client.eventLoop("raft");
  private final PeerChannel bundles =
      PeerChannel.open(client, RequestBundleService.SERVICE, loop, Handler.NONE);
  private final List<Integer> alone = new ArrayList<>();

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void golden_bytes() {
    assertThat(RequestBundleService.encode(List.of(new byte[] {7}, new byte[0])))
        .containsExactly(1, 2, 1, 7, 0);
    assertThat(
            RequestBundleService.readAnswers(new byte[] {0, 1, 1, 9}, 2).stream()
                .map(answer -> answer.map(bytes -> (int) bytes[0])))
        .containsExactly(Optional.empty(), Optional.of(9));
  }

  @Test
  void only_an_answer_that_does_not_fit_is_requested_again() {
    serve(
        RequestBundleService.SERVICE,
        bundle -> RequestBundleService.serve(bundle, RequestBundleServiceTest::answer));

    assertThat(read(1, 100, 2)).containsExactly(1, 100, 2);
    assertThat(alone).containsExactly(100);
  }

  @Test
  void a_member_of_an_earlier_release_gets_single_requests() {
    assertThat(read(1, 2, 3)).containsExactly(1, 2, 3);
    assertThat(alone).containsExactly(1, 2, 3);
  }

  @Test
  void a_damaged_bundle_is_answered_or_refused() {
    serve(
        RequestBundleService.SERVICE,
        bundle -> RequestBundleService.serve(bundle, part -> part.respond(part.payload())));
    SplittableRandom random = new SplittableRandom(1);
    for (int i = 0; i < 300; i++) {
      byte[] bytes = RequestBundleService.encode(List.of(new byte[2], new byte[3]));
      bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();

      var isOrderly =
          bundles
              .request(MEMBER, bytes, LIMIT)
              .handle((answer, e) -> e == null || OperationException.hadNoEffect(e));
      assertThat(sim.await(isOrderly, LIMIT)).isTrue();
    }
  }

  /** Asks for answers of these sizes in one turn, and returns the sizes that arrive. */
  private List<Integer> read(int... kibibytes) {
    serve(
        "single",
        request -> {
          alone.add((int) request.payload()[0]);
          answer(request);
        });
    ReadBundler reads =
        new ReadBundler(
            new Scope(loop, client.clock(), "reads"),
            PeerChannel.open(client, "single", loop, Handler.NONE),
            bundles);
    List<CompletableFuture<byte[]>> answers = new ArrayList<>();
    loop.execute(() ->
        Arrays.stream(kibibytes)
            .forEach(
                size -> answers.add(reads.request(MEMBER, new byte[] {(byte) size}, 0, LIMIT))));
    sim.run(Duration.ofSeconds(1));
    return answers.stream().map(answer -> sim.await(answer, LIMIT).length >> 10).toList();
  }

  private static void answer(Request request) {
    request.respond(new byte[request.payload()[0] << 10]);
  }

  private void serve(String service, Consumer<Request> server) {
    client.transport().setPeer(MEMBER, member.transport().address());
    member
        .transport()
        .open(
            service,
            member.eventLoop("raft"),
            new Handler() {
              @Override
              public void onRequest(Request request) {
                server.accept(request);
              }
            });
  }
}
