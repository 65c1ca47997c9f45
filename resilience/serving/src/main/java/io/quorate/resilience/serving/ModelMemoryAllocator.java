package io.quorate.resilience.serving;

import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiPredicate;

/**
 * Divides a limited memory between models. Models that wait for memory get it in the order of
 * arrival, except that one which does not fit yet does not hold up others. Not thread-safe.
 *
 * @param <S> the holder of a model's memory
 */
final class ModelMemoryAllocator<S extends ModelMemoryAllocator.Share> {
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

  ModelMemoryAllocator(long maxBytes) {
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
   * @param mayEvict whether the first model may take the memory of the second
   * @return the granted claims
   */
  List<Claim<S>> grant(List<S> idle, BiPredicate<S, S> mayEvict, List<S> evicted) {
    List<Claim<S>> granted = new ArrayList<>();
    long freeBytes = maxBytes - usedBytes;
    long comingBytes = closingBytes;
    for (Iterator<Claim<S>> claims = waiting.iterator(); claims.hasNext(); ) {
      Claim<S> claim = claims.next();
      long neededBytes = claim.bytes() - claim.share().bytes;
      if (neededBytes <= Math.max(0, freeBytes + borrowable(claim))) {
        freeBytes -= neededBytes;
        usedBytes += neededBytes;
        claim.share().bytes = claim.bytes();
        claims.remove();
        granted.add(claim);
        continue;
      }
      long missingBytes = neededBytes - freeBytes - comingBytes;
      List<S> weaker = idle.stream().filter(share -> mayEvict.test(claim.share(), share)).toList();
      if (weaker.stream().mapToLong(share -> share.bytes).sum() < missingBytes) {
        continue;
      }
      for (S share : victims(weaker, missingBytes)) {
        idle.remove(share);
        evicted.add(share);
        closing(share);
        comingBytes += share.bytes;
      }
      // Later claims must not take what this one waits for.
      comingBytes -= neededBytes - freeBytes;
      freeBytes = 0;
    }
    return granted;
  }

  /**
   * The memory of other models that are loaded and wait for more, if this one does too. Otherwise
   * models that are larger than their estimates would wait for each other.
   */
  private long borrowable(Claim<S> claim) {
    return claim.share().bytes == 0
        ? 0
        : waiting.stream()
            .filter(other -> other != claim)
            .mapToLong(other -> other.share().bytes)
            .sum();
  }

  /**
   * The first idle models that free {@code bytes}, without those that a later one makes needless.
   */
  private List<S> victims(List<S> idle, long bytes) {
    List<S> victims = new ArrayList<>();
    long spareBytes = -bytes;
    for (int i = 0; spareBytes < 0; i++) {
      victims.add(idle.get(i));
      spareBytes += idle.get(i).bytes;
    }
    for (int i = victims.size() - 1; i >= 0; i--) {
      if (victims.get(i).bytes <= spareBytes) {
        spareBytes -= victims.remove(i).bytes;
      }
    }
    return victims;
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
