package io.quorate.examples.conditions;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.membership.Member;
import io.quorate.core.membership.Membership;
import io.quorate.core.membership.MembershipEvent;
import io.quorate.core.membership.MembershipOptions;
import io.quorate.core.membership.View;
import io.quorate.core.sim.SimNode;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Each operation changes the metadata of a member, and waits until the others have seen it. */
final class MembershipWorkload extends Workload {
  private static final int PORT = 7_946;
  private static final String KEY = "version";

  /** Each version that a member has announced, prefixed with the member's name. */
  private final Set<String> announced = new TreeSet<>();

  private Function<NodeId, Membership> members;

  MembershipWorkload(Cluster cluster) {
    super(cluster);
  }

  @Override
  void start() {
    members = cluster.start(cluster.members(), this::open);
  }

  private Membership open(Environment node) {
    List<Address> seeds = cluster.members().stream().map(MembershipWorkload::address).toList();
    MembershipOptions options =
        MembershipOptions.of("cluster", address(node.self()))
            .withKey(payload(1, 32))
            .withSeeds(seeds);
    Membership membership = Membership.open(node, options);
    membership.listen(node.callbackExecutor(), this::check);
    return membership;
  }

  /** Gossip reaches both other members within two intervals of 200 ms. */
  @Override
  Optional<Cost> cost() {
    return Optional.of(new Cost(0, 1, Duration.ofMillis(400)));
  }

  @Override
  boolean writesToDisk() {
    return false;
  }

  @Override
  CompletableFuture<?> operate(int number) {
    return announce(cluster.caller(number), Integer.toString(number));
  }

  @Override
  void verify() {
    for (NodeId node : cluster.members()) {
      cluster.retry("the last announcement of " + node, () -> announce(node, "last"));
    }
    for (NodeId node : cluster.members()) {
      View view = members.apply(node).view();
      cluster.requireSafe(view.present().size() == cluster.members().size(), node + ": " + view);
    }
  }

  private CompletableFuture<Void> announce(NodeId origin, String version) {
    announced.add(origin + " " + version);
    members.apply(origin).setMetadata(Map.of(KEY, version));
    return cluster.when(
        "spread of version " + version,
        () -> cluster.callers().stream().allMatch(node -> sees(node, origin, version)),
        Duration.ofSeconds(10));
  }

  private boolean sees(NodeId node, NodeId origin, String version) {
    Optional<Member> member = members.apply(node).view().member(origin);
    return member.isPresent() && version.equals(member.get().metadata().get(KEY));
  }

  private void check(MembershipEvent event) {
    Member member = event.member();
    cluster.requireSafe(
        event.kind() != MembershipEvent.Kind.DIED || cluster.faults() > 0,
        member.id() + " was declared dead without a fault");
    String version = member.metadata().get(KEY);
    cluster.requireSafe(
        version == null || announced.contains(member.id() + " " + version),
        member.id() + " has never announced version " + version);
  }

  private static Address address(NodeId node) {
    return new Address(SimNode.addressOf(node).host(), PORT);
  }
}
