package io.quorate.compatibility;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.consensus.coordination.SharedLimit;
import io.quorate.consensus.store.ConsistentStore;
import io.quorate.consensus.store.Versioned;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import io.quorate.core.codec.Codec;
import java.time.Duration;
import java.time.LocalTime;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A limit with used permits, two daily jobs and the list of nodes.
 *
 * <p>The jobs begin in a time zone that is a day behind the zone in which they continue, so a run
 * is due without waiting. The writer finishes that run for one job and misses it for the other. A
 * job whose record is lost does not run either, so the missed run proves that records are read.
 */
final class StoredCoordination {
  private static final ZoneOffset ZONE = ZoneOffset.ofHours(12);

  /** The time in which both jobs are stored, before their first run is due. */
  private static final Duration UNTIL_DUE = Duration.ofSeconds(15);

  private static final String FINISHED = "finished";
  private static final String MISSED = "missed";
  private static final long PERMITS = 100;
  private static final long USED = 60;

  /** The time for which a request for too many permits waits. */
  private static final Duration REFUSAL = Duration.ofSeconds(2);

  private StoredCoordination() {}

  static void write(Coordination shared, Acknowledged acknowledged) throws InterruptedException {
    Services.await(shared.nodes().add(Data.D, Services.PATIENCE));
    Components.require(acquire(shared, "used", USED, Services.PATIENCE), "no permits");

    LocalTime time = LocalTime.now(ZONE).plus(UNTIL_DUE).withNano(0);
    acknowledged.note("daily", time);
    for (String job : List.of(FINISHED, MISSED)) {
      Registration first = shared.daily(job, time, ZONE, run -> {});
      Components.await(() -> lastRun(shared, job).isPresent(), "job " + job + " is not stored");
      first.close();
    }
    Optional<String> before = lastRun(shared, FINISHED);
    shared.daily(FINISHED, time, ZONE, run -> {});
    Components.await(() -> !lastRun(shared, FINISHED).equals(before), "the run has not ended");
  }

  /** Reads the release's record of a job, since no callback reports that a run is stored. */
  private static Optional<String> lastRun(Coordination shared, String job) {
    byte[] prefix = Codec.STRING.encode("daily/");
    ConsistentStore<String, String> jobs = shared.all().view(prefix, Codec.STRING, Codec.STRING);
    return Services.await(jobs.get(job)).map(Versioned::value);
  }

  private static boolean acquire(Coordination shared, String name, long permits, Duration wait) {
    SharedLimit limit = shared.limit(name, PERMITS, Duration.ofDays(1));
    return Services.await(limit.acquire(permits, wait));
  }

  static void check(Coordination shared, List<String[]> notes) throws InterruptedException {
    String[] daily = notes.stream().filter(note -> note[0].equals("daily")).toList().get(0);
    LocalTime time = LocalTime.parse(daily[1]);
    AtomicInteger repeated = new AtomicInteger();
    AtomicInteger missed = new AtomicInteger();
    shared.daily(FINISHED, time, ZONE, run -> repeated.incrementAndGet());
    shared.daily(MISSED, time, ZONE, run -> missed.incrementAndGet());
    Components.await(() -> missed.get() > 0, "the missed run of a daily job does not happen");

    long tooMany = PERMITS - USED + 1;
    Components.require(acquire(shared, "unused", tooMany, Services.PATIENCE), "no permits");
    Components.require(!acquire(shared, "used", tooMany, REFUSAL), "used permits do not count");

    requireNodes(shared, Set.of(Data.A, Data.B, Data.C, Data.D));
    Services.await(shared.nodes().remove(Data.D, Services.PATIENCE));
    requireNodes(shared, Set.of(Data.A, Data.B, Data.C));

    Components.require(repeated.get() == 0, "the finished run of a daily job is repeated");
    Components.require(missed.get() == 1, "the missed run of a daily job is repeated");
  }

  private static void requireNodes(Coordination shared, Set<NodeId> expected) {
    Set<NodeId> listed = Services.await(shared.nodes().current());
    Components.require(listed.equals(expected), "the list of nodes is " + listed);
  }
}
