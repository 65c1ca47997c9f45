package io.quorate.replication.eventual;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.lifecycle.Scope;
import io.quorate.replication.Tag;
import io.quorate.replication.cluster.BackgroundFailureLogger;
import io.quorate.replication.cluster.PeerFactFile;
import io.quorate.replication.cluster.StoreNodeListCodec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * Keeps the newest members of a store in the file {@code members}: those that the application gave
 * when it opened the store, see {@link StoreNodeListCodec}, then the {@link VersionedMemberList},
 * and then the generation of the store as a varint, unless it is 1. An application that opens the
 * store with other members overrules the file. Owned by the event loop.
 */
final class MembersFile {
  private final Scope scope;
  private final PeerFactFile file;

  /** Sorted; empty for a store that follows the list of a cluster. */
  private final List<NodeId> given;

  private long generation = 1;

  MembersFile(Environment environment, EventLoop loop, String directory, List<NodeId> given) {
    this.scope = new Scope(loop, environment.clock(), "the store");
    this.file = new PeerFactFile(environment, scope, directory, "members");
    this.given = given;
  }

  boolean followsCluster() {
    return given.isEmpty();
  }

  CompletableFuture<Optional<VersionedMemberList>> read() {
    return file.read(in ->
            StoreNodeListCodec.read(in).equals(given) || followsCluster()
                ? Optional.of(readListing(in))
                : Optional.<VersionedMemberList>empty())
        .thenApply(found -> found.flatMap(listing -> listing));
  }

  private VersionedMemberList readListing(ByteReader in) {
    VersionedMemberList listing = VersionedMemberList.read(in);
    generation = in.remaining() > 0 ? in.varint() : 1;
    return listing;
  }

  /** The first listing of a disk that has none, in the {@code current} generation. */
  VersionedMemberList begin(List<NodeId> members, long current) {
    generation = current;
    return new VersionedMemberList(Tag.NONE, members);
  }

  /** Known after {@link #read} has found a listing, or after {@link #begin}. */
  long generation() {
    return generation;
  }

  CompletableFuture<Void> write(VersionedMemberList listing) {
    ByteWriter content = listing.write(StoreNodeListCodec.write(new ByteWriter(), given));
    return file.write(generation == 1 ? content : content.varint(generation));
  }

  /** Makes the next start use the members that the application gives, unless it gives none. */
  void reset() {
    if (!followsCluster()) {
      BackgroundFailureLogger.watch(
          scope, "store members", write(new VersionedMemberList(Tag.NONE, given)));
    }
  }

  void close() {
    scope.close();
  }
}
