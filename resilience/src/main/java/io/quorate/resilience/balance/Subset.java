package io.quorate.resilience.balance;

import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * The part of the replicas that one of many clients calls, so that connections do not grow with
 * clients times replicas. Clients and replicas lie evenly on the same ring; each client calls what
 * lies in its arc, the replicas at the ends in part. All arcs together cover the ring equally
 * often: every replica gets the same load, whatever the numbers. While most of a client's replicas
 * are unavailable, its arc doubles until half of the replicas in it are available.
 *
 * <p>The ring is sorted by the text of the targets, so the order in which a registry names them does
 * not matter. Targets that are equal by identity, such as client objects, stay in the given order,
 * which must then be the same for all clients.
 *
 * <p>All clients must agree on {@code clientCount}.
 *
 * @param clientIndex which of the clients this is, in {@code [0, clientCount)}
 * @param clientCount how many clients there are
 * @param minReplicas replicas' worth of load to spread over, at least; 1 or more
 * @see <a href="https://twitter.github.io/finagle/guide/ApertureLoadBalancers.html">Finagle,
 *     deterministic aperture</a>
 */
public record Subset(int clientIndex, int clientCount, int minReplicas) {
  /** Calls all replicas. */
  public static final Subset ALL = new Subset(0, 1, Integer.MAX_VALUE);

  /** Overlaps that exist by rounding alone. */
  private static final double NOTHING = 1e-9;

  /** The result of {@link Object#toString}, which differs between processes. */
  private static final Pattern IDENTITY = Pattern.compile("[A-Z][\\w$/]*@[0-9a-f]{4,8}\\b");

  public Subset {
    Check.atLeast("clientCount", 1, clientCount);
    if (clientIndex < 0 || clientIndex >= clientCount) {
      throw new IllegalArgumentException(
          "clientIndex must be in [0, " + clientCount + "), was " + clientIndex);
    }
    Check.atLeast("minReplicas", 1, minReplicas);
  }

  /** For each replica, how much of it this client calls, 0 to 1. */
  double[] shares(List<? extends Replica<?>> replicas) {
    double[] shares = new double[replicas.size()];
    long callable = replicas.stream().filter(replica -> replica.weight() > 0).count();
    if (callable <= minReplicas) {
      Arrays.fill(shares, 1);
      return shares;
    }
    double total = replicas.stream().mapToDouble(Replica::weight).sum();
    // Whole steps of one client's width, so that the arcs of all clients cover the ring evenly.
    long steps = (long) Math.ceil((double) minReplicas / callable * clientCount - NOTHING);
    double from = (double) clientIndex / clientCount;
    double to = (double) (clientIndex + steps) / clientCount;
    double begin = 0;
    for (int i : order(replicas)) {
      double width = replicas.get(i).weight() / total;
      double end = begin + width;
      double overlap = overlap(from, to, begin, end) + overlap(from, to, begin + 1, end + 1);
      shares[i] = overlap <= width * NOTHING ? 0 : Math.min(1, overlap / width);
      begin = end;
    }
    return shares;
  }

  /** The positions of the replicas in the order of their targets' texts. */
  static int[] order(List<? extends Replica<?>> replicas) {
    String[] texts = new String[replicas.size()];
    for (int i = 0; i < texts.length; i++) {
      Object target = replicas.get(i).target();
      texts[i] = target.toString();
      // The text of an object with a state, such as a client, may change or differ between callers.
      if (target.hashCode() == System.identityHashCode(target)
          || IDENTITY.matcher(texts[i]).find()) {
        return IntStream.range(0, texts.length).toArray();
      }
    }
    return IntStream.range(0, texts.length)
        .boxed()
        .sorted(Comparator.comparing(i -> texts[i]))
        .mapToInt(i -> i)
        .toArray();
  }

  private static double overlap(double from, double to, double begin, double end) {
    return Math.max(0, Math.min(to, end) - Math.max(from, begin));
  }
}
