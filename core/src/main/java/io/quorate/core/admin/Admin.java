package io.quorate.core.admin;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.MetricsRegistry;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.RefusedException;
import io.quorate.core.Registration;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.identity.ActiveTransport;
import io.quorate.core.identity.Identity;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.BulkTraffic;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.remote.Traffic;
import io.quorate.core.rights.ClientFacingHandler;
import io.quorate.core.rights.PeerAuthorizer;
import io.quorate.core.status.ClusterSurvey;
import io.quorate.core.status.HealthEvaluator;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.core.transport.Request;
import io.quorate.core.transport.Transport;
import io.quorate.core.transport.rpc.ListeningStatusSource;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The reports and actions of one node. The library's components register themselves, so every
 * application serves them on its transport, without code and without another port. Thread-safe.
 *
 * <p>Every peer that the transport admits may read reports. Actions, including those that read
 * values, are for operators: the peers that the file of rights, {@link #allow} or the system
 * property {@code quorate.operators} names. Without TLS and without such a file, they are all peers
 * of a node that listens on a loopback address.
 */
public final class Admin {
  private static final Logger log = LoggerFactory.getLogger(Admin.class);
  private static final String SERVICE = "quorate.admin";
  private static final String EXPIRY = "transport_certificate_expiry_seconds";
  private static final String INVALID = "quorate.invalid";
  private static final int HALF_REASON_LENGTH = 490;
  private static final Duration TIMEOUT = Duration.ofMillis(1_500);

  private final Environment environment;
  private final Scope scope;
  private final ComponentRegistry components;
  private final ProbeEvaluator probes;
  private final BackupTransferTable transfers;
  private final ActiveTransport transport;
  private volatile PeerChannel channel;

  /** Empty on a node without files, and in a simulation. */
  private final Optional<ClusterIdNegotiator> storeIdentity;

  private final PeerAuthorizer rights;

  /** An answer for an HTTP server. */
  public record Page(int status, String contentType, String body) {}

  private Admin(Environment environment, Identity identity, PeerAuthorizer rights) {
    this.environment = environment;
    EventLoop loop = environment.eventLoop("admin");
    this.scope = new Scope(loop, environment.clock(), "admin service");
    this.components = new ComponentRegistry(environment, scope, identity, rights);
    this.probes = new ProbeEvaluator(environment.self(), components, this::surveyFrom);
    this.transfers = new BackupTransferTable(environment, scope);
    this.rights = rights;
    this.transport = ActiveTransport.of(environment);
    transport.follow(next -> serveOn(next, loop));
    this.storeIdentity =
        identity.hasDirectory()
            ? Optional.of(new ClusterIdNegotiator(environment, loop, components, identity))
            : Optional.empty();
    if (transport.current().certificateExpiry().isPresent()) {
      environment.metrics().describe(EXPIRY, "End of the certificate's validity, since 1970.");
      environment
          .metrics()
          .gauge(
              EXPIRY, () -> transport.current().certificateExpiry().orElseThrow().getEpochSecond());
    }
  }

  private void serveOn(Transport next, EventLoop loop) {
    if (channel != null) {
      channel.close();
    }
    channel = PeerChannel.open(environment, next, SERVICE, loop, new Requests());
  }

  /** The service of a node. */
  public static Admin of(Environment environment) {
    return environment.shared(
        Admin.class,
        () -> new Admin(environment, Identity.of(environment), PeerAuthorizer.of(environment)));
  }

  /** Lets the peers with these names run actions; their certificates prove the names. */
  public void allow(Collection<NodeId> names) {
    rights.allow(names);
  }

  /**
   * Shows {@code component} to operators, in place of an earlier one with this kind and name.
   *
   * @param name the same on all nodes
   * @return removes the component when closed
   */
  public Registration register(String kind, String name, Operable component) {
    Registration registration =
        components.register(
            Text.requireName("kind", kind),
            Objects.requireNonNull(name, "name"),
            Objects.requireNonNull(component, "component"));
    if (!kind.equals("node")) {
      storeIdentity.ifPresent(ClusterIdNegotiator::lookSoon);
    }
    return registration;
  }

  /**
   * Calls {@code listener} with {@code KIND/NAME} and the component, for each present and later
   * component whose nodes can change. The listener runs on the registering thread.
   */
  public Registration listen(BiConsumer<String, Operable.Movable> listener) {
    return listen(listener, title -> {});
  }

  /** As {@link #listen(BiConsumer)}, and calls {@code closed} when such a component leaves. */
  public Registration listen(
      BiConsumer<String, Operable.Movable> listener, Consumer<String> closed) {
    return components.listen(
        Objects.requireNonNull(listener, "listener"), Objects.requireNonNull(closed, "closed"));
  }

  /** The report of this node and its {@code components}. */
  public CompletableFuture<Report> report() {
    return ReplyFuture.of(environment, components.report());
  }

  /**
   * The reports of all {@code nodes} that the components name; needs no quorum. The {@code state}
   * of a node is {@code up}, or {@code silent} if it is unreachable. The field {@code gaps} lists
   * the components that some of their members do not serve.
   *
   * @param maxWait the time after which a node counts as unreachable
   */
  public CompletableFuture<Report> gather(Duration maxWait) {
    if (maxWait.isNegative() || maxWait.isZero()) {
      throw new IllegalArgumentException("maxWait must be positive, was " + maxWait);
    }
    return ReplyFuture.of(environment, gatherNow(maxWait));
  }

  private CompletableFuture<Report> gatherNow(Duration maxWait) {
    return survey(maxWait).thenApply(StatusReportCodec::encodeSurvey).thenApply(Report::from);
  }

  private CompletableFuture<ClusterSurvey> survey(Duration maxWait) {
    return scope.call(() ->
        new NodeReportCollector(self(), node -> send(node, "report", Report.EMPTY, maxWait)).run());
  }

  private CompletableFuture<ClusterSurvey> surveyFrom(NodeId node) {
    return node.equals(self())
        ? survey(TIMEOUT)
        : send(node, "gather", Report.EMPTY, TIMEOUT.multipliedBy(8))
            .thenApply(all -> StatusReportCodec.survey(all.toMap(), node.value()));
  }

  private NodeId self() {
    return environment.self();
  }

  /**
   * Sends a request to the service of {@code node}.
   *
   * @param action {@code report}, {@code gather}, or an action of the component that the fields
   *     {@code kind} and {@code name} of {@code arguments} select. A report may be limited to one
   *     {@code kind}
   */
  public CompletableFuture<Report> ask(
      NodeId node, String action, Report arguments, Duration timeout) {
    return ReplyFuture.of(environment, send(node, action, arguments, timeout));
  }

  private CompletableFuture<Report> send(
      NodeId node, String action, Report arguments, Duration timeout) {
    Report request = arguments.with("action", action);
    int answerBytes = BackupTransferTable.answerBytes(action, request);
    Traffic traffic = answerBytes > 0 ? Traffic.BULK : Traffic.CONTROL;
    if (traffic == Traffic.BULK) {
      BulkTraffic.recallDistance(environment, node);
    }
    return node.equals(self())
        ? scope.call(() -> answer(node, request, () -> false))
        : channel
            .request(node, ReportFormat.encode(request), timeout, traffic, answerBytes)
            .thenApply(ReportFormat::decodeAnswer)
            .thenApply(Admin::requireValid);
  }

  private static Report requireValid(Report answer) {
    if (answer.has(INVALID)) {
      throw new IllegalArgumentException(answer.text(INVALID));
    }
    return answer;
  }

  /**
   * Answers a GET request of any HTTP server. Probes have status 200 or 503, and unknown paths 404.
   *
   * <ul>
   *   <li>{@code /live}: no error has stopped a component, so this node needs no restart.
   *   <li>{@code /ready}: this node may take traffic. In a cluster, it waits for its data until the
   *       first positive answer; afterwards only its own trouble counts, such as reads that fail.
   *       {@code /ready?exclude=quorum} ignores a lost contact with the coordination group.
   *   <li>{@code /can-stop}: all data keeps its quorum without this node, and other nodes have its
   *       writes. Asks all nodes.
   *   <li>{@code /health}: every component serves on this node, and every store has a quorum. Asks
   *       all nodes.
   *   <li>{@code /metrics} and {@code /report} describe this node, and {@code /cluster} all nodes.
   * </ul>
   *
   * <p>The body of a failed probe has the component in its first line, and the reason in the next.
   * {@code /health} also fails if a training job has been waiting for too long.
   *
   * <p>After a start, {@code /ready} waits for only ten seconds for a store that other nodes have
   * not opened, and with {@code exclude=data} for no data. Later, it fails if the node has known no
   * leader of the coordination group for 6 s, or if its linearizable reads have failed for 6 s
   * while another node serves. During a change of the nodes, both limits are 60 s. It also fails if
   * a write or sync is 30 s overdue, unless the disks of all members hang, and if a component other
   * than a store is not ready. Without a cluster, every component that does not serve fails it.
   *
   * <p>A disk hangs once a write or sync is 10 s overdue; large syncs get more time. {@code doctor}
   * then names the disk, and {@code /can-stop} does not rely on it. Probes write nothing, so an
   * idle node notices a hung disk only with its next write.
   *
   * <p>{@code /can-stop} fails if the node needs more than ten seconds to send the writes that it
   * had acknowledged before the question. It ignores a component that needs the application's code
   * once some node has kept that component closed for 30 s.
   *
   * @param path may end with a query
   */
  public CompletableFuture<Page> page(String path) {
    return ReplyFuture.of(environment, render(path));
  }

  private CompletableFuture<Page> render(String path) {
    String[] parts = path.split("\\?", 2);
    return switch (parts[0]) {
      case "/live" -> probe(probes.live().thenApply(found -> found.or(this::notListening)), "live");
      case "/ready" -> ready(parts.length == 1 ? "" : parts[1]);
      case "/can-stop" -> probe(probes.canStop(), "can stop");
      case "/health" -> probe(probes.health(), "ready");
      case "/report" -> report().thenApply(Admin::json);
      case "/cluster" -> gather(TIMEOUT).thenApply(Admin::json);
      case "/metrics" -> metrics();
      default -> CompletableFuture.completedFuture(text(404, "no such page"));
    };
  }

  private CompletableFuture<Page> ready(String query) {
    Set<HealthEvaluator.Check> excluded;
    try {
      excluded = ProbeEvaluator.excludedBy(query);
    } catch (IllegalArgumentException e) {
      return CompletableFuture.completedFuture(text(400, e.getMessage()));
    }
    return probe(probes.ready(excluded), "ready");
  }

  private CompletableFuture<Page> probe(
      CompletableFuture<Optional<String>> objection, String fine) {
    return objection.thenApply(found -> text(found.isEmpty() ? 200 : 503, found.orElse(fine)));
  }

  private Optional<String> notListening() {
    return transport.current() instanceof ListeningStatusSource listening
        ? listening.whyNotListening()
        : Optional.empty();
  }

  private CompletableFuture<Page> metrics() {
    if (!(environment.metrics() instanceof MetricsRegistry registry)) {
      return CompletableFuture.completedFuture(text(404, "the application exports the metrics"));
    }
    StringBuilder body = new StringBuilder();
    try {
      registry.writePrometheus(body);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
    return CompletableFuture.completedFuture(
        new Page(200, "text/plain; version=0.0.4; charset=utf-8", body.toString()));
  }

  private static Page json(Report report) {
    return new Page(200, "application/json", report.toJson());
  }

  private static Page text(int status, String line) {
    return new Page(status, "text/plain; charset=utf-8", line + "\n");
  }

  /** On the loop. */
  private CompletableFuture<Report> answer(NodeId from, Report request, BooleanSupplier cancelled) {
    String action = request.text("action");
    if (action.equals("report")) {
      // Earlier releases ignore these fields, and send a plain report of their own.
      if (request.has("of")) {
        Report relayed = Report.of("handoff", request.flag("handoff"));
        return send(
            NodeId.of(request.text("of")),
            action,
            relayed,
            WriteHandoffScheduler.TIMEOUT.multipliedBy(2));
      } else if (request.flag("handoff")) {
        return components.reportAfterHandoff();
      }
      return request.flag("read")
          ? components.tryRead(true).thenCompose(tried -> components.report(request.text("kind")))
          : components.report(request.text("kind"));
    } else if (action.equals("gather")) {
      long millis = request.has("millis") ? request.number("millis") : TIMEOUT.toMillis();
      return gatherNow(Duration.ofMillis(Math.max(1, Math.min(60_000, millis))));
    }
    Optional<String> objection = objection(from);
    if (objection.isPresent()) {
      audit(from, request, "refused");
      throw new RefusedException(objection.get());
    }
    if (BackupTransferTable.continues(action)) {
      return transfers.resume(from, action, request, cancelled);
    }
    // A long action is logged at once too, since the node may end before the action does.
    audit(from, request, "begun");
    return CompletableFuture.completedFuture(request)
        .thenCompose(asked -> act(from, action, asked))
        .whenComplete((result, failure) -> audit(from, request, outcomeOf(failure)));
  }

  private static String outcomeOf(Throwable failure) {
    return failure == null
        ? "done"
        : OperationException.hadNoEffect(failure) ? "refused" : "failed";
  }

  /** Names no keys or values, which may be personal data. */
  private static void audit(NodeId from, Report request, String outcome) {
    String target =
        Stream.of("node", "successor", "lock", "topic", "group", "entry", "model")
            .filter(field -> !request.text(field).isEmpty())
            .map(field -> " " + field + "=" + Text.quote(request.text(field)))
            .collect(
                Collectors.joining(
                    "", Text.quote(request.text("kind") + "/" + request.text("name")), ""));
    String line = "action operator={} action={} component={} outcome={}";
    if (outcome.equals("refused")) {
      log.warn(line, from, Text.quote(auditedAction(request)), target, outcome);
    } else if (isPoll(request) && !outcome.equals("failed")) {
      log.debug(line, from, Text.quote(auditedAction(request)), target, outcome);
    } else {
      log.info(line, from, Text.quote(auditedAction(request)), target, outcome);
    }
  }

  /** Returns whether a command repeats this request while it waits. It changes nothing. */
  private static boolean isPoll(Report request) {
    return request.text("kind").equals("models") && request.text("action").equals("outcome");
  }

  /** The operator's name for an action: a model is published by a restore to its registry. */
  static String auditedAction(Report request) {
    String action = request.text("action");
    return action.equals("restore") && request.text("kind").equals("models") ? "publish" : action;
  }

  private CompletableFuture<Report> act(NodeId from, String action, Report request) {
    Operable component = components.find(request.text("kind"), request.text("name"));
    return BackupTransferTable.begins(action, component)
        ? transfers.begin(from, action, component, request)
        : components.call(
            () -> component.act(action, request.with("operator", PeerAuthorizer.nameOf(from))));
  }

  private Optional<String> objection(NodeId from) {
    boolean tls = transport.current().certificateExpiry().isPresent();
    boolean open =
        !tls && transport.current().isLocal() && !rights.restricts(from) && !rights.needGrants();
    if (from.equals(self()) || rights.isOperator(from) || open) {
      return Optional.empty();
    }
    return Optional.of(
        tls || transport.current().isLocal()
            ? PeerAuthorizer.nameOf(from)
                + " is not an operator of node "
                + self()
                + "; list it in the file of rights or in -Dquorate.operators"
            : "node "
                + self()
                + " has no TLS, and runs actions only if it listens on loopback,"
                + " or with -Dquorate.operators=*");
  }

  /** The transport cuts the end of a long reason, which has the remedy. */
  private static String shortened(String reason) {
    return reason.length() <= 2 * HALF_REASON_LENGTH
        ? reason
        : Text.excerpt(reason, HALF_REASON_LENGTH)
            + " ... "
            + reason.substring(reason.length() - HALF_REASON_LENGTH);
  }

  private final class Requests implements ClientFacingHandler {
    @Override
    public void onRequest(Request request) {
      Supplier<CompletableFuture<Report>> work =
          () ->
              answer(
                  request.from(),
                  ReportFormat.decodeRequest(request.payload()),
                  request::isCancelled);
      scope.then(scope.call(work), (result, failure) -> reply(request, result, failure));
    }

    private void reply(Request request, Report result, Throwable failure) {
      if (failure instanceof RefusedException || failure instanceof MalformedException) {
        request.refuse(shortened(FailureInspector.reason(failure)));
      } else if (failure instanceof IllegalArgumentException) {
        reply(request, Report.of(INVALID, FailureInspector.reason(failure)), null);
      } else if (failure != null) {
        request.fail(shortened(FailureInspector.reason(failure)));
      } else {
        try {
          request.respond(ReportFormat.encode(result));
        } catch (IllegalArgumentException tooLarge) {
          request.fail("the answer is too large: " + tooLarge.getMessage());
        }
      }
    }
  }
}
