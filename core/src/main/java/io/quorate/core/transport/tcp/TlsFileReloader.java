package io.quorate.core.transport.tcp;

import io.quorate.core.transport.TlsOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.attribute.FileTime;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.function.Function;

/**
 * Keeps the TLS contexts that were built from the last usable certificate files. Thread-safe, if
 * one thread at a time calls {@link #reload}.
 *
 * @param <C> the contexts
 * @since 0.3.0
 */
public final class TlsFileReloader<C> {
  /** Reads the files, and builds the contexts. */
  public interface Loader<C> {
    C load() throws IOException, GeneralSecurityException;
  }

  private record Loaded<C>(List<FileTime> changed, C contexts) {}

  private final TlsOptions options;
  private final Loader<C> loader;
  private final Function<C, String> problem;
  private volatile Loaded<C> loaded;

  /**
   * Reads the files.
   *
   * @param problem the reason why peers would refuse the contexts; empty if there is none
   * @throws IllegalArgumentException if the files cannot be used
   */
  public TlsFileReloader(TlsOptions options, Loader<C> loader, Function<C, String> problem) {
    this.options = options;
    this.loader = loader;
    this.problem = problem;
    this.loaded = load();
  }

  /** The contexts for new connections. */
  public C current() {
    return loaded.contexts();
  }

  /** Reads the files if they have changed, and logs the outcome. Broken files change nothing. */
  public void reload() {
    try {
      if (!changed().equals(loaded.changed())) {
        Loaded<C> next = load();
        String objection = problem.apply(next.contexts());
        // A problem that the files had from the start may be intended, as with separate
        // authorities.
        if (!objection.isEmpty() && problem.apply(current()).isEmpty()) {
          throw new IllegalArgumentException(objection);
        }
        loaded = next;
        NettyLoops.log.info("certificates reloaded file={}", options.certificates());
      }
    } catch (IOException | IllegalArgumentException e) {
      NettyLoops.log.warn(
          "certificates not reloaded file={} cause={}", options.certificates(), e.toString());
    }
  }

  private Loaded<C> load() {
    try {
      // The times come first, so that a file that changes during the load is read again.
      return new Loaded<>(changed(), loader.load());
    } catch (NoSuchFileException e) {
      throw new IllegalArgumentException("TLS file does not exist: " + e.getFile(), e);
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalArgumentException(
          "TLS files cannot be used: "
              + options.certificates()
              + ", "
              + options.privateKey()
              + ", "
              + options.authorities()
              + ": "
              + e.getMessage(),
          e);
    }
  }

  private List<FileTime> changed() throws IOException {
    return List.of(
        Files.getLastModifiedTime(options.certificates()),
        Files.getLastModifiedTime(options.privateKey()),
        Files.getLastModifiedTime(options.authorities()));
  }
}
