package io.quorate.core.transport.rpc;

import java.util.Optional;

/** A transport whose server can end while the node runs. */
public interface ListeningStatusSource {
  /** The reason why peers have been unable to connect for some time; empty if they can. */
  Optional<String> whyNotListening();
}
