package io.quorate.examples.calls;

import static io.quorate.examples.calls.Node.LIMIT;
import static io.quorate.examples.calls.Node.NAME;
import static io.quorate.examples.calls.Node.TABLE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.election.DistributedLock;
import io.quorate.consensus.election.LeaderElection;
import io.quorate.consensus.raft.Raft;
import io.quorate.consensus.raft.RaftClient;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardedStore;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.SharedCounter;
import io.quorate.consensus.store.SharedSemaphore;
import io.quorate.consensus.store.Transaction;
import io.quorate.consensus.topic.ReplicatedTopics;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import io.quorate.core.membership.Membership;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.parameters.Lookup;
import io.quorate.replication.parameters.ParameterReader;
import io.quorate.replication.parameters.ParameterStore;
import io.quorate.replication.parameters.ReaderOptions;
import io.quorate.replication.quorum.QuorumStore;
import io.quorate.replication.quorum.Session;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingWorker;
import java.io.ByteArrayInputStream;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/**
 * Checks two rules for each public method of each component. After a close, a call neither throws
 * nor hangs. A call uses its arguments as they were when it was made. The methods are found by
 * reflection, so new methods are checked too; each call gets its own simulation.
 */
class PublicCallsTest {
  private static final Duration SETTLING = Duration.ofSeconds(10);

  /** Calls whose futures may succeed after a close, because they have no work left. */
  private static final Set<String> MAY_SUCCEED =
      Set.of(
          "ready",
          "ended",
          "shutdown",
          "leave",
          "CheckpointStore.whenArchived",
          "Coordination.drain",
          "LeaderElection.resign",
          // Only creates a topic on the caller's bus.
          "ParameterStore.announce",
          "SharedLimit.acquire");

  /** Calls that encode some hundred items at a time, to bound their memory, and say so. */
  private static final Set<String> BULK = Set.of("putAll", "getAll");

  private record Component(String name, Class<?> type, Function<Node, Object> open) {
    Stream<Method> methods() {
      return Stream.of(type.getMethods())
          .filter(method -> method.getDeclaringClass() != Object.class && !method.isSynthetic())
          .filter(method -> !Modifier.isStatic(method.getModifiers()))
          .filter(method -> !method.isAnnotationPresent(Deprecated.class))
          .sorted(Comparator.comparing(this::nameOf));
    }

    String nameOf(Method method) {
      return Stream.of(method.getParameterTypes())
          .map(parameter -> parameter.getSimpleName())
          .collect(Collectors.joining(", ", name + "." + method.getName() + "(", ")"));
    }
  }

  private interface Rule {
    void check(Component component, Method method) throws Exception;
  }

  private static final List<Component> COMPONENTS =
      List.of(
          component(Raft.class, Node::raft),
          component(RaftNode.class, Node::group),
          component(RaftClient.class, Node::client),
          component(ConsistentStore.class, Node::store),
          component(AgreedValue.class, node -> node.store().item(new byte[1])),
          component(
              Transaction.class, node -> node.store().transaction().put(new byte[1], new byte[1])),
          component(ShardedStore.class, Node::shardedStore),
          component(Coordination.class, Node::coordination),
          component(NodeList.class, node -> node.coordination().nodes()),
          component(DistributedLock.class, node -> node.coordination().lock(NAME)),
          component(SharedSemaphore.class, node -> node.coordination().semaphore(NAME, 2)),
          component(SharedCounter.class, node -> node.coordination().counter(NAME)),
          component(
              SharedLimit.class, node -> node.opened(node.coordination().limit(NAME, 10, LIMIT))),
          component(
              LeaderElection.class, node -> node.opened(node.coordination().election(NAME, LIMIT))),
          component(ReplicatedTopics.class, Node::topics),
          new Component("ReplicatedTopics as MessageBus", MessageBus.class, Node::topics),
          component(MessageBus.class, Node::bus),
          component(QuorumStore.class, Node::quorumStore),
          component(Session.class, node -> node.quorumStore().session(10)),
          component(EventualStore.class, Node::eventualStore),
          component(MergingStore.class, Node::mergingStore),
          component(CheckpointStore.class, Node::checkpoints),
          component(ParameterStore.class, node -> node.tables(node.environment)),
          component(
              ParameterReader.class,
              node -> node.opened(node.tables(node.environment).reader(ReaderOptions.defaults()))),
          component(Membership.class, Node::membership));

  private static Component component(Class<?> type, Function<Node, Object> open) {
    return new Component(type.getSimpleName(), type, open);
  }

  @TestFactory
  Stream<DynamicTest> calls_fail_in_order_after_the_environment_has_closed() {
    return each(method -> true, (component, method) -> checkAfterClose(component, method, true));
  }

  @TestFactory
  Stream<DynamicTest> calls_fail_in_order_after_the_component_has_closed() {
    return each(method -> true, (component, method) -> checkAfterClose(component, method, false));
  }

  @TestFactory
  Stream<DynamicTest> calls_read_no_argument_after_they_have_returned() {
    return each(ValidArguments::takesMutableInput, PublicCallsTest::checkInputs);
  }

  @TestFactory
  Stream<DynamicTest> factories_read_no_argument_after_they_have_returned() {
    return COMPONENTS.stream().map(each -> dynamicTest(each.name(), () -> checkOpening(each)));
  }

  private static Stream<DynamicTest> each(Predicate<Method> chosen, Rule rule) {
    return COMPONENTS.stream()
        .flatMap(component ->
            component
                .methods()
                .filter(chosen.and(Predicate.not(PublicCallsTest::blocks)))
                .map(method -> test(rule, component, method)));
  }

  /** No thread can block in a simulation. These calls await a future that is checked here. */
  private static boolean blocks(Method method) {
    return method.getName().matches("(run|call)With(Lock|Permits)");
  }

  /** Maven reports dynamic tests by number, so the failure names the call. */
  private static DynamicTest test(Rule rule, Component component, Method method) {
    String name = component.nameOf(method);
    return dynamicTest(
        name,
        () -> {
          try {
            rule.check(component, method);
          } catch (Exception | AssertionError e) {
            throw new AssertionError(name + ": " + e.getMessage(), e);
          }
        });
  }

  private static void checkAfterClose(Component component, Method method, boolean environment)
      throws Exception {
    try (Node node = new Node()) {
      Object target = component.open().apply(node);
      AutoCloseable owner = node.newest();
      Object[] arguments = new ValidArguments(node, component.type(), target).of(method);
      if (environment) {
        node.simulation.node(Node.SELF).stop();
      } else {
        owner.close();
      }
      node.simulation.run(SETTLING);

      Object result = call(method, target, arguments);

      if (result instanceof CompletableFuture<?> future) {
        node.simulation.runUntil(future::isDone, LIMIT);
        String name = method.getName();
        requireFailure(
            future,
            MAY_SUCCEED.contains(name) || MAY_SUCCEED.contains(component.name() + "." + name));
      } else if (result instanceof Registration registration) {
        registration.close();
      }
      node.simulation.run(SETTLING);
    }
  }

  private static void requireFailure(CompletableFuture<?> done, boolean maySucceed) {
    Throwable failure = done.<Throwable>handle((value, problem) -> problem).join();
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause == null && !maySucceed) {
      throw new AssertionError("succeeds");
    }
    if (cause != null && !(cause instanceof OperationException)) {
      throw new AssertionError("fails with " + cause, cause);
    }
  }

  private static void checkInputs(Component component, Method method) throws Exception {
    try (Node node = new Node()) {
      Object target = component.open().apply(node);
      node.inputs.clearLateReads();
      if (BULK.contains(method.getName())) {
        node.inputs.allowLateReadsOfArrays();
      }

      Object result =
          call(method, target, new ValidArguments(node, component.type(), target).of(method));
      node.inputs.change();

      if (result instanceof AgreedValue<?> item) {
        node.await(item.read());
      } else if (result instanceof Transaction<?, ?> transaction) {
        node.await(transaction.commit());
      }
      node.simulation.run(SETTLING);
      node.inputs.requireNoLateRead();
    }
  }

  private static void checkOpening(Component component) {
    try (Node node = new Node()) {
      assertThat(component.open().apply(node)).isInstanceOf(component.type());
      node.inputs.change();

      node.simulation.run(SETTLING);
      node.inputs.requireNoLateRead();
    }
  }

  private static Object call(Method method, Object target, Object[] arguments)
      throws IllegalAccessException {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw new AssertionError("throws " + e.getCause(), e.getCause());
    }
  }

  // The arrays of the following calls pass through no codec of the caller.

  @Test
  void a_message_keeps_the_payload_that_it_was_created_with() {
    byte[] payload = {1};
    Message message = Message.of(payload);
    payload[0] = 2;

    assertThat(message.bytes()).isEqualTo(new byte[] {1});
  }

  @Test
  void a_raft_client_asks_the_question_that_it_was_called_with() {
    try (Node node = new Node()) {
      node.group();
      Environment outside = node.simulation.environment(NodeId.of("client"));
      RaftClient<byte[], byte[]> client =
          RaftClient.open(outside, "echo", node.members(), Codec.BYTES, Codec.BYTES);
      byte[] question = {1};

      CompletableFuture<RaftClient.Answer> answer = client.ask(question, Read.LINEARIZABLE);
      question[0] = 2;

      assertThat(node.await(answer).bytes()).isEqualTo(new byte[] {1});
    }
  }

  @Test
  void a_parameter_store_looks_up_the_keys_that_it_was_called_with() {
    try (Node node = new Node()) {
      ParameterStore tables = trainedTables(node);

      checkLookup(node, keys -> tables.lookup(TABLE, keys, LIMIT));
    }
  }

  @Test
  void a_parameter_reader_looks_up_the_keys_that_it_was_called_with() {
    try (Node node = new Node()) {
      ParameterReader reader = trainedTables(node).reader(ReaderOptions.defaults());

      checkLookup(node, keys -> reader.lookup(TABLE, keys, LIMIT));
    }
  }

  private static void checkLookup(Node node, Function<long[], CompletableFuture<Lookup>> lookup) {
    long[] keys = {1};
    CompletableFuture<Lookup> found = lookup.apply(keys);
    keys[0] = 2;

    assertThat(node.await(found).values()).containsExactly(10f);
  }

  /** Tables in which key 1 has the row 10, and key 2 the row 20. */
  private static ParameterStore trainedTables(Node node) {
    Environment worker = node.simulation.environment(NodeId.of("worker"));
    ParameterStore tables = node.tables(node.environment);
    byte[] rows = "1,10\n2,20\n".getBytes(StandardCharsets.UTF_8);
    tables.importRows(TABLE, () -> new ByteArrayInputStream(rows));
    IdleModel model = new IdleModel();
    TrainingWorker.staged(worker, Node.JOB, node.tables(worker).gradients(model), model)
        .parameters(1)
        .master(Node.SELF)
        .open();
    node.await(
        TrainingMaster.builder(node.environment, Node.JOB, Optimizer.sgd(0.1))
            .term(1)
            .initial(new float[1])
            .steps(2)
            .checkpoints(tables.lead(1, node.checkpoints()))
            .open()
            .report());
    return tables;
  }

  /** Breaks each rule once. */
  private record Faulty(Node node) {
    public void throwing() {
      throw new IllegalStateException("closed");
    }

    public CompletableFuture<Void> hanging() {
      return new CompletableFuture<>();
    }

    public CompletableFuture<Void> succeeding() {
      return CompletableFuture.completedFuture(null);
    }

    public CompletableFuture<Void> failing() {
      return CompletableFuture.failedFuture(new IllegalStateException("closed"));
    }

    public void encoding(Object key) {
      node.simulation.at(Duration.ZERO, () -> node.inputs.codec().encode((byte[]) key));
    }

    public void copying(Collection<NodeId> members) {
      node.simulation.at(Duration.ZERO, () -> List.copyOf(members));
    }
  }

  @Test
  void control_each_kind_of_fault_is_found() {
    Component faulty = component(Faulty.class, Faulty::new);
    Function<String, Method> method =
        name -> faulty.methods().filter(each -> each.getName().equals(name)).findAny().get();

    assertThatThrownBy(() -> checkAfterClose(faulty, method.apply("throwing"), true))
        .hasMessageStartingWith("throws");
    assertThatThrownBy(() -> checkAfterClose(faulty, method.apply("hanging"), true))
        .hasMessageContaining("not within");
    assertThatThrownBy(() -> checkAfterClose(faulty, method.apply("succeeding"), true))
        .hasMessage("succeeds");
    assertThatThrownBy(() -> checkAfterClose(faulty, method.apply("failing"), true))
        .hasMessageStartingWith("fails with");
    assertThatThrownBy(() -> checkInputs(faulty, method.apply("encoding")))
        .hasMessageStartingWith("an array was read");
    assertThatThrownBy(() -> checkInputs(faulty, method.apply("copying")))
        .hasMessageStartingWith("a collection was read");
  }
}
