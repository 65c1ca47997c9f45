package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.sim.NetworkOptions;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.failure.NoServiceException;
import io.quorate.core.transport.rpc.EndpointCarrier;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class PeerServiceTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final Duration LONG = Duration.ofMinutes(5);
  private static final WireFormat<String> TEXT =
      WireFormat.versioned(1, "text", ByteWriter::text, ByteReader::text);
  private static final Protocol<String, String> ECHO = Protocol.control(TEXT, TEXT, SECOND);

  private static final int NEXT = EndpointCarrier.NEWEST_LEVEL + 1;

  private static final Protocol<String, String> NEXT_LEVEL =
      new Protocol<>(
          TEXT, TEXT, request -> new RequestKind("new", Traffic.CONTROL, SECOND).withLevel(NEXT));

  private final Simulation sim = Simulation.seeded(1);
  private final Environment a = speakingAllLevels(A);
  private final Environment b = speakingAllLevels(B);
  private final PeerService<String, String> onA = open(a, "echo", ECHO);

  PeerServiceTest() {
    a.transport().setPeer(B, SimNode.addressOf(B));
    b.transport().setPeer(A, SimNode.addressOf(A));
  }

  /** Starts a node that also speaks the next level, so that these tests can mix levels. */
  private Environment speakingAllLevels(NodeId id) {
    SimNode<Environment> node = sim.node(id, environment -> environment);
    node.kill();
    node.speaks(1, NEXT);
    node.restart();
    return node.environment();
  }

  @AfterEach
  void close() {
    sim.close();
  }

  private static PeerService<String, String> open(
      Environment node, String service, Protocol<String, String> protocol) {
    return PeerService.open(node, service, node.eventLoop("test"), protocol, PeerServiceTest::echo);
  }

  private static CompletableFuture<String> echo(NodeId from, String request) {
    return switch (request) {
      case "refuse" -> throw new RefusedException("not now");
      case "fail" -> CompletableFuture.failedFuture(new IllegalStateException("half done"));
      case "relay" -> throw NoServiceException.decode("", NoServiceException.reason("other"));
      case "hang" -> new CompletableFuture<>();
      default -> CompletableFuture.completedFuture(from + " sent " + request.length());
    };
  }

  private Result<String> ask(NodeId peer, String request) {
    return sim.await(onA.ask(peer, request), LONG);
  }

  private static OperationException failureOf(Result<String> result) {
    return ((Result.Unanswered<String>) result).failure();
  }

  @Test
  void this_node_and_other_nodes_have_the_same_outcomes() {
    open(b, "echo", ECHO);

    for (NodeId peer : List.of(A, B)) {
      assertThat(ask(peer, "hi")).isEqualTo(new Result.Answered<>("a sent 2"));
      assertThat(ask(peer, "refuse")).isInstanceOf(Result.Refused.class);
      Result<String> failed = ask(peer, "fail");
      assertThat(failed).isInstanceOf(Result.Unreachable.class);
      assertThat(failureOf(failed).mayHaveTakenEffect()).isTrue();
      assertThat(failureOf(failed)).hasMessageContaining("half done");
    }
  }

  @Test
  void a_peer_without_the_service_differs_from_a_peer_that_is_down() {
    assertThat(ask(B, "hi")).isInstanceOf(Result.NotOpen.class);

    sim.node(B).kill();
    sim.run(SECOND);

    Result<String> down = ask(B, "hi");
    assertThat(down).isInstanceOf(Result.Unreachable.class);
    assertThat(down.mayBeSlow()).isFalse();
    assertThat(failureOf(down).mayHaveTakenEffect()).isFalse();
  }

  @Test
  void a_service_that_a_third_node_lacks_is_a_refusal() {
    open(b, "echo", ECHO);

    assertThat(ask(B, "relay")).isInstanceOf(Result.Refused.class);
  }

  @Test
  void a_malformed_request_is_refused_and_a_malformed_answer_is_no_answer() {
    WireFormat<String> later = WireFormat.versioned(2, "text", ByteWriter::text, ByteReader::text);

    PeerService<String, String> onB = open(b, "echo", Protocol.control(later, TEXT, SECOND));
    assertThat(ask(B, "hi")).isInstanceOf(Result.Refused.class);
    onB.close();

    open(b, "echo", Protocol.control(TEXT, later, SECOND));
    assertThat(failureOf(ask(B, "hi"))).hasMessageContaining("answer is malformed");
  }

  @Test
  void a_silent_peer_counts_as_slow_until_three_doubling_time_outs_have_passed() {
    open(b, "echo", ECHO);
    List<String> outcomes = new ArrayList<>();

    for (int i = 0; i < 3; i++) {
      long beganNanos = sim.nowNanos();
      boolean mayBeSlow = ask(B, "hang").mayBeSlow();
      outcomes.add(Math.round((sim.nowNanos() - beganNanos) / 1e9) + " s " + mayBeSlow);
    }

    assertThat(outcomes).containsExactly("1 s true", "2 s true", "4 s false");
  }

  @Test
  void a_kind_of_the_next_level_reaches_a_new_peer_even_before_the_handshake() {
    open(b, "new", NEXT_LEVEL);
    PeerService<String, String> service = open(a, "new", NEXT_LEVEL);
    assertThat(service.level(B)).isEqualTo(EndpointCarrier.LOWEST_LEVEL);

    assertThat(sim.await(service.ask(B, "hi"), LONG).answer()).contains("a sent 2");
    assertThat(service.level(B)).isEqualTo(NEXT);
  }

  @Test
  void a_kind_of_the_next_level_is_never_sent_to_an_older_peer() {
    sim.node(B).kill();
    sim.node(B).speaks(1, 1);
    sim.node(B).restart();
    Environment older = sim.node(B).environment();
    List<String> received = new ArrayList<>();
    older
        .transport()
        .open(
            "new",
            older.eventLoop("test"),
            new Handler() {
              @Override
              public void onRequest(Request request) {
                received.add(HexFormat.of().formatHex(request.payload()));
                request.refuse("version 255 is not known here");
              }
            });

    Result<String> result = sim.await(open(a, "new", NEXT_LEVEL).ask(B, "hi"), LONG);

    assertThat(isOlder(result)).isTrue();
    assertThat(received).containsExactly("ff");
  }

  @Test
  void a_peer_that_is_down_or_has_not_opened_the_service_is_not_taken_for_an_older_one() {
    PeerService<String, String> service = open(a, "new", NEXT_LEVEL);

    Result<String> notOpen = sim.await(service.ask(B, "hi"), LONG);
    assertThat(notOpen).isInstanceOf(Result.NotOpen.class);
    assertThat(isOlder(notOpen)).isFalse();

    sim.node(B).kill();
    sim.run(SECOND);
    assertThat(sim.await(service.ask(B, "hi"), LONG)).isInstanceOf(Result.Unreachable.class);
  }

  @Test
  void a_new_peer_states_its_level_if_the_transport_does_not() {
    sim.node(B).kill();
    sim.node(B).speaks(1, 1);
    sim.node(B).restart();
    open(sim.node(B).environment(), "new", NEXT_LEVEL);
    PeerChannel channel = PeerChannel.open(a, "new", a.eventLoop("test"), Handler.NONE);

    assertThat(sim.await(channel.request(B, new byte[] {-1}, SECOND), LONG))
        .containsExactly(-1, EndpointCarrier.NEWEST_LEVEL);
    assertThat(channel.level(B)).isEqualTo(EndpointCarrier.LOWEST_LEVEL);
    sim.await(channel.requireLevel(B, EndpointCarrier.NEWEST_LEVEL, SECOND), LONG);
  }

  private static boolean isOlder(Result<String> result) {
    return result instanceof Result.NotOpen<?> notOpen && notOpen.isOlder();
  }

  @ParameterizedTest
  @EnumSource(Traffic.class)
  void small_requests_pass_a_flood_of_large_ones_of_any_traffic(Traffic traffic) {
    narrowLink();
    RequestKind large = new RequestKind("large", traffic, LONG);
    Protocol<String, String> protocol = new Protocol<>(TEXT, TEXT, request -> large);
    open(b, "flood", protocol);
    PeerService<String, String> flood = open(a, "flood", protocol);

    List<CompletableFuture<Result<String>>> sent = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      sent.add(flood.ask(B, "x".repeat(70_000)));
    }

    assertThat(millisOfProbe()).isLessThan(400);
    assertThat(sim.await(FutureCombinators.values(sent), LONG))
        .containsOnly(new Result.Answered<>("a sent 70000"));
  }

  @Test
  void the_same_flood_outside_the_budget_holds_small_requests_up() {
    narrowLink();
    PeerChannel flood = PeerChannel.open(a, "flood", a.eventLoop("test"), Handler.NONE);

    for (int i = 0; i < 30; i++) {
      flood.sendAdmitted(B, new byte[70_000]);
    }

    assertThat(millisOfProbe()).isGreaterThan(1_000);
  }

  @Test
  void requests_that_wait_for_the_budget_are_refused_at_their_deadline_and_on_closing() {
    narrowLink();
    PeerChannel.open(
        b,
        "flood",
        b.eventLoop("test"),
        new Handler() {
          @Override
          public void onRequest(Request request) {}
        });
    PeerChannel flood = PeerChannel.open(a, "flood", a.eventLoop("test"), Handler.NONE);
    Function<Duration, CompletableFuture<Throwable>> request =
        timeout ->
            flood
                .request(B, new byte[500_000], timeout, Traffic.BULK, 0)
                .handle((answer, failure) -> failure);
    CompletableFuture<Throwable> first = request.apply(LONG);
    CompletableFuture<Throwable> hurried = request.apply(SECOND);
    CompletableFuture<Throwable> patient = request.apply(LONG);

    assertThat(sim.await(hurried, SECOND.multipliedBy(2)))
        .isInstanceOf(RefusedException.class)
        .hasMessageContaining("overloaded");
    flood.close();
    assertThat(sim.await(patient, SECOND)).isInstanceOf(RefusedException.class);
    assertThat(sim.await(first, SECOND)).isInstanceOf(IndeterminateException.class);
  }

  @Test
  void a_request_that_exceeds_a_fixed_timeout_has_no_answer_and_does_not_count_as_slow() {
    open(b, "echo", ECHO);
    ask(B, "connect").orThrow();
    Result<String> result = sim.await(onA.askAdmitted(B, "hang", SECOND), LONG);

    assertThat(result.mayBeSlow()).isFalse();
    assertThat(result.answer()).isEmpty();
    assertThatThrownBy(result.map(String::length)::orThrow).isSameAs(failureOf(result));
  }

  @Test
  void an_oversized_answer_fails_its_request_with_the_size() {
    int bytes =
        PeerChannel.open(b, "size", b.eventLoop("test"), Handler.NONE).maxPayloadBytes() + 1;
    open(
        b,
        "echo",
        Protocol.control(TEXT, new WireFormat<>(text -> new byte[bytes], TEXT.decoder()), SECOND));

    assertThat(failureOf(ask(B, "hi")))
        .isInstanceOf(IndeterminateException.class)
        .hasMessageContaining("the answer has " + bytes + " bytes");
  }

  private void narrowLink() {
    sim.network().options(NetworkOptions.lan());
    sim.network().bandwidth(10_000_000);
    open(b, "echo", ECHO);
    ask(B, "connect").orThrow();
  }

  private long millisOfProbe() {
    sim.run(Duration.ofMillis(200));
    long beganNanos = sim.nowNanos();
    sim.await(onA.ask(B, "probe", LONG), LONG).orThrow();
    return (sim.nowNanos() - beganNanos) / 1_000_000;
  }
}
