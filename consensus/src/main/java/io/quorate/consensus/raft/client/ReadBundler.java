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
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Gathers the reads that one client makes in one turn of the loop into {@link
 * RequestBundleService}. Owned by the loop of Raft.
 */
final class ReadBundler {
  /** The time without bundles after a refusal, for example by a member of an earlier release. */
  private static final long PAUSE_NANOS = 10_000_000_000L;

  private final Scope scope;
  private final PeerChannel single;
  private final PeerChannel bundles;
  private final List<Waiting> gathered = new ArrayList<>();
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

  /** As {@link PeerChannel#requestAdmitted}, for a request that may be repeated. */
  CompletableFuture<byte[]> request(NodeId member, byte[] payload, Duration timeout) {
    long nowNanos = scope.nowNanos();
    if (payload.length > RequestBundleService.MAX_REQUEST_BYTES || nowNanos - resumeNanos < 0) {
      return single.requestAdmitted(member, payload, timeout);
    }
    if (gathered.size() == RequestBundleService.MAX_REQUESTS
        || !gathered.isEmpty() && !gathered.get(0).member.equals(member)) {
      flush();
    }
    Waiting read =
        new Waiting(
            member, payload, timeout, nowNanos + timeout.toNanos(), new CompletableFuture<>());
    gathered.add(read);
    if (gathered.size() == 1) {
      scope.finish(this::flush);
    }
    return read.answer;
  }

  private void flush() {
    List<Waiting> reads = List.copyOf(gathered);
    gathered.clear();
    if (reads.size() < 2) {
      reads.forEach(
          read ->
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
