package io.quorate.replication.parameters.node;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.future.FutureCombinators;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SlotRoutingTable;
import io.quorate.replication.training.TrainingException;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;

/**
 * Imports the initial rows of a table before the first step. Reads them a few at a time, and sends
 * each to all owners of its slot. If slots move meanwhile, the import restarts, since a new owner
 * may have taken its copy too early. Owned by its event loop; the user's stream is read on another
 * thread.
 */
final class RowImport {
  private static final int BATCH_BYTES = 256 << 10;

  /** Attempts for one batch, each after a new plan. */
  private static final int ATTEMPTS = 1_000;

  private final ParameterJobSettings job;
  private final int table;
  private final long step;
  private final Callable<InputStream> source;
  private final EventLoop loop;
  private final ParameterMessenger messenger;
  private final PlanLookup plans;
  private final Executor thread;
  private final CompletableFuture<Long> done = new CompletableFuture<>();
  private RowCsvCodec.Input input;
  private long epoch;
  private long rows;
  private int failures;

  /**
   * Creates an import.
   *
   * @param step the next step
   * @param source opens the rows, more than once if they have to be read again
   */
  RowImport(
      ParameterJobSettings job,
      int table,
      long step,
      Callable<InputStream> source,
      EventLoop loop,
      ParameterMessenger messenger,
      PlanLookup plans,
      Executor thread) {
    this.job = job;
    this.table = table;
    this.step = step;
    this.source = source;
    this.loop = loop;
    this.messenger = messenger;
    this.plans = plans;
    this.thread = thread;
  }

  /** Starts the import; completes with the number of rows. */
  CompletableFuture<Long> begin() {
    plans
        .refresh()
        .thenAccept(routes -> {
          epoch = routes.epoch;
          rows = 0;
          read(true);
        });
    return done;
  }

  private void read(boolean first) {
    int width = job.table(table).width;
    thread.execute(() -> {
      try {
        if (first) {
          input = new RowCsvCodec.Input(source.call(), width);
        }
        RowCsvCodec.Batch batch =
            input.next(Math.max(1, BATCH_BYTES / (Long.BYTES + Float.BYTES * width)));
        if (batch.keys().length == 0) {
          input.close();
        }
        loop.execute(() -> hand(batch));
      } catch (Exception | Error e) {
        // The user's stream has failed.
        close();
        done.completeExceptionally(
            new TrainingException(
                "rows of table " + job.table(table).table.name() + ": " + FailureInspector.text(e),
                e));
      }
    });
  }

  private void close() {
    try {
      if (input != null) {
        input.close();
      }
    } catch (IOException e) {
      // The import has failed already.
      return;
    }
  }

  private void hand(RowCsvCodec.Batch batch) {
    if (batch.keys().length == 0) {
      plans.refresh().thenAccept(this::end);
      return;
    }
    SlotRoutingTable routes = plans.routes();
    if (!routes.isOpen()) {
      again(batch, "the rows are not settled");
      return;
    }
    Map<NodeId, List<Integer>> byNode = new TreeMap<>();
    for (int i = 0; i < batch.keys().length; i++) {
      for (NodeId owner : routes.owners(job.slotOf(batch.keys()[i]))) {
        byNode.computeIfAbsent(owner, node -> new ArrayList<>()).add(i);
      }
    }
    List<CompletableFuture<String>> all = new ArrayList<>();
    byNode.forEach((node, places) ->
        all.add(
            messenger
                .ask(node, question(routes, batch, places))
                .handle((answer, failure) ->
                    answer instanceof ParameterResponse.Taken
                        ? ""
                        : node + ": " + (failure == null ? answer : failure))));
    FutureCombinators.values(all)
        .thenAccept(answers -> {
          List<String> problems = answers.stream().filter(text -> !text.isEmpty()).toList();
          if (problems.isEmpty()) {
            failures = 0;
            rows += batch.keys().length;
            read(false);
          } else {
            again(batch, problems.toString());
          }
        });
  }

  private ParameterRequest question(
      SlotRoutingTable routes, RowCsvCodec.Batch batch, List<Integer> places) {
    int width = job.table(table).width;
    long[] keys = places.stream().mapToLong(i -> batch.keys()[i]).toArray();
    float[] values = new float[keys.length * width];
    IntStream.range(0, keys.length)
        .forEach(
            i -> System.arraycopy(batch.values(), places.get(i) * width, values, i * width, width));
    return new ParameterRequest.Put(routes.plan.term(), Math.max(0, step - 1), table, keys, values);
  }

  private void again(RowCsvCodec.Batch batch, String reason) {
    String problem = plans.routes().plan.problem();
    if (++failures == ATTEMPTS || !problem.isEmpty()) {
      thread.execute(this::close);
      done.completeExceptionally(
          new TrainingException(
              "rows of table "
                  + job.table(table).table.name()
                  + " rejected: "
                  + (problem.isEmpty() ? reason : problem)));
    } else {
      plans.refresh().thenRun(() -> hand(batch));
    }
  }

  private void end(SlotRoutingTable now) {
    if (!now.plan.problem().isEmpty()) {
      done.completeExceptionally(new TrainingException(now.plan.problem()));
    } else if (now.epoch == epoch && now.isOpen()) {
      done.complete(rows);
    } else {
      begin();
    }
  }
}
