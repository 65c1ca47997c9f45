package io.quorate.consensus.cluster;

import io.quorate.consensus.catalog.ComponentMover;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.replica.FinalFailureClassifier;
import io.quorate.core.Lifecycle;
import io.quorate.core.Registration;
import io.quorate.core.admin.Operable;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.catalog.Spec;
import io.quorate.core.cluster.ClusterNode;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.maintenance.StoreClaims;
import io.quorate.core.maintenance.StoreOpeningCheck;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The components of a cluster that are open on this node. Each is declared in the catalog, and
 * follows the membership. Thread-safe.
 */
final class OpenComponents {
  private static final Logger log = LoggerFactory.getLogger(Cluster.class);

  private final ClusterContext context;
  private final SharedSurvey surveys;
  private final SortedMap<ComponentId, Open> open = new ConcurrentSkipListMap<>();
  private final List<ComponentStartup> startups = new CopyOnWriteArrayList<>();

  /** The last refusal of each component that the catalog has refused since it was opened. */
  private final SortedMap<ComponentId, String> refusals = new ConcurrentSkipListMap<>();

  /**
   * The check of each store of {@link Cluster#store}; empty without a {@link StoreOpeningCheck}.
   */
  private final SortedMap<String, CompletableFuture<Void>> strongChecks =
      new ConcurrentSkipListMap<>();

  /** Completes when this node is a member. */
  private final CompletableFuture<Void> joined = new CompletableFuture<>();

  /** One opening of a component. Closing it releases the component from the cluster. */
  final class Open implements Registration {
    private final ComponentId id;
    private final Lifecycle component;

    /**
     * True if the node has opened the store by itself. A problem of such a store stops no traffic.
     */
    private final boolean maintained;

    private final Deque<Registration> registrations = new ConcurrentLinkedDeque<>();

    /** Completes when the entry is stored, or the component has been closed after a refusal. */
    private final CompletableFuture<Void> declared = new CompletableFuture<>();

    private Open(ComponentId id, Lifecycle component, boolean maintained) {
      this.maintained = maintained;
      this.id = id;
      this.component = component;
    }

    boolean isMaintained() {
      return maintained;
    }

    /** Closes {@code registration} when the component is released. */
    void own(Registration registration) {
      registrations.push(registration);
      if (open.get(id) != this) {
        close();
      }
    }

    /** Makes the node's readiness wait for the entry, and then for {@code answers}. */
    void await(Supplier<CompletableFuture<?>> answers) {
      if (!maintained) {
        own(OpenComponents.this.await(id, () -> declared.thenCompose(stored -> answers.get())));
      }
    }

    private void accepted(long generation) {
      if (component instanceof ClusterNode.Component adopted) {
        adopted.onDeclared(generation);
      }
    }

    private CompletableFuture<Void> shutdown() {
      return context
          .scope()
          .blocking(context.environment().callbackExecutor(), component::shutdown)
          .thenCompose(ended -> ended.exceptionally(reportedByEnd -> null))
          .thenRun(this::close);
    }

    @Override
    public void close() {
      for (Registration next = registrations.poll(); next != null; next = registrations.poll()) {
        next.close();
      }
      open.remove(id, this);
    }
  }

  OpenComponents(ClusterContext context) {
    this.context = context;
    this.surveys = new SharedSurvey(context);
  }

  /** Begins to declare and await components. Call this once the node is a member. */
  CompletableFuture<Void> begin(StoreMaintainer maintainer) {
    return context
        .catalog()
        .begin(id -> maintainer.drop(id).thenCompose(closed -> shutdown(id)))
        .thenRun(() -> joined.complete(null));
  }

  private OptionalLong openingForMaintenance(ComponentId id) {
    return StoreClaims.of(context.environment()).openingForMaintenance(id);
  }

  boolean isOpen(ComponentId id) {
    return open.containsKey(id);
  }

  /** Returns whether the application has {@code id} open. */
  boolean isUsed(ComponentId id) {
    return Optional.ofNullable(open.get(id)).filter(its -> !its.maintained).isPresent();
  }

  /** The stores that the node has opened by itself. */
  List<ComponentId> maintained() {
    return open.values().stream().filter(Open::isMaintained).map(each -> each.id).toList();
  }

  /** Completes when {@code id} has its data on this node, or has closed. */
  CompletableFuture<Void> dataOf(ComponentId id) {
    return context
        .scope()
        .repeat(
            () ->
                Optional.ofNullable(open.get(id))
                    .map(its -> its.component.ready())
                    .orElse(CompletableFuture.allOf()),
            ComponentStartup.RULE.after(failure -> !FinalFailureClassifier.isFinal(failure)));
  }

  /**
   * Declares a component that follows the list by its own means.
   *
   * @throws IllegalStateException if it is open already
   */
  synchronized Open declare(ComponentId id, Spec spec, Lifecycle component) {
    release(id);
    OptionalLong generation = openingForMaintenance(id);
    Open added = new Open(id, component, generation.isPresent());
    if (open.putIfAbsent(id, added) != null) {
      throw new IllegalStateException(
          id.kind() + " " + id.name() + " is already open on this node");
    }
    if (added.maintained) {
      added.accepted(generation.getAsLong());
      added.declared.complete(null);
      return added;
    }
    refusals.remove(id);
    FutureCombinators.pipe(
        refusalOf(check -> check.refusalOf(id, spec))
            .thenCompose(refusal ->
                refusal.isPresent()
                    ? CompletableFuture.completedFuture(refusal)
                    : context.catalog().declare(id, spec, added::accepted))
            .thenCompose(refusal ->
                refusal.map(reason -> refuse(added, reason)).orElse(CompletableFuture.allOf())),
        added.declared);
    return added;
  }

  private CompletableFuture<Void> refuse(Open refused, String reason) {
    noteRefusal(refused.id, reason);
    return refused.shutdown();
  }

  private void noteRefusal(ComponentId id, String reason) {
    log.error("component refused by the catalog reason={}", reason);
    refusals.put(id, reason);
  }

  private CompletableFuture<Optional<String>> refusalOf(
      Function<StoreOpeningCheck, CompletableFuture<Optional<String>>> question) {
    return StoreOpeningCheck.of(context.environment())
        .map(check ->
            context
                .scope()
                .call(() -> joined)
                .thenCompose(member ->
                    context.scope().repeat(() -> question.apply(check), ComponentStartup.RULE)))
        .orElse(CompletableFuture.completedFuture(Optional.empty()));
  }

  /**
   * Checks a store of {@link Cluster#store}, unless the application also uses the group of that
   * name. A refusal that needs other nodes fails the readiness, and each later opening.
   */
  void checkStrong(String name) {
    ComponentId group = new ComponentId("group", name);
    Optional<StoreOpeningCheck> check = StoreOpeningCheck.of(context.environment());
    if (check.isEmpty() || isUsed(group)) {
      return;
    }
    check.get().requireStrong(name);
    ComponentId id = new ComponentId("store", name);
    strongChecks.computeIfAbsent(
        name,
        first ->
            refusalOf(its -> its.refusalOfStrong(name))
                .thenAccept(refusal ->
                    refusal.filter(any -> !isUsed(group)).ifPresent(it -> noteRefusal(id, it))));
    if (refusals.containsKey(id)) {
      throw new IllegalStateException(refusals.get(id));
    }
  }

  /** As {@link #declare}, for a group, which an application may follow twice or open again. */
  synchronized Open declareGroup(RaftNode<?, ?, ?> group) {
    ComponentId id = new ComponentId("group", group.group());
    Open earlier = open.get(id);
    if (earlier != null && earlier.component.equals(group)) {
      return earlier;
    } else if (earlier != null) {
      earlier.close();
    }
    Open added = declare(id, Spec.of(Spec.Data.CONSENSUS), group);
    added.own(() -> context.coordination().nodes().unfollow(group.group()));
    return added;
  }

  /** Declares {@code component}, and changes its nodes with the list. */
  synchronized Open adopt(ComponentId id, ClusterNode.Component component) {
    Spec spec = Objects.requireNonNull(component.spec(), "spec returned null");
    Optional<String> record = component.nodesRecord();
    Open added =
        declare(
            id,
            spec.withValues(
                Stream.concat(spec.values().stream(), record.stream()).toArray(String[]::new)),
            component);
    ComponentMover convergence =
        new ComponentMover(
            context.catalog(), id, component, record.map(context.coordination()::item));
    NodeList list = context.coordination().nodes();
    list.follow(id.toString(), ids -> context.nodes().describe(ids).thenCompose(convergence::to));
    added.own(() -> list.unfollow(id.toString()));
    component
        .operations()
        .ifPresent(own -> added.own(context.admin().register(id.kind(), id.name(), own)));
    return added;
  }

  /** Adopts a store that was opened on the environment, as in {@code 4aa5a810}. */
  synchronized void offer(ComponentId id, Operable.Movable store) {
    release(id);
    if (!open.containsKey(id) && openingForMaintenance(id).isEmpty()) {
      Open added = adopt(id, new MovableComponent(id, store));
      // Cluster.sharded replaces this opening, and activates the entry once the store is formed.
      context
          .scope()
          .then(
              added.declared,
              (stored, ended) -> {
                if (open.get(id) == added) {
                  activate(id, added.declared);
                }
              });
    }
  }

  /** Releases a component that came from {@link #offer}, or that the node has maintained. */
  synchronized void release(ComponentId id) {
    Optional.ofNullable(open.get(id))
        .filter(its -> its.maintained || its.component instanceof MovableComponent)
        .ifPresent(Open::close);
  }

  /** Marks {@code id} as active once it is declared and {@code formed} has completed. */
  void activate(ComponentId id, CompletableFuture<?> formed) {
    context
        .scope()
        .then(
            CompletableFuture.allOf(declarations(), formed)
                .thenCompose(done -> context.catalog().activate(id)),
            (done, ended) -> {});
  }

  /** Waits for the declaration, which would otherwise begin a new generation after the deletion. */
  private CompletableFuture<?> shutdown(ComponentId id) {
    return Optional.ofNullable(open.get(id))
        .map(its -> its.declared.thenCompose(stored -> its.shutdown()))
        .orElse(CompletableFuture.allOf());
  }

  /** Completes once the components that are open now are declared or refused. */
  CompletableFuture<Void> declarations() {
    return FutureCombinators.each(
        open.values(), each -> each.declared.exceptionally(ended -> null));
  }

  /** Makes the node's readiness wait for {@code answers}. */
  Registration await(ComponentId id, Supplier<CompletableFuture<?>> answers) {
    ComponentStartup startup = new ComponentStartup(context, surveys, id, answers);
    startups.add(startup);
    context.scope().then(joined, (member, never) -> startup.begin());
    return () -> {
      startup.cancel();
      startups.remove(startup);
    };
  }

  List<ComponentStartup> startups() {
    return List.copyOf(startups);
  }

  /** The reason for each component that the catalog has refused. */
  SortedMap<ComponentId, String> refusals() {
    return new TreeMap<>(refusals);
  }

  /** A wait for the components that are open now. It fails if the catalog has refused one. */
  Supplier<CompletableFuture<Void>> readiness() {
    List<ComponentStartup> present = startups();
    return () ->
        declarations()
            .thenCompose(declared -> FutureCombinators.each(strongChecks.values(), each -> each))
            .thenCompose(checked ->
                refusals.isEmpty()
                    ? FutureCombinators.each(present, ComponentStartup::await)
                    : CompletableFuture.failedFuture(
                        new IllegalStateException(String.join(". ", refusals.values()))));
  }
}
