package io.quorate.resilience.balance;

import io.quorate.resilience.Figure;
import io.quorate.resilience.Measured;
import io.quorate.resilience.judge.TargetName;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.DoubleSupplier;

/** The metrics of a balancer and its replicas. They can be read at any time, without a lock. */
final class BalancerMetrics<T> implements Measured {
  private final String name;
  private final Roster<T> roster;
  private final ReplicaCallTracker<T> calls;
  private final ResolverPoller<T> poller;

  /**
   * @param poller null without a resolver
   */
  BalancerMetrics(
      String name, Roster<T> roster, ReplicaCallTracker<T> calls, ResolverPoller<T> poller) {
    this.name = Objects.requireNonNull(name, "name");
    this.roster = roster;
    this.calls = calls;
    this.poller = poller;
  }

  @Override
  public List<Figure> figures() {
    List<Figure> figures = new ArrayList<>();
    figures.add(gauge("replicas", () -> roster.fleet().members));
    figures.add(gauge("availability", () -> roster.fleet().availability));
    figures.add(gauge("panicking", () -> roster.fleet().panicking ? 1 : 0));
    figures.add(counter("leaked", calls::leaked));
    if (poller != null) {
      figures.add(counter("resolver.failures", poller::failures));
      figures.add(gauge("resolver.age.seconds", () -> poller.ageNanos() / 1e9));
    }
    roster.forEach(member -> addReplica(figures, member));
    return List.copyOf(figures);
  }

  private void addReplica(List<Figure> figures, Member<T> member) {
    String replica = TargetName.of(member.target);
    figures.add(gauge("replica.state", () -> stateOf(member).ordinal(), "replica", replica));
    figures.add(gauge("replica.in.flight", member::inFlight, "replica", replica));
    figures.add(
        gauge("replica.latency.seconds", () -> member.latency.nanos() / 1e9, "replica", replica));
    figures.add(counter("replica.calls", member::picks, "replica", replica));
    figures.add(counter("replica.failures", member.failures::get, "replica", replica));
  }

  private LoadBalancer.State stateOf(Member<T> member) {
    // Every change publishes a new fleet when it is made, so reading the fleet first makes the
    // change visible.
    roster.fleet();
    return member.state();
  }

  private Figure gauge(String what, DoubleSupplier value, String... tags) {
    return Figure.gauge("resilience.balancer." + what, value, tagged(tags));
  }

  private Figure counter(String what, DoubleSupplier value, String... tags) {
    return Figure.counter("resilience.balancer." + what, value, tagged(tags));
  }

  private String[] tagged(String... tags) {
    List<String> all = new ArrayList<>(List.of("name", name));
    all.addAll(List.of(tags));
    return all.toArray(String[]::new);
  }
}
