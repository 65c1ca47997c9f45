package io.quorate.core.pubsub.host;

import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.Base64;
import java.util.regex.Pattern;

/**
 * Binds the name of a session to the node that opens it, so that every host can check the owner
 * without shared state. A random name would not suffice: a request reveals it to the responder.
 */
public final class SessionNames {
  private static final int DIGEST_BYTES = 6;
  private static final Pattern BOUND = Pattern.compile(".*-[0-9a-f]{16}\\.[\\w-]{8}");

  private SessionNames() {}

  /** The end of the names of all sessions of {@code owner}, after their 16 random digits. */
  public static String suffixOf(NodeId owner) {
    try {
      byte[] digest =
          MessageDigest.getInstance("SHA-256").digest(Codec.STRING.encode(owner.value()));
      return "." + Base64.getUrlEncoder().encodeToString(Arrays.copyOf(digest, DIGEST_BYTES));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has SHA-256", e);
    }
  }

  /** Returns false if {@code session} names another owner. Sessions in old logs name none. */
  static boolean mayBelongTo(NodeId peer, String session) {
    return !BOUND.matcher(session).matches() || session.endsWith(suffixOf(peer));
  }
}
