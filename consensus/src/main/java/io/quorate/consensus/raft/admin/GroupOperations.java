package io.quorate.consensus.raft.admin;

import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.RaftStatus;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.raft.client.ClientService;
import io.quorate.consensus.raft.core.Proposal;
import io.quorate.consensus.raft.node.GroupInspection;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Operable;
import io.quorate.core.admin.Recoverable;
import io.quorate.core.admin.Report;
import io.quorate.core.argument.Text;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.lifecycle.StepRetryRule;
import io.quorate.core.status.ComponentDetail;
import io.quorate.core.status.ComponentStatus;
import io.quorate.core.status.HealthAspect;
import io.quorate.core.status.HealthCondition;
import io.quorate.core.status.HealthFinding;
import io.quorate.core.status.StatusReportCodec;
import java.io.InputStream;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The report and the actions of a Raft group on this node. Thread-safe. */
public final class GroupOperations implements Operable {
  private static final Logger log = LoggerFactory.getLogger(RaftNode.class);

  /** The time for which a group that is to be recovered may still find its majority. */
  private static final long MAJORITY_NANOS = 9_000_000_000L;

  /** Adds and removes several voters in one change, as {@link RaftNode#replaceMember} does. */
  public interface MemberChanger {
    CompletableFuture<Void> change(
        Collection<NodeId> joining, Collection<NodeId> leaving, Duration timeout);
  }

  private final RaftNode<?, ?, ?> node;
  private final MemberChanger members;
  private final GroupInspection inspection;
  private final Environment environment;

  /** The checksum that the action {@code capture} has asked for last. */
  private volatile CompletableFuture<Report> checksum =
      CompletableFuture.completedFuture(Report.EMPTY);

  private GroupOperations(
      RaftNode<?, ?, ?> node,
      MemberChanger members,
      GroupInspection inspection,
      Environment environment) {
    this.node = node;
    this.members = members;
    this.inspection = inspection;
    this.environment = environment;
  }

  /** Serves operators until the group closes, and carries out a recovery that they have ordered. */
  public static void register(
      RaftNode<?, ?, ?> node,
      MemberChanger members,
      GroupInspection inspection,
      Environment environment) {
    GroupOperations operations = new GroupOperations(node, members, inspection, environment);
    Registration registration = Admin.of(environment).register("group", node.group(), operations);
    Map<String, GroupOperations> open = Open.of(environment).groups;
    open.put(node.group(), operations);
    MemberGauges gauges = new MemberGauges(node, inspection, environment);
    inspection.whenClosed(() -> {
      registration.close();
      open.remove(node.group(), operations);
      gauges.close();
    });
    inspection.recoverIfOrdered(operations::recover).whenComplete(operations::recovered);
  }

  /** The open groups of a node, by name. */
  private static final class Open {
    final Map<String, GroupOperations> groups = new ConcurrentSkipListMap<>();

    static Open of(Environment environment) {
      return environment.shared(Open.class, Open::new);
    }
  }

  /** Gives an empty group its first voters; see {@link GroupInspection#found}. */
  public static CompletableFuture<?> found(
      Environment environment, String group, Collection<NodeId> voters) {
    return of(environment, group).inspection.found(voters);
  }

  /** See {@link MemberChanger}. */
  public static CompletableFuture<Void> changeMembers(
      Environment environment,
      String group,
      Collection<NodeId> joining,
      Collection<NodeId> leaving,
      Duration timeout) {
    return FutureCombinators.begun(
        () -> of(environment, group).members.change(joining, leaving, timeout));
  }

  private static GroupOperations of(Environment environment, String group) {
    GroupOperations operations = Open.of(environment).groups.get(group);
    if (operations == null) {
      throw new RefusedException("group " + group + " is not open");
    }
    return operations;
  }

  /**
   * Forcing a group whose majority works would lose its latest writes, and stop its other nodes.
   */
  private CompletableFuture<Void> recover() {
    Scope scope =
        new Scope(environment.eventLoop(ClientService.LOOP), environment.clock(), "the recovery");
    long beganNanos = scope.nowNanos();
    return scope
        .repeat(
            () -> node.read(machine -> true, Read.LINEARIZABLE),
            StepRetryRule.pausing(200_000_000L, 200_000_000L)
                .after(failure -> scope.nowNanos() - beganNanos < MAJORITY_NANOS))
        .thenAccept(
            answered -> log.info("recovery not needed, a majority answers group={}", node.group()))
        .exceptionallyCompose(unreachable -> force());
  }

  /** The other members stay as learners, so that they follow this node when they return. */
  private CompletableFuture<Void> force() {
    SortedSet<NodeId> others = node.status().configuration().members();
    others.remove(environment.self());
    return node.unsafeForceMembers(Configuration.of(List.of(environment.self()), others));
  }

  private void recovered(Object result, Throwable failure) {
    if (failure != null && node.failure().isEmpty()) {
      log.error("recovery not finished, the next start repeats it group={}", node.group(), failure);
    }
  }

  @Override
  public CompletableFuture<Report> report() {
    return inspection.details().thenApply(this::report);
  }

  private Report report(GroupInspection.Details details) {
    Report report =
        Report.from(
            StatusReportCodec.encode(
                describe(node.status(), details.driver().map(this::withoutData))));
    List<HealthFinding> links = details.unreached().stream().map(this::brokenLink).toList();
    return links.isEmpty() ? report : report.with(Report.from(StatusReportCodec.problems(links)));
  }

  private HealthFinding brokenLink(NodeId member) {
    return new HealthFinding(
        environment.self() + " cannot reach " + member + ".",
        "The link between them is broken, so other nodes have to lead.",
        "Check the addresses of both nodes, and the network between them.");
  }

  private ComponentDetail.Driver withoutData(ComponentDetail.Driver driver) {
    return new ComponentDetail.Driver(
        driver.votes(),
        driver.largestLag(),
        driver.diskWaitMillis(),
        driver.lastTerm(),
        driver.obstacle().map(this::withoutData));
  }

  /** Every peer reads reports, and an exception of the application may quote a key or a value. */
  private String withoutData(String text) {
    return node.failure()
        .map(Throwable::getCause)
        .filter(cause -> !cause.getClass().getName().startsWith("io.quorate.core."))
        .map(cause -> text.replace(cause.toString(), cause.getClass().getName() + " (see its log)"))
        .orElse(text);
  }

  private ComponentStatus describe(RaftStatus status, Optional<ComponentDetail.Driver> driver) {
    Configuration members = status.configuration();
    // A voter with a new disk gets its vote back once it has caught up.
    boolean counts =
        driver.filter(ComponentDetail.Driver::votes).isPresent()
            || !members.voters().contains(environment.self());
    ComponentDetail replica =
        new ComponentDetail.Replica(
            status.role().name().toLowerCase(Locale.ROOT),
            status.leader().map(NodeId::value),
            status.term(),
            status.commitIndex(),
            status.appliedIndex(),
            status.lastIndex(),
            ComponentStatus.names(members.voters()),
            ComponentStatus.names(members.outgoing()),
            ManagedGroupRegistry.of(environment).ownerOf(node).isPresent(),
            driver);
    ComponentStatus described =
        ComponentStatus.of(members.members(), replica)
            .with(HealthAspect.SERVING, status.leader().isPresent() && counts)
            .withFailure(node.failure().map(Throwable::getMessage).map(this::withoutData));
    return inspection.hasDiverged()
        ? described.with(HealthAspect.SERVING, false).with(HealthAspect.CAUGHT_UP, false)
        : inspection
            .tie()
            .map(reason -> described.with(HealthAspect.SERVING, HealthCondition.of(false, reason)))
            .orElse(described);
  }

  @Override
  public CompletableFuture<Report> act(String action, Report arguments) {
    return switch (action) {
      case "move-leader" ->
          (arguments.has("to")
                  ? node.transferLeadership(NodeId.of(arguments.text("to")))
                  : node.resign())
              .thenApply(done -> Report.EMPTY);
      case "change-members" ->
          members
              .change(
                  nodes(arguments, "joining"),
                  nodes(arguments, "leaving"),
                  Duration.ofMillis(arguments.number("millis")))
              .thenApply(done -> Report.EMPTY);
      case "found" -> inspection.found(nodes(arguments, "voters"));
      case "capture" -> capture(arguments.number("index"));
      case "advance" -> inspection.advance(arguments.number("index"));
      case "raise-versions" ->
          inspection.append(List.of(Proposal.raiseVersions())).thenApply(index -> Report.EMPTY);
      case "skip" ->
          inspection.skip(arguments.number("index")).thenApply(last -> Report.of("index", last));
      case "checksum" -> checksum.copy();
      default -> throw new RefusedException("a group has no action " + Text.quote(action));
    };
  }

  private CompletableFuture<Report> capture(long index) {
    checksum =
        inspection.checksumAt(index).thenApply(sum -> Report.of("index", index).with("sum", sum));
    return CompletableFuture.completedFuture(
        Report.of("passed", node.status().appliedIndex() > index));
  }

  private static List<NodeId> nodes(Report arguments, String name) {
    return arguments.texts(name).stream().map(NodeId::of).toList();
  }

  @Override
  public Optional<Recoverable> recoverable() {
    return inspection.isOfUser()
        ? Optional.of(new StateMachineRecovery(node, inspection, environment))
        : Optional.empty();
  }

  @Override
  public CompletableFuture<Long> restore(InputStream in, Report arguments) {
    return recoverable()
        .map(machine -> machine.replace(in, arguments))
        .orElseGet(() -> restore(in));
  }
}
