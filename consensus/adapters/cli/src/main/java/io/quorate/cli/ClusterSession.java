package io.quorate.cli;

import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.Catalog;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.ComponentKinds;
import io.quorate.core.status.NodeStatus;
import io.quorate.core.status.ReportedComponent;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.core.transport.Address;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** A connection to a cluster, through the first of some nodes that answers. Its methods block. */
final class ClusterSession implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofMinutes(1);

  private static final int MAX_SETTLING_SECONDS = 15;

  private final Environment environment;
  private final String cluster;
  private final Duration silence;

  /** Returns once a future is done. */
  private final Consumer<CompletableFuture<?>> waiter;

  /**
   * The nodes at the given addresses, which take precedence over the addresses that nodes
   * advertise.
   */
  private final Set<String> contacts = new CopyOnWriteArraySet<>();

  private final Map<String, String> advertised = new TreeMap<>();
  private List<String> lastUp = List.of();

  /** Completes when all given addresses have been tried. */
  private CompletableFuture<?> visited = CompletableFuture.allOf();

  ClusterSession(
      Environment environment,
      String cluster,
      List<NodeId> contacts,
      Duration silence,
      Consumer<CompletableFuture<?>> waiter) {
    this.environment = environment;
    this.cluster = cluster;
    this.silence = silence;
    this.waiter = waiter;
    addContacts(contacts);
  }

  private void addContacts(List<NodeId> nodes) {
    nodes.forEach(node -> contacts.add(node.value()));
  }

  static ClusterSession open(
      Environment environment,
      String cluster,
      List<Address> addresses,
      Duration silence,
      Consumer<CompletableFuture<?>> waiter) {
    List<CompletableFuture<List<NodeId>>> visits =
        addresses.stream().map(environment.transport()::meet).toList();
    // A frozen node must not delay the others.
    CompletableFuture<Void> enough =
        CompletableFuture.allOf(visits.toArray(CompletableFuture<?>[]::new));
    for (CompletableFuture<List<NodeId>> visit : visits) {
      visit.whenComplete((found, never) -> {
        if (!found.isEmpty()) {
          enough.complete(null);
        }
      });
    }
    waiter.accept(enough);
    List<NodeId> found =
        visits.stream().flatMap(visit -> visit.getNow(List.of()).stream()).distinct().toList();
    if (found.isEmpty()) {
      String reasons = environment.transport().failedVisits();
      throw new RefusedException(
          "no node of cluster "
              + cluster
              + " answers at "
              + addresses
              + (reasons.isEmpty() ? ". Check the address" : ": " + reasons));
    }
    ClusterSession session = new ClusterSession(environment, cluster, found, silence, waiter);
    session.visited =
        FutureCombinators.each(visits, visit -> visit.thenAccept(session::addContacts));
    return session;
  }

  /** A session that reaches no node, for work on files. */
  static ClusterSession alone(Environment environment, Consumer<CompletableFuture<?>> waiter) {
    return new ClusterSession(environment, "", List.of(), Duration.ZERO, waiter);
  }

  /** The waiter of a real machine. */
  static void block(CompletableFuture<?> future) {
    future.handle((any, why) -> any).join();
  }

  Environment environment() {
    return environment;
  }

  String cluster() {
    return cluster;
  }

  long nowMillis() {
    return environment.clock().wallMillis();
  }

  /** The reports of all nodes, as {@code node} can collect them. */
  ClusterSurvey surveyFrom(String node) {
    Report arguments = Report.of("millis", silence.toMillis());
    return StatusReportCodec.survey(
        await(send(node, "gather", arguments, silence.multipliedBy(8))).toMap(), node);
  }

  /** The report of one node, which another node fetches if this command cannot reach it. */
  NodeStatus reportOf(String node, Report arguments) {
    try {
      return StatusReportCodec.node(await(send(node, "report", arguments, TIMEOUT)).toMap());
    } catch (RefusedException unreachable) {
      for (String contact : contacts) {
        NodeStatus relayed =
            StatusReportCodec.node(
                await(send(contact, "report", arguments.with("of", node), TIMEOUT)).toMap());
        // Earlier releases answer with their own report.
        if (relayed.name().equals(node)) {
          return relayed;
        }
      }
      throw unreachable;
    }
  }

  /** Lets {@code via} fetch the report of {@code node}. */
  CompletableFuture<Report> relay(String via, String node) {
    return send(via, "report", Report.of("of", node), TIMEOUT);
  }

  /**
   * As {@link #survey}, once the nodes have opened the stores that the application leaves closed.
   */
  ClusterSurvey settledSurvey() {
    ClusterSurvey survey = survey();
    for (int left = MAX_SETTLING_SECONDS; left > 0 && survey.awaitsMaintenance(); left--) {
      pause(Duration.ofSeconds(1));
      survey = survey();
    }
    return survey;
  }

  /** The reports of all nodes. If no contact answers, asks the nodes of the last survey. */
  ClusterSurvey survey() {
    ClusterSurvey first = firstSurvey();
    if (!knowsNoCluster(first)) {
      return first;
    }
    // A node that waits to be added knows only the initial members, which may all be gone.
    awaitFor(visited, silence);
    for (String contact : contacts) {
      try {
        ClusterSurvey other = first.isUp(contact) ? first : surveyFrom(contact);
        if (!other.isEmpty() && !knowsNoCluster(other)) {
          return learn(other);
        }
      } catch (OperationException unreachable) {
        // The first survey is the answer if no other contact knows more.
        continue;
      }
    }
    return first;
  }

  private static boolean knowsNoCluster(ClusterSurvey survey) {
    return survey
        .group(ComponentKinds.COORDINATION_GROUP.name())
        .filter(group -> !group.hasLog())
        .isPresent();
  }

  private ClusterSurvey firstSurvey() {
    RuntimeException last = null;
    for (String contact : Stream.concat(contacts.stream(), lastUp.stream()).distinct().toList()) {
      try {
        ClusterSurvey survey = surveyFrom(contact);
        if (!survey.isEmpty()) {
          return learn(survey);
        }
        last = new RefusedException(contact + " has not opened any store or topic yet");
      } catch (OperationException e) {
        last = new RefusedException(contact + " does not answer: " + e.getMessage(), e);
      }
    }
    throw last;
  }

  private ClusterSurvey learn(ClusterSurvey survey) {
    if (survey.has(PeerAuthorizer.nameOf(environment.self()))) {
      throw new RefusedException(
          "the certificate belongs to node "
              + PeerAuthorizer.nameOf(environment.self())
              + "; use one of your own");
    }
    for (NodeStatus node : survey.up()) {
      String name = node.name();
      String address = node.address().orElseThrow();
      if (!contacts.contains(name) && !address.equals(advertised.put(name, address))) {
        environment.transport().setPeer(NodeId.of(name), Address.parse(address));
      }
    }
    lastUp = survey.up().stream().map(NodeStatus::name).toList();
    return survey;
  }

  /** The cluster on a node that has a catalog, and is in contact with the leader if any is. */
  static ReportedComponent catalogHolder(ClusterSurvey survey) {
    return survey.parts(ComponentKinds.CLUSTER).stream()
        .min(
            Comparator.comparingInt(part ->
                survey
                    .group(ComponentKinds.COORDINATION_GROUP.name())
                    .map(group -> group.rank(part.node()))
                    .orElse(0)))
        .orElseThrow(() -> new RefusedException("no node has a catalog; it needs a Cluster"));
  }

  /** Reads the catalog linearizably. */
  Catalog catalog(ClusterSurvey survey) {
    return StatusReportCodec.catalog(act(catalogHolder(survey), "catalog", Report.EMPTY).toMap())
        .orElseThrow(
            () -> new RefusedException("the catalog is of a newer release than this command"));
  }

  /** Runs an action of a component on its node. */
  Report act(ReportedComponent part, String action, Report arguments) {
    return await(begin(part, action, arguments, TIMEOUT));
  }

  CompletableFuture<Report> begin(
      ReportedComponent part, String action, Report arguments, Duration timeout) {
    return send(
        part.node(),
        action,
        arguments.with("kind", part.kind()).with("name", part.name()),
        timeout);
  }

  /**
   * Names the {@code members} to the new {@code node}, which would refuse them if it has TLS and
   * knows none of them.
   *
   * @return the reason why the node has not learned them; empty after a success, or without TLS
   */
  Optional<String> introduce(
      ReportedComponent list, List<String> members, String node, Address address) {
    if (environment.transport().certificateExpiry().isEmpty()) {
      return Optional.empty();
    }
    environment.transport().suggestPeer(NodeId.of(node), address);
    Report arguments =
        Report.of("members", members).with("kind", list.kind()).with("name", list.name());
    return await(
        send(node, "introduce", arguments, silence)
            .handle((done, failure) -> Optional.ofNullable(failure).map(FailureInspector::reason)));
  }

  private CompletableFuture<Report> send(
      String node, String action, Report arguments, Duration timeout) {
    return Admin.of(environment).ask(NodeId.of(node), action, arguments, timeout);
  }

  <T> T await(CompletableFuture<T> future) {
    waiter.accept(future);
    try {
      return future.join();
    } catch (CompletionException e) {
      throw FailureInspector.cause(e) instanceof RuntimeException cause ? cause : e;
    }
  }

  void pause(Duration time) {
    awaitFor(new CompletableFuture<>(), time);
  }

  /** Returns whether {@code future} is done after at most {@code time}. */
  boolean awaitFor(CompletableFuture<?> future, Duration time) {
    CompletableFuture<Void> either = new CompletableFuture<>();
    environment.eventLoop("admin").schedule(time.toNanos(), () -> either.complete(null));
    future.whenComplete((any, why) -> either.complete(null));
    waiter.accept(either);
    return future.isDone();
  }

  @Override
  public void close() {
    environment.close();
  }
}
