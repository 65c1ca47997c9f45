package io.quorate.replication.parameters.node;

import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.replication.parameters.core.ParameterJobSettings;
import io.quorate.replication.parameters.core.ParameterRequest;
import io.quorate.replication.parameters.core.ParameterResponse;
import io.quorate.replication.parameters.core.SlotAssignmentPlan;
import io.quorate.replication.parameters.core.SlotRoutingTable;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.training.TrainingException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;

/**
 * Fetches rows and submits gradients, whichever nodes hold the rows. Failed requests are repeated
 * with the next plan until the work is cancelled. Owned by its event loop.
 */
public final class RowClient {
  /** Limit for one message: small enough to share a connection. */
  private static final int MESSAGE_BYTES = 512 << 10;

  private final ParameterJobSettings job;
  private final EventLoop loop;
  private final ParameterMessenger messenger;
  private final PlanLookup plans;

  RowClient(
      ParameterJobSettings job, EventLoop loop, ParameterMessenger messenger, PlanLookup plans) {
    this.job = job;
    this.loop = loop;
    this.messenger = messenger;
    this.plans = plans;
  }

  /**
   * One computation of a shard. It belongs to the term of the rows in which it began: a new leader
   * resets the rows, and would take its gradients for proof that earlier ones are missing.
   */
  public static final class Computation {
    private final long step;
    private final int shard;
    private final BooleanSupplier cancelled;

    /** Negative until this node has a plan. Owned by the event loop. */
    private long term = -1;

    /** {@code cancelled} returns true once the result is no longer needed. */
    public Computation(long step, int shard, BooleanSupplier cancelled) {
      this.step = step;
      this.shard = shard;
      this.cancelled = cancelled;
    }

    private boolean isOf(SlotAssignmentPlan plan) {
      term = term < 0 ? plan.term() : term;
      return term == plan.term();
    }
  }

  /** The work that completes {@code done}. */
  private abstract class Task {
    final CompletableFuture<Void> done = new CompletableFuture<>();
    final BooleanSupplier given;

    /** The number of rows or slots still missing. */
    int left;

    /**
     * Creates a task that ends early once {@code given} returns true, because its result is no
     * longer needed.
     */
    Task(BooleanSupplier given) {
      this.given = given;
    }

    /** Empty for a task that also works when no steps are taken. */
    Optional<Computation> computation() {
      return Optional.empty();
    }

    /** Processes a part according to the current plan. */
    abstract void attempt(int[] part);

    final void begin(int[] all) {
      left = all.length;
      attemptNow(all);
    }

    private void attemptNow(int[] part) {
      SlotAssignmentPlan plan = plans.routes().plan;
      if (computation().filter(its -> !its.isOf(plan)).isPresent()) {
        over();
      } else if (left == 0) {
        done.complete(null);
      } else if (computation().isPresent() && !plan.problem().isEmpty()) {
        refused(plan.problem());
      } else {
        attempt(part);
      }
    }

    final void completed(int count) {
      left -= count;
      if (left == 0) {
        done.complete(null);
      }
    }

    final void refused(String reason) {
      done.completeExceptionally(new TrainingException(reason));
    }

    final void over() {
      done.completeExceptionally(new CancellationException("the result is no longer needed"));
    }

    /** Retries a part, once there may be another plan. */
    final void again(int[] part) {
      if (part.length == 0 || done.isDone()) {
        return;
      }
      if (given.getAsBoolean()) {
        over();
        return;
      }
      plans.refresh().thenRun(() -> attemptNow(part));
    }
  }

  /**
   * Fills in the values as needed for {@code work}.
   *
   * @param keys the keys of each table
   * @param values the array for each table, in the order of its keys
   */
  public CompletableFuture<Void> fetch(long[][] keys, float[][] values, Computation work) {
    CompletableFuture<?>[] all = new CompletableFuture<?>[job.tables()];
    for (int t = 0; t < all.length; t++) {
      int table = t;
      Read read =
          new Read(table, keys[t], values[t], work.cancelled) {
            @Override
            Optional<Computation> computation() {
              return Optional.of(work);
            }

            @Override
            ParameterRequest question(long[] keys) {
              return new ParameterRequest.Fetch(work.term, work.step, table, keys);
            }
          };
      all[t] = read.done;
      loop.execute(() -> read.begin(IntStream.range(0, read.keys.length).toArray()));
    }
    return CompletableFuture.allOf(all);
  }

  /** Fills in the values as of {@code snapshot}; fails once {@code given} returns true. */
  CompletableFuture<Void> look(
      int table, long[] keys, float[] values, SnapshotId snapshot, BooleanSupplier given) {
    Read read =
        new Read(table, keys, values, given) {
          @Override
          ParameterRequest question(long[] some) {
            return new ParameterRequest.Look(snapshot, table, some);
          }
        };
    loop.execute(() -> read.begin(IntStream.range(0, keys.length).toArray()));
    return read.done;
  }

  /**
   * Finds the rows that differ between {@code from} and {@code to}, and adds them to {@code
   * changed}; fails once {@code given} returns true.
   */
  CompletableFuture<Void> renew(
      int table,
      long[] keys,
      SnapshotId from,
      SnapshotId to,
      Map<Long, float[]> changed,
      BooleanSupplier given) {
    int width = job.table(table).width;
    Read read =
        new Read(table, keys, new float[0], given) {
          @Override
          ParameterRequest question(long[] some) {
            return new ParameterRequest.Renew(from, to, table, some);
          }

          @Override
          boolean accept(ParameterResponse answer, int[] places) {
            if (!(answer instanceof ParameterResponse.Renewed renewed)) {
              return false;
            }
            int at = 0;
            for (int i = renewed.changed().nextSetBit(0);
                i >= 0;
                i = renewed.changed().nextSetBit(i + 1)) {
              changed.put(keys[places[i]], Arrays.copyOfRange(renewed.floats(), at, at + width));
              at += width;
            }
            return true;
          }
        };
    loop.execute(() -> read.begin(IntStream.range(0, keys.length).toArray()));
    return read.done;
  }

  /** Reads rows of one table; its parts are indexes of keys. */
  private abstract class Read extends Task {
    private final int width;
    private final long[] keys;
    private final float[] values;

    Read(int table, long[] keys, float[] values, BooleanSupplier given) {
      super(given);
      this.width = job.table(table).width;
      this.keys = keys;
      this.values = values;
    }

    abstract ParameterRequest question(long[] keys);

    /** Stores the answer for the keys at {@code places}; false if it contains no rows. */
    boolean accept(ParameterResponse answer, int[] places) {
      if (!(answer instanceof ParameterResponse.Values found)) {
        return false;
      }
      for (int i = 0; i < places.length; i++) {
        found.floats().get(i * width, values, places[i] * width, width);
      }
      return true;
    }

    @Override
    void attempt(int[] part) {
      SlotRoutingTable routes = plans.routes();
      if (!routes.isOpen()) {
        again(part);
        return;
      }
      List<NodeId> nodes = routes.sources();
      int[][] places = bySource(part, routes);
      again(places[nodes.size()]);
      int most = Math.max(1, MESSAGE_BYTES / (Float.BYTES * width));
      for (int n = 0; n < nodes.size(); n++) {
        for (int from = 0; from < places[n].length; from += most) {
          int to = Math.min(places[n].length, from + most);
          ask(nodes.get(n), Arrays.copyOfRange(places[n], from, to));
        }
      }
    }

    private int[][] bySource(int[] part, SlotRoutingTable routes) {
      int[] sources = new int[part.length];
      int[] counts = new int[routes.sources().size() + 1];
      for (int i = 0; i < part.length; i++) {
        sources[i] = routes.source(job.slotOf(keys[part[i]]));
        counts[sources[i]]++;
      }
      int[][] places = new int[counts.length][];
      Arrays.setAll(places, source -> new int[counts[source]]);
      for (int i = part.length - 1; i >= 0; i--) {
        places[sources[i]][--counts[sources[i]]] = part[i];
      }
      return places;
    }

    private void ask(NodeId node, int[] places) {
      long[] some = new long[places.length];
      Arrays.setAll(some, i -> keys[places[i]]);
      messenger
          .ask(node, question(some))
          .whenComplete((answer, failure) -> {
            if (accept(answer, places)) {
              completed(places.length);
              return;
            }
            switch (answer) {
              case null -> again(places);
              case ParameterResponse.Refused(String reason) -> refused(reason);
              case ParameterResponse.Over() -> over();
              case ParameterResponse.Planned _,
                  ParameterResponse.Values _,
                  ParameterResponse.Taken _,
                  ParameterResponse.Later _,
                  ParameterResponse.Part _,
                  ParameterResponse.Written _,
                  ParameterResponse.Renewed _,
                  ParameterResponse.Described _,
                  ParameterResponse.Scanned _ ->
                  again(places);
            }
          });
    }
  }

  /**
   * Submits the gradients of a shard; completes once all owners of all slots have them. Owners of
   * slots without a gradient are notified as well.
   */
  public CompletableFuture<Void> add(
      SlotGradientEncoder gradients, Computation work, double weight) {
    Add add = new Add(gradients, work, weight);
    loop.execute(() -> add.begin(IntStream.range(0, job.slots).toArray()));
    return add.done;
  }

  /** Submits gradients; its parts are slots. */
  private final class Add extends Task {
    private final SlotGradientEncoder gradients;
    private final Computation work;
    private final double weight;

    /**
     * For each slot, the current attempt, and the number of owners that have not accepted it yet.
     */
    private final int[] attempts = new int[job.slots];

    private final int[] open = new int[job.slots];

    Add(SlotGradientEncoder gradients, Computation work, double weight) {
      super(work.cancelled);
      this.gradients = gradients;
      this.work = work;
      this.weight = weight;
    }

    @Override
    Optional<Computation> computation() {
      return Optional.of(work);
    }

    @Override
    void attempt(int[] part) {
      SlotRoutingTable routes = plans.routes();
      if (!routes.isOpen()) {
        again(part);
        return;
      }
      Map<NodeId, List<Integer>> byNode = new TreeMap<>();
      for (int slot : part) {
        List<NodeId> owners = routes.owners(slot);
        attempts[slot]++;
        open[slot] = owners.size();
        owners.forEach(node -> byNode.computeIfAbsent(node, key -> new ArrayList<>()).add(slot));
      }
      byNode.forEach((node, slots) -> {
        for (int from = 0; from < slots.size(); ) {
          int to = gradients.fitting(slots, from, MESSAGE_BYTES);
          send(routes, node, slots.subList(from, to));
          from = to;
        }
      });
    }

    private void send(SlotRoutingTable routes, NodeId node, List<Integer> slots) {
      int[] now = slots.stream().mapToInt(slot -> attempts[slot]).toArray();
      ParameterRequest question =
          gradients.question(work.term, routes.epoch, work.step, work.shard, weight, slots);
      messenger
          .ask(node, question)
          .whenComplete((answer, failure) -> {
            if (answer instanceof ParameterResponse.Refused refused) {
              refused(refused.reason());
              return;
            }
            IntStream.Builder once = IntStream.builder();
            for (int i = 0; i < now.length; i++) {
              int slot = slots.get(i);
              if (attempts[slot] != now[i]) {
                // Another attempt is running.
                continue;
              }
              if (!(answer instanceof ParameterResponse.Taken)) {
                attempts[slot]++;
                once.add(slot);
              } else if (--open[slot] == 0) {
                completed(1);
              }
            }
            again(once.build().toArray());
          });
    }
  }
}
