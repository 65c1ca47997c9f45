package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.failure.PeerRefusedException;
import io.quorate.core.transport.rpc.EndpointCarrier;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Channels of two nodes, whose handlers leave each request to the test. */
class PeerChannelTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final byte[] SMALL = {1};

  /** Exceeds the first limit of each budget. */
  private static final byte[] LARGE = new byte[200_000];

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment a = sim.environment(A);
  private final EventLoop loop = a.eventLoop("test");
  private final List<Request> received = new ArrayList<>();
  private final Handler recorder =
      new Handler() {
        @Override
        public void onRequest(Request request) {
          received.add(request);
        }
      };
  private final PeerChannel channel = PeerChannel.open(a, "test", loop, recorder);

  PeerChannelTest() {
    Environment b = sim.environment(B);
    PeerChannel.open(b, "test", b.eventLoop("test"), recorder);
    a.transport().setPeer(B, SimNode.addressOf(B));
  }

  @AfterEach
  void close() {
    sim.close();
  }

  private void deliver() {
    sim.run(Duration.ofMillis(100));
  }

  private Throwable failureOf(CompletableFuture<?> answer) {
    return sim.await(
        answer.handle((bytes, failure) -> FailureInspector.cause(failure)), SECOND.multipliedBy(2));
  }

  private List<Integer> receivedSizes() {
    deliver();
    return received.stream().map(request -> request.payload().length).toList();
  }

  @Test
  void a_request_to_this_node_is_answered_refused_or_failed_by_its_handler() {
    List<CompletableFuture<byte[]>> answers =
        Stream.generate(() -> channel.request(A, SMALL, MINUTE)).limit(3).toList();
    deliver();
    received.get(0).respond(new byte[] {7});
    received.get(1).refuse("busy");
    received.get(2).fail("half done");

    assertThat(received).map(Request::from).containsOnly(A);
    assertThat(sim.await(answers.get(0), SECOND)).containsExactly(7);
    assertThat(failureOf(answers.get(1))).isInstanceOf(PeerRefusedException.class);
    assertThat(failureOf(answers.get(2))).isInstanceOf(IndeterminateException.class);
  }

  @Test
  void a_request_to_this_node_is_cancelled_at_its_deadline() {
    CompletableFuture<byte[]> answer = channel.request(A, SMALL, SECOND);
    deliver();
    assertThat(received.get(0).isCancelled()).isFalse();

    assertThat(failureOf(answer)).isInstanceOf(IndeterminateException.class);
    assertThat(received.get(0).isCancelled()).isTrue();
  }

  @Test
  void a_timeout_must_be_positive_and_may_be_endless() {
    for (Duration timeout : List.of(Duration.ZERO, SECOND.negated())) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> channel.request(A, SMALL, timeout))
          .withMessage("timeout must be more than 0, was " + timeout);
    }
    CompletableFuture<byte[]> answer = channel.request(A, SMALL, ChronoUnit.FOREVER.getDuration());
    sim.run(MINUTE);
    assertThat(answer).isNotDone();
  }

  @Test
  void the_transport_refuses_a_request_to_this_node_if_the_channel_has_no_handler() {
    PeerChannel client = PeerChannel.open(a, "client", loop, Handler.NONE);
    assertThat(failureOf(client.request(A, SMALL, SECOND)))
        .isInstanceOf(RefusedException.class)
        .isNotInstanceOf(PeerRefusedException.class);
  }

  @Test
  void requests_to_this_node_need_neither_room_nor_a_level_probe() {
    channel.request(A, LARGE, MINUTE, Traffic.FOREGROUND, 0);
    channel.request(A, LARGE, MINUTE, Traffic.FOREGROUND, 0);
    loop.execute(() -> channel.requestInOrder(A, LARGE, MINUTE));

    assertThat(receivedSizes()).hasSize(3);
    assertThat(channel.isWritable(A)).isTrue();
    assertThat(channel.isCrowded(A)).isFalse();
    assertThat(channel.requireLevel(A, 2, SECOND)).isCompleted();
  }

  @Test
  void a_peer_whose_send_queue_fills_up_is_crowded_and_not_writable() {
    channel.send(B, SMALL);
    deliver();
    assertThat(channel.isWritable(B)).isTrue();
    assertThat(channel.isCrowded(B)).isFalse();

    sim.network().bandwidth(1_000_000);
    for (int i = 0; i < 100; i++) {
      channel.sendAdmitted(B, LARGE);
    }
    assertThat(channel.isWritable(B)).isFalse();
    assertThat(channel.isCrowded(B)).isTrue();
  }

  @Test
  void an_oversized_payload_is_rejected_at_once() {
    byte[] oversized = new byte[channel.maxPayloadBytes() + 1];
    assertThatIllegalArgumentException()
        .isThrownBy(() -> channel.request(B, oversized, SECOND, Traffic.BULK, 0));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> channel.requestInOrder(B, oversized, SECOND));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> channel.send(B, LARGE))
        .withMessage("a notice must be at most 65536 bytes, was 200000");
  }

  @Test
  void a_small_request_overtakes_waiting_ones_unless_it_is_sent_in_order() {
    loop.execute(() -> {
      channel.requestInOrder(B, LARGE, MINUTE);
      channel.requestInOrder(B, new byte[5_000], MINUTE);
      channel.requestInOrder(B, new byte[2], MINUTE);
      channel.request(B, SMALL, MINUTE, Traffic.FOREGROUND, 0);
    });
    assertThat(receivedSizes()).containsExactly(LARGE.length, 1);

    received.get(0).respond(SMALL);
    assertThat(receivedSizes()).containsExactly(LARGE.length, 1, 5_000, 2);
  }

  @Test
  void a_read_waits_for_other_reads_but_not_for_writes() {
    channel.request(B, LARGE, MINUTE, Traffic.FOREGROUND, 0);
    channel.request(B, SMALL, MINUTE, Traffic.FOREGROUND, LARGE.length);
    channel.request(B, new byte[2], MINUTE, Traffic.FOREGROUND, LARGE.length);

    assertThat(receivedSizes()).containsExactly(LARGE.length, 1);
  }

  @ParameterizedTest
  @EnumSource(Traffic.class)
  void a_refusal_frees_the_budget_for_the_next_request_that_is_not_cancelled(Traffic traffic) {
    channel.request(B, LARGE, MINUTE, traffic, 0);
    channel.request(B, new byte[70_000], MINUTE, traffic, 0).cancel(false);
    channel.request(B, new byte[80_000], MINUTE, traffic, 0);
    assertThat(receivedSizes()).containsExactly(LARGE.length);

    received.get(0).refuse("busy");
    assertThat(receivedSizes()).containsExactly(LARGE.length, 80_000);
  }

  @Test
  void a_cancelled_request_is_not_sent_although_the_budget_has_room() {
    channel.request(B, LARGE, MINUTE).cancel(false);
    assertThat(receivedSizes()).isEmpty();
  }

  @Test
  void a_closed_channel_refuses_waiting_and_new_requests() {
    channel.request(B, LARGE, MINUTE);
    CompletableFuture<byte[]> waiting = channel.request(B, LARGE, MINUTE);
    deliver();
    channel.close();

    assertThat(
            List.of(waiting, channel.request(A, SMALL, MINUTE), channel.request(B, LARGE, MINUTE)))
        .map(this::failureOf)
        .hasOnlyElementsOfType(RefusedException.class);
    assertThat(receivedSizes()).hasSize(1);
  }

  @Test
  void a_request_is_refused_after_the_node_has_closed() {
    a.close();
    assertThat(failureOf(channel.request(B, LARGE, MINUTE)))
        .isInstanceOf(RefusedException.class)
        .hasMessage("this node has closed");
    assertThat(failureOf(channel.request(A, SMALL, MINUTE))).isInstanceOf(RefusedException.class);
  }

  @ParameterizedTest
  @CsvSource({"ff64, true", "ff63, false", "0164, false", "ff6400, false"})
  void only_a_well_formed_answer_to_a_probe_proves_a_level(String answer, boolean proves) {
    Environment b = sim.node(B).environment();
    b.transport().open("raw", b.eventLoop("test"), recorder);
    CompletableFuture<Void> required =
        PeerChannel.open(a, "raw", loop, Handler.NONE).requireLevel(B, 0x64, SECOND);
    deliver();
    received.get(0).respond(HexFormat.of().parseHex(answer));

    assertThat(failureOf(required) instanceof LevelProbe.OlderPeerException).isEqualTo(!proves);
    assertThat(required.isCompletedExceptionally()).isEqualTo(!proves);
  }

  @Test
  void another_request_of_one_byte_is_not_a_probe() {
    channel.request(B, SMALL, SECOND);
    deliver();
    assertThat(received).hasSize(1);
  }

  @Test
  void a_probe_is_answered_for_a_handler_that_knows_nothing_of_probes() {
    assertThat(sim.await(channel.request(B, new byte[] {-1}, SECOND), MINUTE))
        .containsExactly(-1, EndpointCarrier.NEWEST_LEVEL);
    assertThat(received).isEmpty();
  }
}
