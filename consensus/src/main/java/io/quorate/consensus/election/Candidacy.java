package io.quorate.consensus.election;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.core.NodeId;
import io.quorate.core.Registration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** This process's part in an election; see {@link LeaderElection}. */
interface Candidacy {
  Optional<NodeId> leader();

  OptionalLong token();

  CompletableFuture<Long> confirm();

  Registration listen(Consumer<? super OptionalLong> listener);

  CompletableFuture<Void> resign();

  RaftNode<?, ?, ?> node();

  CandidacyLifecycle participation();

  void close();
}
