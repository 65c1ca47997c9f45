package io.quorate.core.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Transport;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class TransportNoteTest {
  private static final NodeId A = NodeId.of("a");
  private static final NodeId B = NodeId.of("b");
  private static final int PORT = 7_946;

  @Test
  void members_learn_the_address_that_replaces_the_first_guess_of_a_transport() {
    Address bridge = new Address("bridge", 7_100);
    Address routed = new Address("routed", 7_100);
    AtomicReference<Address> advertised = new AtomicReference<>(bridge);
    List<Object> suggested = new ArrayList<>();
    try (Simulation sim = Simulation.seeded(1)) {
      Membership a =
          Membership.open(
              withTransport(sim.environment(A), "advertised", arguments -> advertised.get()),
              optionsOf(A).withMetadata(Map.of("zone", "x")));
      Membership b =
          Membership.open(
              withTransport(
                  sim.environment(B), "suggestPeer", arguments -> suggested.add(arguments[1])),
              optionsOf(B).withSeeds(List.of(new Address(A.value(), PORT))));
      a.setMetadata(Map.of("zone", "y"));
      sim.run(Duration.ofSeconds(5));
      assertThat(suggested).containsOnly(bridge);

      advertised.set(routed);
      sim.run(Duration.ofSeconds(5));

      assertThat(suggested).endsWith(routed);
      assertThat(b.view().member(A).orElseThrow().metadata()).isEqualTo(Map.of("zone", "y"));
    }
  }

  private static MembershipOptions optionsOf(NodeId node) {
    return MembershipOptions.of("test", new Address(node.value(), PORT)).withKey(new byte[32]);
  }

  private static Environment withTransport(
      Environment environment, String method, Function<Object[], Object> answer) {
    Transport transport = overriding(Transport.class, environment.transport(), method, answer);
    return overriding(Environment.class, environment, "transport", arguments -> transport);
  }

  private static <T> T overriding(
      Class<T> type, T target, String name, Function<Object[], Object> answer) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) ->
                method.getName().equals(name)
                    ? answer.apply(arguments)
                    : method.invoke(target, arguments)));
  }
}
