package io.quorate.replication.eventual;

import io.quorate.core.OperationException;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.sim.SimNode;
import io.quorate.replication.crdt.GCounter;
import java.time.Duration;
import java.util.random.RandomGenerator;

/**
 * Three members that count, under faults and with users' code that fails at random: codecs, changes
 * and merge functions throw exceptions and errors, and return null. After the failures end, all
 * members must agree on a count that includes every acknowledged step and no refused one.
 */
public final class MergingCampaign {
  private static final int KEYS = 3;
  private static final Duration LOAD = Duration.ofSeconds(12);

  /** Thrown only by users' code. */
  private static final class Whim extends RuntimeException {
    private Whim() {
      super("a whim of the user's code");
    }
  }

  private final EventualCluster<MergingStore<String, GCounter>> cluster;
  private final RandomGenerator random;
  private final int[] acknowledged = new int[KEYS];
  private final int[] unknown = new int[KEYS];

  /** The number of failures per thousand calls of users' code. */
  private int whims = 100;

  private AssertionError broken;

  private MergingCampaign(long seed) {
    cluster =
        new EventualCluster<>(
            seed,
            (environment, members) ->
                MergingStore.open(
                    environment,
                    members,
                    Codec.STRING,
                    new Whimsical(),
                    GCounter.ZERO,
                    (a, b) -> whim(a.merge(b)),
                    EventualCluster.OPTIONS));
    random = cluster.simulation.random("campaign");
  }

  /** Runs {@code arguments[1]} seeds, starting with {@code arguments[0]}. */
  public static void main(String[] arguments) {
    long first = Long.parseLong(arguments[0]);
    long count = Long.parseLong(arguments[1]);
    long steps = 0;
    for (long seed = first; seed < first + count; seed++) {
      steps += run(seed);
    }
    System.out.println(count + " seeds, " + steps + " steps acknowledged");
  }

  /** Runs one seed; throws an {@link AssertionError} if a guarantee is violated. */
  public static int run(long seed) {
    MergingCampaign campaign = new MergingCampaign(seed);
    try {
      return campaign.run();
    } catch (AssertionError e) {
      throw new AssertionError("seed " + seed + ": " + e.getMessage(), e);
    } finally {
      campaign.cluster.close();
    }
  }

  /** Returns {@code value}, or sometimes fails. */
  private <T> T whim(T value) {
    if (random == null || random.nextInt(1_000) >= whims) {
      return value;
    }
    return switch (random.nextInt(3)) {
      case 0 -> null;
      case 1 -> throw new Whim();
      default -> throw new StackOverflowError("of the user's code");
    };
  }

  private final class Whimsical implements Codec<GCounter> {
    @Override
    public void write(ByteWriter out, GCounter value) {
      GCounter.CODEC.write(out, value);
    }

    @Override
    public GCounter read(ByteReader in) {
      return whim(GCounter.CODEC.read(in));
    }
  }

  private int run() {
    long endNanos = cluster.simulation.nowNanos() + LOAD.toNanos();
    load(endNanos);
    load(endNanos);
    harm(endNanos);
    cluster.simulation.run(LOAD.plusSeconds(2));
    whims = 0;
    cluster.healAll();
    cluster.simulation.run(Duration.ofSeconds(15));
    if (broken != null) {
      throw broken;
    }
    int steps = 0;
    for (int key = 0; key < KEYS; key++) {
      long count = countOf(0, key);
      if (count < acknowledged[key] || count > acknowledged[key] + unknown[key]) {
        throw new AssertionError(
            "counted "
                + count
                + ", acknowledged "
                + acknowledged[key]
                + ", unknown "
                + unknown[key]);
      }
      if (countOf(1, key) != count || countOf(2, key) != count) {
        throw new AssertionError("members differ in k" + key);
      }
      steps += acknowledged[key];
    }
    return steps;
  }

  private long countOf(int node, int key) {
    return cluster.await(cluster.store(node).get("k" + key)).value();
  }

  private void load(long endNanos) {
    cluster.simulation.at(
        Duration.ofNanos(1 + random.nextLong(30_000_000)),
        () -> {
          if (cluster.simulation.nowNanos() >= endNanos) {
            return;
          }
          int node = random.nextInt(3);
          if (cluster.isOpen(node)) {
            step(cluster.nodes.get(node).service().join(), random.nextInt(KEYS));
          }
          load(endNanos);
        });
  }

  private void step(MergingStore<String, GCounter> store, int key) {
    unknown[key]++;
    store
        .update("k" + key, (count, actor) -> whim(count.add(actor, 1)))
        .whenComplete((count, failure) -> {
          Throwable cause = failure == null ? null : FailureInspector.cause(failure);
          if (cause == null) {
            unknown[key]--;
            acknowledged[key]++;
          } else if (cause instanceof OperationException operation) {
            unknown[key] -= operation.mayHaveTakenEffect() ? 0 : 1;
          } else if (cause instanceof Whim
              || cause instanceof StackOverflowError
              || cause instanceof NullPointerException) {
            unknown[key]--;
          } else if (broken == null) {
            broken = new AssertionError("a change failed in another way", cause);
          }
        });
  }

  private void harm(long endNanos) {
    cluster.simulation.at(
        Duration.ofMillis(50 + random.nextInt(600)),
        () -> {
          if (cluster.simulation.nowNanos() >= endNanos) {
            return;
          }
          int node = random.nextInt(3);
          SimNode<?> its = cluster.nodes.get(node);
          switch (random.nextInt(5)) {
            case 0 -> cluster.simulation.network().isolate(cluster.ids.get(node));
            case 1 -> its.crash();
            case 2 -> its.kill();
            case 3 -> its.pause(Duration.ofMillis(1 + random.nextInt(1_500)));
            default -> cluster.simulation.network().heal();
          }
          cluster.simulation.at(
              Duration.ofMillis(random.nextInt(1_000)),
              () -> cluster.nodes.forEach(SimNode::restart));
          harm(endNanos);
        });
  }
}
