package io.quorate.core.identity;

import io.quorate.core.Environment;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import java.time.Instant;
import java.util.HexFormat;
import java.util.UUID;

/**
 * The id of a cluster, which is generated once.
 *
 * <pre>
 * bytes  field
 * 1      version, 1
 * 1+n    origin: length as a varint, UTF-8
 * 8      number
 * 8      drawnMillis
 * 4      founders
 * </pre>
 *
 * @param origin empty for the id of a {@code Cluster}. Separately opened stores have no common
 *     leader, so their id names the node that drew it. One system may have several such ids
 * @param number random
 * @param drawnMillis the wall time of the node that drew the id
 * @param initialMembers a checksum of the initial members' names and addresses
 */
public record ClusterId(String origin, long number, long drawnMillis, int initialMembers) {
  static final int VERSION = 1;

  private static final int MAX_ORIGIN_BYTES = 64;

  /** The encoding in files, handshakes and logs of Raft. */
  public static final Codec<ClusterId> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, ClusterId id) {
          out.int8(VERSION).text(id.origin).int64(id.number).int64(id.drawnMillis);
          out.int32(id.initialMembers);
        }

        @Override
        public ClusterId read(ByteReader in) {
          in.expectVersion(VERSION, "id of a cluster");
          return new ClusterId(
              in.text(MAX_ORIGIN_BYTES, "origin"), in.int64(), in.int64(), in.int32());
        }
      };

  /** Draws a new id. */
  public static ClusterId draw(Environment environment, String origin, int initialMembers) {
    long number = environment.random("cluster-id").nextLong();
    return new ClusterId(origin, number, environment.clock().wallMillis(), initialMembers);
  }

  /**
   * The id of the copies called {@code name}, which is the same on every machine. It matches no
   * initial members, so a fork never uses the addresses in its log, and stops no other cluster.
   */
  public ClusterId fork(String name) {
    UUID digest = UUID.nameUUIDFromBytes(Codec.STRING.encode(text() + " " + name));
    return new ClusterId(
        origin,
        digest.getMostSignificantBits(),
        drawnMillis,
        (int) digest.getLeastSignificantBits());
  }

  /** Returns whether a {@code Cluster} has drawn this id. */
  public boolean isAgreed() {
    return origin.isEmpty();
  }

  /**
   * Returns whether this is a {@link #fork} of separately opened stores, which have no initial
   * members.
   */
  public boolean isForkOfStores() {
    return !isAgreed() && initialMembers != 0;
  }

  /** Returns whether nodes with this id and with {@code other} must refuse each other. */
  public boolean excludes(ClusterId other) {
    return origin.equals(other.origin) && number != other.number;
  }

  /** The number in 16 hexadecimal digits. */
  public String text() {
    return HexFormat.of().toHexDigits(number);
  }

  @Override
  public String toString() {
    return text() + " of " + Instant.ofEpochSecond(drawnMillis / 1_000);
  }
}
