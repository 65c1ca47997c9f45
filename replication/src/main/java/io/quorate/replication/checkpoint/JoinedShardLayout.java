package io.quorate.replication.checkpoint;

import io.quorate.core.remote.RangeCopy;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The shards of a checkpoint as one sequence of bytes, so that small ones share a request. */
final class JoinedShardLayout {
  /**
   * The part of a piece that lies in one shard.
   *
   * @param offset the position in the shard
   * @param from the position in the piece
   */
  record Slice(String shard, long offset, int from, int bytes) {
    /** This slice's bytes of a whole {@code piece}; fewer if the piece ends early. */
    byte[] of(byte[] piece) {
      return from == 0 && bytes >= piece.length
          ? piece
          : Arrays.copyOfRange(
              piece, Math.min(from, piece.length), Math.min(from + bytes, piece.length));
    }
  }

  private final List<ShardInfo> shards;

  /** The position of each shard, and the total length. Strictly ascending. */
  private final long[] starts;

  JoinedShardLayout(CheckpointInfo info) {
    shards = info.shards().stream().filter(shard -> shard.bytes() > 0).toList();
    starts = new long[shards.size() + 1];
    for (int i = 0; i < shards.size(); i++) {
      starts[i + 1] = starts[i] + shards.get(i).bytes();
    }
  }

  /** Divides the sequence into ranges of up to {@code maxShards} whole shards. */
  List<RangeCopy.Range> ranges(int maxShards) {
    List<RangeCopy.Range> ranges = new ArrayList<>();
    for (int i = 0; i < shards.size(); i += maxShards) {
      ranges.add(new RangeCopy.Range(starts[i], starts[Math.min(shards.size(), i + maxShards)]));
    }
    return ranges;
  }

  List<Slice> slicesOf(RangeCopy.Piece piece) {
    List<Slice> slices = new ArrayList<>();
    int found = Arrays.binarySearch(starts, piece.offset());
    int shard = found >= 0 ? found : -found - 2;
    for (int from = 0; from < piece.bytes(); shard++) {
      long position = piece.offset() + from;
      int bytes = (int) Math.min(piece.bytes() - from, starts[shard + 1] - position);
      slices.add(new Slice(shards.get(shard).name(), position - starts[shard], from, bytes));
      from += bytes;
    }
    return slices;
  }
}
