package io.quorate.core.rights;

import io.quorate.core.NodeId;
import java.util.regex.Pattern;

/** The names of peers, without the suffix that tells concurrent commands of one operator apart. */
public final class PeerNames {
  private static final Pattern RUN = Pattern.compile("\\.run-[0-9a-f]{8}$");

  private PeerNames() {}

  /** The name that a certificate must have for {@code peer}. */
  public static String of(NodeId peer) {
    String id = peer.value();
    return id.contains(".run-") ? RUN.matcher(id).replaceFirst("") : id;
  }
}
