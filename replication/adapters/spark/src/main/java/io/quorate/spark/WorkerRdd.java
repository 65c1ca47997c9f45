package io.quorate.spark;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.TransportOptions;
import io.quorate.replication.training.TrainingWorker;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.apache.hadoop.io.NullWritable;
import org.apache.hadoop.io.Writable;
import org.apache.spark.NarrowDependency;
import org.apache.spark.Partition;
import org.apache.spark.SparkEnv;
import org.apache.spark.TaskContext;
import org.apache.spark.TaskContext$;
import org.apache.spark.broadcast.Broadcast;
import org.apache.spark.rdd.RDD;
import org.apache.spark.serializer.SerializerInstance;
import scala.Tuple2;
import scala.collection.Iterator;
import scala.collection.immutable.Seq;
import scala.jdk.javaapi.CollectionConverters;
import scala.reflect.ClassTag;

/**
 * One worker for each partition of the data. A worker may read every partition: its own, and those
 * of workers that are lost or slow. The tasks end with the job and return nothing.
 *
 * @param <E> the type of examples
 */
final class WorkerRdd<E> extends RDD<Integer> {
  private static final long serialVersionUID = 1;

  private final Job<E> job;
  private final String master;
  private final String masterAddress;
  private final long stepsPerEpoch;
  private final ClassTag<E> examples;

  /**
   * The driver's description of each partition, in Java's serial form. It may contain the rows, as
   * that of {@code parallelize} does, so a task only carries the one of its own partition.
   */
  private final Broadcast<byte[][]> descriptions;

  WorkerRdd(RDD<E> data, Job<E> job, NodeId master, Address masterAddress, long stepsPerEpoch) {
    super(data.context(), all(data), ClassTag.apply(Integer.class));
    this.job = job;
    this.master = master.value();
    this.masterAddress = masterAddress.toString();
    this.stepsPerEpoch = stepsPerEpoch;
    this.examples = data.elementClassTag();
    byte[][] descriptions =
        Arrays.stream(data.partitions()).map(WorkerRdd::serialized).toArray(byte[][]::new);
    this.descriptions = data.context().broadcast(descriptions, ClassTag.apply(byte[][].class));
  }

  private static byte[] serialized(Partition partition) {
    ByteBuffer bytes = serializer().serialize(partition, ClassTag.apply(Partition.class));
    byte[] copy = new byte[bytes.remaining()];
    bytes.get(copy);
    return copy;
  }

  /** Spark's serializer for partitions, whatever {@code spark.serializer} is. */
  private static SerializerInstance serializer() {
    return SparkEnv.get().closureSerializer().newInstance();
  }

  private static Seq<org.apache.spark.Dependency<?>> all(RDD<?> data) {
    return CollectionConverters.asScala(List.<org.apache.spark.Dependency<?>>of(new Every<>(data)))
        .toSeq();
  }

  /** The place of a worker, and the partition of the data with the same index. */
  private record Place(int index, Partition data) implements Partition {
    private static final long serialVersionUID = 1;
  }

  @Override
  public Partition[] getPartitions() {
    Partition[] data = firstParent(examples).partitions();
    Partition[] places = new Partition[data.length];
    Arrays.setAll(places, index -> new Place(index, data[index]));
    return places;
  }

  @Override
  public Iterator<Integer> compute(Partition partition, TaskContext context) {
    Place own = (Place) partition;
    // A repeated task is another worker: the master may not have noticed the end of the first one.
    String run = UUID.randomUUID().toString().substring(0, 8);
    // With TLS, tasks share the driver's certificate, and so have the rights of a member.
    NodeId self =
        NodeId.of(
            job.transport().security() instanceof Security.Tls
                ? master + ".run-" + run
                : "task-" + own.index() + "-" + run);
    NodeId leader = NodeId.of(master);
    // The worker opens the connection. The address in the job's options is the driver's.
    TransportOptions transport = job.transport().withListen(new Address("127.0.0.1", 0));
    EnvironmentOptions options =
        EnvironmentOptions.of(self, job.options().job()).withTransport(transport);
    try (Environment node = Environment.real(options)) {
      node.transport().setPeer(leader, Address.parse(masterAddress));
      long seconds = SparkEnv.get().conf().getTimeAsSeconds("spark.network.timeout", "120s");
      DriverReachabilityCheck.await(
          node, leader, Duration.ofSeconds(seconds), context::isInterrupted);
      PartitionBatchSource<E> partitions =
          new PartitionBatchSource<>(job.options().seed(), job.batchSize(), stepsPerEpoch);
      try (TrainingWorker worker =
          TrainingWorker.builder(node, job.options(), within(context, job.gradient()), partitions)
              .parameters(job.parameters())
              .master(leader)
              .open()) {
        CompletableFuture<Void> ended = worker.ended();
        partitions.serve(
            index -> read(index == own.index() ? own.data() : description(index), context),
            () -> ended.isDone() || context.isInterrupted());
        context.killTaskIfInterrupted();
        ended.get();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("the task was cancelled", e);
    } catch (ExecutionException e) {
      throw new IllegalStateException("the worker was refused: " + e.getCause().getMessage(), e);
    }
    return CollectionConverters.asScala(Collections.<Integer>emptyIterator());
  }

  private Partition description(int index) {
    return serializer()
        .deserialize(
            ByteBuffer.wrap(descriptions.value()[index]),
            Thread.currentThread().getContextClassLoader(),
            ClassTag.apply(Partition.class));
  }

  /** The worker has its own threads, on which {@code TaskContext.get()} would return null. */
  private static <E> Gradient<E> within(TaskContext task, Gradient<E> gradient) {
    return (parameters, rows, sum, step) -> {
      TaskContext$.MODULE$.setTaskContext(task);
      try {
        return gradient.compute(parameters, rows, sum, step);
      } finally {
        TaskContext$.MODULE$.unset();
      }
    };
  }

  private List<E> read(Partition data, TaskContext context) {
    List<E> rows = read(data, context, row -> row);
    if (!isOneObject(rows)) {
      return rows;
    }
    SerializerInstance serializer = SparkEnv.get().serializer().newInstance();
    return read(data, context, row -> copy(row, serializer));
  }

  private List<E> read(Partition data, TaskContext context, UnaryOperator<E> keep) {
    List<E> rows = new ArrayList<>();
    CollectionConverters.asJava(firstParent(examples).iterator(data, context))
        .forEachRemaining(row -> rows.add(keep.apply(row)));
    return rows;
  }

  /** Hadoop's readers overwrite one object with each row; a partition may have several readers. */
  private static boolean isOneObject(List<?> rows) {
    long repeats =
        IntStream.range(1, rows.size())
            .filter(i -> content(rows.get(i)) == content(rows.get(i - 1)))
            .count();
    return repeats > 0 && repeats >= 0.95 * (rows.size() - 1);
  }

  /** Spark puts the reader's key and value into a new pair for each row. */
  private static Object content(Object row) {
    return row instanceof Tuple2<?, ?> pair
            && pair._2() instanceof Writable value
            && !(value instanceof NullWritable)
        ? value
        : row;
  }

  private E copy(E row, SerializerInstance serializer) {
    try {
      return serializer.deserialize(
          serializer.serialize(row, examples),
          Thread.currentThread().getContextClassLoader(),
          examples);
    } catch (Exception e) {
      // Scala declares no checked exceptions: this may be a NotSerializableException.
      throw new IllegalStateException(
          "the data reuses one object for its rows, and Spark cannot copy it: map each "
              + row.getClass().getName()
              + " to a new object",
          e);
    }
  }

  /**
   * Each worker depends on every partition. Its own is the first, because Spark runs a task where
   * the first one is cached.
   */
  private static final class Every<T> extends NarrowDependency<T> {
    private static final long serialVersionUID = 1;

    private final int partitions;

    Every(RDD<T> data) {
      super(data);
      this.partitions = data.getNumPartitions();
    }

    @Override
    public Seq<Object> getParents(int partition) {
      List<Object> all = new ArrayList<>();
      for (int i = 0; i < partitions; i++) {
        all.add((partition + i) % partitions);
      }
      return CollectionConverters.asScala(all).toSeq();
    }
  }
}
