package io.quorate.core.runtime;

import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.rights.AccessRules;
import io.quorate.core.rights.PeerAuthorizer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a node's file of rights, and reads it again when it changes. Used by one thread at a time.
 */
final class RightsFile {
  private static final Logger log = LoggerFactory.getLogger(PeerAuthorizer.class);
  private static final String PROPERTY = "quorate.rights";
  private static final long RELOAD_NANOS = 2_000_000_000L;

  private final Path file;
  private final PeerAuthorizer rights;
  private final EnvironmentOptions options;

  /** The text or the error of the last reading, so that each is logged once. */
  private String last;

  private RightsFile(Path file, PeerAuthorizer rights, EnvironmentOptions options) {
    this.file = file;
    this.rights = rights;
    this.options = options;
  }

  /**
   * Reads the file that the options or the system property name, if there is one.
   *
   * @throws IllegalArgumentException if the file cannot be used
   */
  static Optional<RightsFile> read(EnvironmentOptions options, PeerAuthorizer rights) {
    Optional<RightsFile> found =
        options
            .rights()
            .or(() -> Optional.ofNullable(System.getProperty(PROPERTY)).map(Path::of))
            .map(file -> new RightsFile(file, rights, options));
    found.ifPresent(RightsFile::load);
    return found;
  }

  /** Reloads the file until {@code environment} closes. */
  void follow(Environment environment) {
    Scope scope = new Scope(environment.eventLoop("rights"), environment.clock(), "rights");
    scope.later(
        RELOAD_NANOS,
        () ->
            scope.then(
                scope.blocking(environment.blockingExecutor("rights"), this::load),
                (changed, failure) -> {
                  if (failure instanceof IllegalArgumentException) {
                    log.warn("rights not reloaded reason={}", failure.getMessage());
                  } else if (failure == null && changed) {
                    log.info("rights reloaded file={}", file);
                  }
                  if (!scope.isClosed()) {
                    follow(environment);
                  }
                }));
  }

  private boolean load() {
    String text;
    try {
      text = decode(Files.readAllBytes(file));
    } catch (IOException e) {
      if (e.toString().equals(last)) {
        return false;
      }
      last = e.toString();
      throw new IllegalArgumentException("rights " + file + " cannot be read: " + e, e);
    }
    if (text.equals(last)) {
      return false;
    }
    last = text;
    try {
      rights.use(checked(AccessRules.parse(text)));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("rights " + file + ": " + e.getMessage(), e);
    }
    return true;
  }

  /** Some editors of Windows write UTF-16. */
  private static String decode(byte[] bytes) {
    boolean wide = bytes.length > 1 && (bytes[0] == (byte) 0xff || bytes[0] == (byte) 0xfe);
    return new String(bytes, wide ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8);
  }

  /** A file that is half written, or meant for another cluster, must not open or split this one. */
  private AccessRules checked(AccessRules rules) {
    if (rules.members().isEmpty() && rights.rulesNameMembers()) {
      throw new IllegalArgumentException("only a restart can remove the line 'members'");
    }
    boolean isNamed = AccessRules.names(rules.members(), options.self().value());
    // A process that shares its certificate is a client, even if it has a scratch folder.
    boolean isClient = !PeerAuthorizer.nameOf(options.self()).equals(options.self().value());
    if (!rules.members().isEmpty()
        && !isNamed
        && !isClient
        && options.dataDirectory().isPresent()) {
      throw new IllegalArgumentException(
          "members must name this node, " + options.self() + ", were " + rules.members());
    }
    return rules;
  }
}
