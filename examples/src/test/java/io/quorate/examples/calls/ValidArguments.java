package io.quorate.examples.calls;

import io.quorate.consensus.coordination.NodeList;
import io.quorate.consensus.raft.Configuration;
import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.sharded.ShardOptions;
import io.quorate.consensus.store.WatchOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.membership.MembershipListener;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.StartPosition;
import io.quorate.core.pubsub.SubscribeOptions;
import io.quorate.core.pubsub.Subscriber;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.replication.checkpoint.CheckpointId;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import io.quorate.replication.eventual.MergingStore;
import io.quorate.replication.parameters.ParameterTable;
import io.quorate.replication.parameters.ReaderOptions;
import io.quorate.replication.parameters.RowGradientFunction;
import io.quorate.replication.quorum.Consistency;
import io.quorate.replication.quorum.PlacementChange;
import io.quorate.replication.quorum.ReadOptions;
import io.quorate.replication.quorum.WriteOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Creates valid arguments for the methods of a component, from the types of the parameters. */
final class ValidArguments {
  /** More keys than a bulk operation begins at once. */
  private static final int MANY = 300;

  private static final Consumer<Object> CONSUMER = event -> {};
  private static final BiConsumer<Object, Object> VISITOR = (key, value) -> {};
  private static final Function<Object, Object> WORK = any -> CompletableFuture.completedFuture(1);
  private static final Callable<InputStream> SOURCE = InputStream::nullInputStream;
  private static final Executor DIRECT = Runnable::run;
  private static final Subscriber SUBSCRIBER = delivery -> {};
  private static final MembershipListener LISTENER = event -> {};
  private static final NodeList.Component FOLLOWER = nodes -> CompletableFuture.completedFuture(1);
  private static final MergingStore.Change<byte[]> CHANGE = (value, actor) -> new byte[] {2};

  private final Node node;
  private final Map<Class<?>, Callable<Object>> byType = new HashMap<>();

  ValidArguments(Node node, Class<?> type, Object component) {
    this.node = node;
    addValues();
    addCallbacks();
    byType.put(Object.class, node.inputs::array);
    byType.put(byte[].class, node.inputs::array);
    byType.put(WatchOptions.class, () -> WatchOptions.key(node.inputs.array()));
    byType.put(RaftNode.class, node::group);
    byType.put(MessageBus.class, node::bus);
    byType.put(CheckpointStore.class, node::checkpoints);
    byType.put(CheckpointInfo.class, node::savedCheckpoint);
    byType.put(CheckpointId.class, () -> node.savedCheckpoint().id());
    byType.put(OutputStream.class, () -> new ByteArrayOutputStream());
    byType.put(InputStream.class, () -> backupOf(type, component));
  }

  private void addValues() {
    add(int.class, 1);
    add(long.class, 1L);
    add(long[].class, new long[] {1});
    add(String.class, Node.NAME);
    add(Duration.class, Duration.ofSeconds(5));
    add(LocalTime.class, LocalTime.NOON);
    add(ZoneId.class, ZoneOffset.UTC);
    add(Codec.class, Codec.STRING);
    add(Read.class, Read.LINEARIZABLE);
    add(Configuration.class, Configuration.of(List.of(Node.SELF)));
    add(ShardOptions.class, Node.SHARDS);
    add(Message.class, Message.of("text"));
    add(TopicOptions.class, TopicOptions.of(TopicKind.MEMORY));
    add(SubscribeOptions.class, SubscribeOptions.defaults());
    add(StartPosition.class, new StartPosition.Earliest());
    add(BusOptions.class, BusOptions.defaults());
    add(ReadOptions.class, ReadOptions.at(Consistency.ONE));
    add(WriteOptions.class, WriteOptions.at(Consistency.ONE));
    add(PlacementChange.class, PlacementChange.add(other(0)));
    add(ParameterTable.class, Node.TABLE);
    add(ReaderOptions.class, ReaderOptions.defaults());
  }

  private void addCallbacks() {
    add(Consumer.class, CONSUMER);
    add(BiConsumer.class, VISITOR);
    add(Function.class, WORK);
    add(Callable.class, SOURCE);
    add(Executor.class, DIRECT);
    add(Subscriber.class, SUBSCRIBER);
    add(MembershipListener.class, LISTENER);
    add(NodeList.Component.class, FOLLOWER);
    add(MergingStore.Change.class, CHANGE);
    add(SaveProgress.class, SaveProgress.NONE);
    add(RowGradientFunction.class, new IdleModel());
  }

  private void add(Class<?> type, Object value) {
    byType.put(type, () -> value);
  }

  /** Returns whether {@code method} takes a collection, or a key or value that is an array. */
  static boolean takesMutableInput(Method method) {
    List<Class<?>> mutable = List.of(Object.class, Collection.class, Map.class, WatchOptions.class);
    return Stream.of(method.getParameterTypes()).anyMatch(mutable::contains);
  }

  Object[] of(Method method) throws Exception {
    Object[] arguments = new Object[method.getParameterCount()];
    for (int i = 0; i < arguments.length; i++) {
      String generic = method.getGenericParameterTypes()[i].getTypeName();
      arguments[i] = of(method.getParameterTypes()[i], generic, i);
    }
    return arguments;
  }

  private Object of(Class<?> type, String generic, int position) throws Exception {
    if (type == NodeId.class) {
      return other(position);
    }
    if (type == Collection.class && generic.contains("NodeId")) {
      return node.inputs.list(List.of(position == 0 ? Node.SELF : other(position)));
    }
    if (type == Collection.class) {
      return node.inputs.list(Stream.generate(node.inputs::array).limit(MANY).toList());
    }
    if (type == Supplier.class && generic.contains("ListedNode")) {
      return (Supplier<List<?>>) List::of;
    }
    if (type == Map.class) {
      return map(generic);
    }
    if (!byType.containsKey(type)) {
      throw new AssertionError("add a value of " + generic + " to ValidArguments");
    }
    return byType.get(type).call();
  }

  private static NodeId other(int position) {
    return NodeId.of("other" + position);
  }

  private Object map(String generic) {
    if (generic.contains("ShardSource")) {
      return node.inputs.map(Map.of(Node.NAME, ShardSource.of(new byte[1])));
    }
    if (generic.contains("String")) {
      return node.inputs.map(Map.of(Node.NAME, "text"));
    }
    Map<byte[], byte[]> entries = new LinkedHashMap<>();
    for (int i = 0; i < MANY; i++) {
      entries.put(node.inputs.array(), node.inputs.array());
    }
    return node.inputs.map(entries);
  }

  private InputStream backupOf(Class<?> type, Object store) throws ReflectiveOperationException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Object written = type.getMethod("backup", OutputStream.class).invoke(store, out);
    node.await((CompletableFuture<?>) written);
    return new ByteArrayInputStream(out.toByteArray());
  }
}
