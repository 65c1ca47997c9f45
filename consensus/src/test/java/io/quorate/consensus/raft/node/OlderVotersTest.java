package io.quorate.consensus.raft.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.raft.CommandFailedException;
import io.quorate.consensus.raft.Frozen;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftOptions;
import io.quorate.consensus.raft.StateMachine;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.callback.FailureInspector;
import io.quorate.core.codec.Codec;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.Transport;
import java.io.InputStream;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The comparison of outcomes is a kind of level 2, so voters of level 1 take no part in it. */
class OlderVotersTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);
  private static final List<NodeId> VOTERS =
      List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"));

  /** The comparisons that have reached the second and the third voter. */
  private int comparisons;

  private static final class Throwing implements StateMachine<String, String> {
    @Override
    public String apply(Applied at, String command) {
      throw new IllegalArgumentException("unknown command " + command);
    }

    @Override
    public Frozen freeze() {
      return out -> {};
    }

    @Override
    public void restore(InputStream in) {}
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void a_failed_command_is_answered_at_once_and_compared_only_with_voters_of_level_2(int level) {
    try (Simulation sim = Simulation.seeded(1)) {
      List<RaftNode<String, String, Throwing>> nodes = new ArrayList<>();
      for (NodeId id : VOTERS) {
        SimNode<Environment> node = sim.node(id, environment -> environment);
        node.kill();
        node.speaks(1, nodes.isEmpty() ? 2 : level);
        node.restart();
        Environment environment = nodes.isEmpty() ? node.service() : atLevel(node.service(), level);
        VOTERS.stream()
            .filter(peer -> !peer.equals(id))
            .forEach(peer -> environment.transport().setPeer(peer, SimNode.addressOf(peer)));
        nodes.add(
            Raft.open(environment, RaftOptions.defaults())
                .group("g")
                .members(VOTERS)
                .open(new Throwing(), Codec.STRING, Codec.STRING));
      }
      sim.run(Duration.ofSeconds(10));

      long beganNanos = sim.nowNanos();
      Throwable thrown =
          sim.await(
              nodes.get(0).submit("x").handle((result, failure) -> FailureInspector.cause(failure)),
              LIMIT);

      assertThat(thrown).isInstanceOf(CommandFailedException.class);
      assertThat(Duration.ofNanos(sim.nowNanos() - beganNanos)).isLessThan(Duration.ofMillis(100));
      assertThat(comparisons > 0).isEqualTo(level == 2);
    }
  }

  /** Counts the comparisons that arrive. At level 1, the node also refuses the level probe. */
  private Environment atLevel(Environment node, int level) {
    Transport transport =
        proxy(
            Transport.class,
            (self, method, arguments) -> {
              if (method.getName().equals("open") && arguments[0].equals("raft-clients")) {
                arguments[2] = atLevel((Handler) arguments[2], level);
              }
              return method.invoke(node.transport(), arguments);
            });
    return proxy(
        Environment.class,
        (self, method, arguments) ->
            method.getName().equals("transport") ? transport : method.invoke(node, arguments));
  }

  private Handler atLevel(Handler handler, int level) {
    return new Handler() {
      @Override
      public void onRequest(Request request) {
        byte[] payload = request.payload();
        if (payload.length == 1 && level == 1) {
          request.refuse("version 255 is not known here");
          return;
        }
        if (payload.length > 1 && payload[1] == ClientService.OUTCOMES) {
          comparisons++;
        }
        handler.onRequest(request);
      }
    };
  }

  private static <T> T proxy(Class<T> type, InvocationHandler calls) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, calls));
  }
}
