package io.quorate.models;

import io.quorate.core.RefusedException;
import io.quorate.core.argument.Text;
import io.quorate.resilience.serving.Model;
import io.quorate.resilience.serving.ModelServer;
import io.quorate.resilience.serving.Signature;
import java.nio.file.NoSuchFileException;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * The model server's loader, which loads the versions whose files are ready and whose memory is
 * reserved. The server itself has no limit, so it never evicts a version. Thread-safe.
 */
final class ReservedVersionLoader<I, O> implements ModelServer.Loader<I, O> {
  /**
   * A version's files, and its memory: their size at first, and then the size that the model
   * states.
   */
  static final class Reservation {
    final ModelFiles files;
    final BatchTimeTracker times = new BatchTimeTracker();
    volatile long bytes;
    volatile Optional<Signature> signature = Optional.empty();

    Reservation(ModelFiles files) {
      this.files = files;
      this.bytes = files.bytes();
    }
  }

  private final ModelRegistry.Loader<I, O> loader;
  private final long maxBytes;
  private final LongSupplier clock;

  /** Guarded by this. */
  private final Map<String, Reservation> reserved = new TreeMap<>();

  ReservedVersionLoader(ModelRegistry.Loader<I, O> loader, long maxBytes, LongSupplier clock) {
    this.clock = clock;
    this.loader = loader;
    this.maxBytes = maxBytes;
  }

  synchronized long freeBytes() {
    return maxBytes - reserved.values().stream().mapToLong(each -> each.bytes).sum();
  }

  /**
   * Reserves memory for a version, in place of its earlier reservation.
   *
   * @throws RefusedException if the version does not fit beside the others
   */
  synchronized void reserve(Reservation next, long bytes) {
    String name = next.files.name();
    release(name, next.files.version());
    next.bytes = bytes;
    if (bytes > freeBytes()) {
      String others =
          reserved.values().stream()
              .map(each -> each.files)
              .map(files ->
                  "version "
                      + files.version()
                      + (files.name().equals(name) ? "" : " of " + files.name()))
              .collect(Collectors.joining(", "));
      throw new RefusedException(
          "it needs "
              + (maxBytes - freeBytes() + bytes)
              + " bytes"
              + (others.isEmpty() ? "" : " together with " + Text.excerpt(others, 100))
              + ", but the limit is "
              + maxBytes
              + "; give the models more memory");
    }
    reserved.put(name + "/" + next.files.version(), next);
  }

  synchronized void release(String name, String version) {
    reserved.remove(name + "/" + version);
  }

  private synchronized Optional<Reservation> find(String name, String version) {
    return Optional.ofNullable(reserved.get(name + "/" + version));
  }

  @Override
  public Model<I, O> load(String name, String version) throws Exception {
    Reservation own =
        find(name, version)
            .orElseThrow(() ->
                new NoSuchFileException(name + "/" + version, null, "the version is not in use"));
    Model<I, O> model = Objects.requireNonNull(loader.load(own.files), "the loader returned null");
    try {
      own.signature = model.signature();
      resize(own, model.bytes());
      return new TimedModel<>(model, own.times, clock);
    } catch (RuntimeException e) {
      model.close();
      throw e;
    }
  }

  /** A load that has timed out has lost its reservation. */
  private synchronized void resize(Reservation own, long bytes) {
    if (bytes > 0 && reserved.containsValue(own)) {
      reserve(own, bytes);
    }
  }

  @Override
  public long bytes(String name, String version) {
    return find(name, version).map(own -> own.bytes).orElse(0L);
  }
}
