package io.quorate.core.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A protocol whose second version has one more field. Nodes of both versions speak it, and are
 * restarted with either version.
 */
class MixedVersionsTest {
  private static final List<NodeId> IDS =
      List.of(NodeId.of("a"), NodeId.of("b"), NodeId.of("c"), NodeId.of("d"));

  /** Ways to choose the version of a message that is sent to all other nodes. */
  private enum Writing {
    /** The lowest version of all nodes: correct. */
    FOR_THE_OLDEST {
      @Override
      int version(Endpoint endpoint, List<NodeId> others, int own) {
        return others.stream().mapToInt(endpoint::level).min().orElse(1);
      }
    },
    /** The node's own version: sends the new field too early. */
    AS_IT_SPEAKS {
      @Override
      int version(Endpoint endpoint, List<NodeId> others, int own) {
        return own;
      }
    },
    /** The version of the first node. */
    FOR_THE_FIRST {
      @Override
      int version(Endpoint endpoint, List<NodeId> others, int own) {
        return endpoint.level(others.get(0));
      }
    };

    abstract int version(Endpoint endpoint, List<NodeId> others, int own);
  }

  /** Sends a greeting to all others at intervals. */
  private static final class Greeter {
    private final Endpoint endpoint;
    private final List<NodeId> others;
    private final int own;
    private int heardInNewVersion;

    private Greeter(Environment environment, int own, Writing writing) {
      this.own = own;
      this.others = IDS.stream().filter(id -> !id.equals(environment.self())).toList();
      others.forEach(id -> environment.transport().setPeer(id, SimNode.addressOf(id)));
      var loop = environment.eventLoop("greet");
      Handler handler =
          new Handler() {
            @Override
            public void onMessage(NodeId from, byte[] payload) {
              hear(new ByteReader(payload));
            }
          };
      endpoint = environment.transport().open("greet", loop, handler);
      Runnable[] greet = new Runnable[1];
      greet[0] =
          () -> {
            byte[] greeting = greeting(writing.version(endpoint, others, own));
            others.forEach(id -> endpoint.send(id, greeting));
            loop.schedule(Duration.ofMillis(20).toNanos(), greet[0]);
          };
      loop.execute(greet[0]);
    }

    private static byte[] greeting(int version) {
      ByteWriter out = new ByteWriter().int32(42);
      return version < 2 ? out.toByteArray() : out.text("and a name").toByteArray();
    }

    private void hear(ByteReader in) {
      in.int32();
      if (own >= 2 && in.remaining() > 0) {
        in.text();
        heardInNewVersion++;
      }
      in.expectEnd();
    }
  }

  @ParameterizedTest
  @EnumSource(Writing.class)
  void whatever_is_restarted_as_what_nobody_is_sent_what_it_cannot_read(Writing writing) {
    int understood = 0;
    int heardInNewVersion = 0;
    for (long seed = 1; seed <= 20; seed++) {
      try (Simulation sim = Simulation.seeded(seed)) {
        heardInNewVersion += play(sim, writing);
        understood++;
      } catch (SimulationFailure e) {
        assertThat(e).hasMessageContaining("MalformedException");
      }
    }

    if (writing == Writing.FOR_THE_OLDEST) {
      assertThat(understood).isEqualTo(20);
      assertThat(heardInNewVersion).as("once all know it").isPositive();
    } else {
      assertThat(understood).as("seeds that did not notice the mutant").isZero();
    }
  }

  private static int play(Simulation sim, Writing writing) {
    RandomGenerator random = sim.random("versions");
    for (NodeId id : IDS) {
      int[] version = {1};
      SimNode<Greeter> node = sim.node(id, env -> new Greeter(env, version[0], writing));
      node.kill();
      node.speaks(1, 1);
      node.restart();
      sim.every(
          Duration.ofMillis(200 + random.nextInt(300)),
          () -> {
            node.kill();
            version[0] = sim.nowNanos() > 3_000_000_000L ? 2 : 1 + random.nextInt(2);
            node.speaks(1, version[0]);
            node.restart();
          });
    }
    sim.run(Duration.ofSeconds(5));
    return sim.nodes().stream()
        .mapToInt(node -> ((Greeter) node.service()).heardInNewVersion)
        .sum();
  }

  @Test
  void a_version_that_cannot_be_mixed_is_refused_by_name_on_both_sides() {
    try (Simulation sim = Simulation.seeded(1)) {
      Endpoint[] endpoints = new Endpoint[2];
      for (int i = 0; i < 2; i++) {
        int number = i;
        SimNode<Environment> node = sim.node(IDS.get(i), environment -> environment);
        node.kill();
        node.speaks(1 + 2 * i, 2 + 2 * i);
        node.restart();
        Environment environment = node.service();
        environment.transport().setPeer(IDS.get(1 - i), SimNode.addressOf(IDS.get(1 - i)));
        endpoints[number] =
            environment.transport().open("x", environment.eventLoop("x"), Handler.NONE);
      }
      sim.every(
          Duration.ofMillis(10),
          () -> {
            endpoints[0].send(IDS.get(1), new byte[1]);
            endpoints[1].send(IDS.get(0), new byte[1]);
          });
      sim.run(Duration.ofSeconds(1));

      for (int i = 0; i < 2; i++) {
        var answer = endpoints[i].request(IDS.get(1 - i), new byte[1], Duration.ofSeconds(1));
        assertThatThrownBy(() -> sim.await(answer, Duration.ofSeconds(2)))
            .isInstanceOf(CompletionException.class)
            .hasMessageContaining("speaks protocol versions " + (i == 0 ? "3 to 4" : "1 to 2"));
      }
    }
  }
}
