package io.quorate.spark;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.transport.Address;
import io.quorate.core.transport.TransportOptions;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingReport;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.apache.spark.FutureAction;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaRDD;
import org.apache.spark.rdd.AsyncRDDActions;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.jdk.javaapi.FutureConverters;

/**
 * Trains a model on the executors of a Spark cluster. The master runs beside the driver. Each task
 * is a worker, and its data is a partition.
 *
 * <p>The tasks are ordinary ones, not those of a barrier stage. If an executor is lost, the others
 * take over its partition and go on; a barrier would stop them all and wait for as many executors
 * as before. The master has the state, so no step is lost.
 *
 * <p>Rows are kept in memory, so each task needs more of it if there are fewer task slots than
 * partitions. Hadoop's readers reuse one object for all rows; the job copies such rows, or fails if
 * it cannot. The gradient may use broadcasts, accumulators and {@code TaskContext.get()}. A task
 * fails if it cannot reach the driver within {@code spark.network.timeout} of its start.
 */
public final class SparkTraining {
  private static final Logger log = LoggerFactory.getLogger(SparkTraining.class);
  private static final NodeId MASTER = NodeId.of("driver");

  /** Tasks that are still waiting for a slot after the training are cancelled after this time. */
  private static final long END_SECONDS = 10;

  private SparkTraining() {}

  /**
   * Trains until the job is over, and returns its report. The result depends only on the partitions
   * and their order, provided that Spark computes the same rows each time; {@code cache()} avoids
   * that work.
   *
   * @param data one partition for each shard of the job
   * @param master creates the master on the given node, for example {@code
   *     TrainingMaster.builder(node, options, optimizer).initial(parameters).steps(1_000)}
   * @throws IllegalArgumentException if the number of partitions is not that of the shards, if
   *     there are no rows, or if the master has another job name
   * @throws ExecutionException if the training or its Spark job has failed, with the reason. The
   *     Spark job is over then
   */
  public static <E> TrainingReport run(
      JavaRDD<E> data, Job<E> job, Function<Environment, MasterBuilder> master)
      throws ExecutionException, InterruptedException {
    int shards = job.options().shards();
    if (data.getNumPartitions() != shards) {
      throw new IllegalArgumentException(
          "data must have "
              + shards
              + " partitions, one for each shard, has "
              + data.getNumPartitions()
              + ": repartition("
              + shards
              + ")");
    }
    long steps = stepsPerEpoch(data, job.batchSize());
    // In local mode the tasks are in this process, and Spark's host name may lead nowhere.
    boolean local = data.context().isLocal();
    TransportOptions transport =
        local ? job.transport() : behindSpark(job.transport(), data.context().getConf());
    EnvironmentOptions options =
        job.driver(EnvironmentOptions.of(MASTER, job.options().job()).withTransport(transport));
    try (Environment node = Environment.real(options);
        TrainingMaster running = master.apply(node).open()) {
      if (!running.options().job().equals(job.options().job())) {
        throw new IllegalArgumentException(
            "the master must be built with Job.options(): its job is "
                + running.options().job()
                + ", expected "
                + job.options().job());
      }
      DriverReachabilityCheck.serve(node);
      Address address = local ? node.transport().address() : node.transport().advertised();
      return train(running.report(), new WorkerRdd<>(data.rdd(), job, node.self(), address, steps));
    } catch (CancellationException e) {
      throw new ExecutionException("the training was cancelled", e);
    }
  }

  /** Listens where Spark's driver does, and is reached by the name that Spark gives executors. */
  static TransportOptions behindSpark(TransportOptions transport, SparkConf spark) {
    if (!transport.listen().host().equals(TransportOptions.defaults().listen().host())) {
      return transport;
    }
    String host = withoutBrackets(spark.get("spark.driver.host"));
    String bind = withoutBrackets(spark.get("spark.driver.bindAddress", host));
    return transport
        .withListen(new Address(bind, transport.listen().port()))
        .withAdvertise(transport.advertise().orElse(host));
  }

  /** Spark writes IPv6 addresses in brackets. */
  private static String withoutBrackets(String host) {
    return host.replaceAll("[\\[\\]]", "");
  }

  /** Runs the workers until the report is there, and cancels them if there will be none. */
  private static TrainingReport train(
      CompletableFuture<TrainingReport> report, WorkerRdd<?> workers)
      throws ExecutionException, InterruptedException {
    FutureAction<Object> tasks =
        new AsyncRDDActions<>(workers, workers.elementClassTag()).countAsync();
    CompletableFuture<Object> ended = FutureConverters.asJava(tasks).toCompletableFuture();
    try {
      awaitFirst(report, ended);
      TrainingReport result = report.get();
      awaitEnd(ended);
      return result;
    } finally {
      if (!ended.isDone()) {
        tasks.cancel();
      }
    }
  }

  /** A master may refuse to start, and its workers would wait for it without end. */
  private static void awaitFirst(CompletableFuture<?> report, CompletableFuture<?> tasks)
      throws ExecutionException, InterruptedException {
    try {
      CompletableFuture.anyOf(report, tasks).get();
    } catch (ExecutionException e) {
      if (!report.isDone()) {
        throw sparkFailure(e.getCause());
      }
    }
  }

  private static void awaitEnd(CompletableFuture<Object> ended) throws InterruptedException {
    try {
      ended.get(END_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException e) {
      log.info("training finished, cancelling the remaining tasks");
    } catch (ExecutionException e) {
      log.warn("training finished, but its Spark job failed", e.getCause());
    }
  }

  private static ExecutionException sparkFailure(Throwable cause) {
    return new ExecutionException("the Spark job has failed: " + cause.getMessage(), cause);
  }

  /** The number of batches of the largest partition; smaller ones add nothing at the end. */
  private static long stepsPerEpoch(JavaRDD<?> data, int batchSize)
      throws ExecutionException, InterruptedException {
    if (batchSize < 1) {
      throw new IllegalArgumentException("batchSize must be at least 1, was " + batchSize);
    }
    List<Long> sizes;
    try {
      sizes =
          data.mapPartitions(
                  rows -> {
                    long count = 0;
                    for (; rows.hasNext(); rows.next()) {
                      count++;
                    }
                    return List.of(count).iterator();
                  })
              .collect();
    } catch (Exception e) {
      // Scala declares no checked exceptions: this may be a SparkException or an interrupt.
      if (e instanceof InterruptedException interrupt) {
        throw interrupt;
      }
      throw sparkFailure(e);
    }
    long largest = sizes.stream().mapToLong(size -> size).max().orElse(0);
    if (largest == 0) {
      throw new IllegalArgumentException(
          "data must have rows, all of its " + sizes.size() + " partitions are empty");
    }
    return (largest + batchSize - 1) / batchSize;
  }
}
