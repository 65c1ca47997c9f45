package io.quorate.resilience.serving;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Divides a limited memory between models. Models that wait for memory get it in the order of
 * arrival, except that one which does not fit yet does not hold up others. Not thread-safe.
 *
 * @param <S> the holder of a model's memory
 */
final class ModelMemory<S extends ModelMemory.Share> {
  /** The memory of one model. */
  static class Share {
    /** Memory that is reserved for the model. */
    long bytes;

    /** True if the model is being closed. */
    boolean isClosing;

    /** The part of {@link #bytes} that will be released soon. */
    long comingBytes;
  }

  /**
   * A request for a share to have {@code bytes} in all.
   *
   * @param granted completed by the caller of {@link #grant}
   */
  record Claim<S>(S share, long bytes, CompletableFuture<Void> granted) {}

  private final long maxBytes;
  private final List<Claim<S>> waiting = new ArrayList<>();

  /** The sum of all shares, including those of models that are being closed. */
  private long usedBytes;

  /** The shares of models that are being closed and are not overdue. */
  private long closingBytes;

  ModelMemory(long maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** The memory of all models, including those that are being closed. */
  long usedBytes() {
    return usedBytes;
  }

  boolean hasClaims() {
    return !waiting.isEmpty();
  }

  void add(Claim<S> claim) {
    waiting.add(claim);
  }

  /** Withdraws a claim; returns false if it was granted before. */
  boolean remove(Claim<S> claim) {
    return waiting.remove(claim);
  }

  /** Returns the memory that {@code share} could have if no other model were closed. */
  long available(S share) {
    return maxBytes - usedBytes + share.bytes;
  }

  /**
   * Grants claims and moves models to be closed to {@code evicted}, no more than necessary.
   *
   * @param idle models that are not in use, the first to be closed first
   * @return the granted claims
   */
  List<Claim<S>> grant(List<S> idle, List<S> evicted) {
    List<Claim<S>> granted = new ArrayList<>();
    long freeBytes = maxBytes - usedBytes;
    long comingBytes = closingBytes;
    for (Iterator<Claim<S>> claims = waiting.iterator(); claims.hasNext(); ) {
      Claim<S> claim = claims.next();
      long neededBytes = claim.bytes() - claim.share().bytes;
      if (neededBytes <= freeBytes) {
        freeBytes -= neededBytes;
        usedBytes += neededBytes;
        claim.share().bytes = claim.bytes();
        claims.remove();
        granted.add(claim);
        continue;
      }
      long missingBytes = neededBytes - freeBytes - comingBytes;
      if (idle.stream().mapToLong(share -> share.bytes).sum() < missingBytes) {
        continue;
      }
      while (missingBytes > 0) {
        S first = idle.remove(0);
        evicted.add(first);
        closing(first);
        comingBytes += first.bytes;
        missingBytes -= first.bytes;
      }
      // Later claims must not take what this one waits for.
      comingBytes -= neededBytes - freeBytes;
      freeBytes = 0;
    }
    return granted;
  }

  /** Records that a model is being closed, so that others need not be closed for its memory. */
  void closing(S share) {
    share.isClosing = true;
    share.comingBytes = share.bytes;
    closingBytes += share.bytes;
  }

  /** Records that the memory of a closing model may not be released for long. */
  void overdue(S share) {
    closingBytes -= share.comingBytes;
    share.comingBytes = 0;
  }

  /** Records that the memory of a model has been released. */
  void release(S share) {
    usedBytes -= share.bytes;
    closingBytes -= share.comingBytes;
    share.comingBytes = 0;
    share.bytes = 0;
  }
}
