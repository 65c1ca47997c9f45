package io.quorate.consensus.raft.client;

import io.quorate.core.NodeId;
import io.quorate.core.OperationException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/**
 * Gathers the reads that one client makes in one turn of the loop into {@link
 * RequestBundleService}. Owned by the loop of Raft.
 */
final class ReadBundler {
  /** The time without bundles after a refusal. */
  private static final long PAUSE_NANOS = 10_000_000_000L;

  /** Answers arrive together, so a larger bundle would delay its first read on a slow link. */
  private static final int MAX_EXPECTED_BYTES = 32 << 10;

  /** Answers of which fewer fit into a bundle gain too little for their further copy. */
  private static final int MIN_ROOM = 8;

  private final Scope scope;
  private final PeerChannel single;
  private final PeerChannel bundles;
  private final Map<NodeId, List<Waiting>> gathered = new TreeMap<>();
  private long resumeNanos;

  private record Waiting(
      NodeId member,
      byte[] payload,
      Duration timeout,
      long deadlineNanos,
      CompletableFuture<byte[]> answer) {}

  ReadBundler(Scope scope, PeerChannel single, PeerChannel bundles) {
    this.scope = scope;
    this.single = single;
    this.bundles = bundles;
    this.resumeNanos = scope.nowNanos();
  }

  /**
   * As {@link PeerChannel#requestAdmitted}, for a request that may be repeated.
   *
   * @param answerBytes the expected size of the answer; 0 if it is small
   */
  CompletableFuture<byte[]> request(
      NodeId member, byte[] payload, int answerBytes, Duration timeout) {
    long nowNanos = scope.nowNanos();
    int room =
        Math.min(RequestBundleService.MAX_REQUESTS, MAX_EXPECTED_BYTES / Math.max(1, answerBytes));
    if (payload.length > RequestBundleService.MAX_REQUEST_BYTES
        || room < MIN_ROOM
        || nowNanos - resumeNanos < 0) {
      return single.requestAdmitted(member, payload, timeout);
    }
    if (gathered.isEmpty()) {
      scope.finish(this::flush);
    }
    Waiting read =
        new Waiting(
            member, payload, timeout, nowNanos + timeout.toNanos(), new CompletableFuture<>());
    List<Waiting> bundle = gathered.computeIfAbsent(member, first -> new ArrayList<>());
    bundle.add(read);
    if (bundle.size() >= room) {
      send(gathered.remove(member));
    }
    return read.answer;
  }

  private void flush() {
    List<List<Waiting>> all = List.copyOf(gathered.values());
    gathered.clear();
    all.forEach(this::send);
  }

  private void send(List<Waiting> reads) {
    if (reads.size() < 2) {
      reads.forEach(read ->
          FutureCombinators.pipe(
              single.requestAdmitted(read.member, read.payload, read.timeout), read.answer));
      return;
    }
    Duration timeout = Collections.max(reads.stream().map(Waiting::timeout).toList());
    bundles
        .requestAdmitted(
            reads.get(0).member,
            RequestBundleService.encode(reads.stream().map(Waiting::payload).toList()),
            timeout)
        .thenApply(payload -> RequestBundleService.readAnswers(payload, reads.size()))
        .whenComplete((answers, error) -> answered(reads, answers, error));
  }

  private void answered(List<Waiting> reads, List<Optional<byte[]>> answers, Throwable error) {
    if (error == null) {
      for (int i = 0; i < reads.size(); i++) {
        Waiting read = reads.get(i);
        answers.get(i).ifPresentOrElse(read.answer::complete, () -> sendAlone(read));
      }
    } else if (OperationException.hadNoEffect(error)
        && reads.get(0).deadlineNanos - scope.nowNanos() > 0) {
      resumeNanos = scope.nowNanos() + PAUSE_NANOS;
      reads.forEach(this::sendAlone);
    } else {
      reads.forEach(read -> read.answer.completeExceptionally(error));
    }
  }

  private void sendAlone(Waiting read) {
    FutureCombinators.pipe(
        single.requestAdmitted(read.member, read.payload, timeLeft(read)), read.answer);
  }

  private Duration timeLeft(Waiting read) {
    return Duration.ofNanos(Math.max(1, read.deadlineNanos - scope.nowNanos()));
  }
}
