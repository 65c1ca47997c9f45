package io.quorate.core.transport.tcp;

import io.quorate.core.NodeId;
import io.quorate.core.argument.Text;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.rpc.EndpointCarrier;
import java.util.regex.Pattern;

/**
 * The HELLO frame, with which each side of a connection identifies itself.
 *
 * <pre>
 * bytes  content
 *     1  lowest protocol version spoken
 *     1  highest protocol version spoken
 *     8  feature bits; unknown ones are ignored. 1: the dialling side only asks who is there, and
 *        goes once it knows. 2: credentials follow. 4, beside 1: a bulk connection, see BulkFrame
 *   1+n  cluster: length as a varint, UTF-8
 *   1+n  node: length as a varint, UTF-8
 *     8  incarnation: grows when the node restarts
 *     4  largest payload taken
 *     8  nonce, which the other side must send back
 *     8  the other side's nonce sent back; 0 from the dialling side
 *   1+n  only with feature 2: the credentials of {@code PeerGate}, with a varint length
 *     n  fields of later versions; ignored
 * </pre>
 */
record HelloFrame(
    int minVersion,
    int maxVersion,
    String cluster,
    NodeId node,
    long incarnation,
    int maxPayloadBytes,
    long nonce,
    long echo,
    long features,
    byte[] credentials) {
  /**
   * The feature bit of a connection that only asks for the node's id. Such a connection replaces no
   * other connection of the dialling node.
   */
  static final long VISIT = 1;

  static final long CREDENTIALS = 2;

  /** The feature bit of a bulk connection. It comes with {@link #VISIT}, which 0.4.0 knows. */
  static final long BULK = 4;

  private static final byte[] NONE = {};

  /** The maximum size of a frame of the handshake. */
  static final int MAX_BYTES = 1_024;

  private static final int MAX_NAME_BYTES = 64;

  private static final String UPGRADE_STEP =
      ". From 0.3.0 or earlier, upgrade all nodes to 0.4.0 first, or stop all nodes";

  /** The end of the refusal that the releases below the lowest level send to this one. */
  private static final Pattern OLD_REFUSAL = Pattern.compile("; this node speaks 1 to [1-3]$");

  static final Codec<HelloFrame> CODEC =
      new Codec<>() {
        @Override
        public void write(ByteWriter out, HelloFrame hello) {
          boolean presents = hello.credentials.length > 0;
          out.int8(hello.minVersion).int8(hello.maxVersion);
          out.int64(presents ? hello.features | CREDENTIALS : hello.features);
          out.text(hello.cluster).text(hello.node.value());
          out.int64(hello.incarnation).int32(hello.maxPayloadBytes);
          out.int64(hello.nonce).int64(hello.echo);
          if (presents) {
            out.varint(hello.credentials.length).bytes(hello.credentials);
          }
        }

        @Override
        public HelloFrame read(ByteReader in) {
          int minVersion = in.uint8();
          int maxVersion = in.uint8();
          long features = in.int64();
          String cluster = in.text(MAX_NAME_BYTES, "cluster");
          String node = in.text(MAX_NAME_BYTES, "node");
          return new HelloFrame(
              minVersion,
              maxVersion,
              cluster,
              nodeId(node),
              in.int64(),
              in.int32(),
              in.int64(),
              in.int64(),
              features & ~CREDENTIALS,
              (features & CREDENTIALS) == 0 ? NONE : in.bytes(in.varint(MAX_BYTES, "credentials")));
        }

        private NodeId nodeId(String value) {
          try {
            return NodeId.of(value);
          } catch (IllegalArgumentException e) {
            throw new MalformedException(e.getMessage());
          }
        }
      };

  /** Creates the introduction of a node without credentials. */
  HelloFrame(
      int minVersion,
      int maxVersion,
      String cluster,
      NodeId node,
      long incarnation,
      int maxPayloadBytes,
      long nonce,
      long echo,
      long features) {
    this(
        minVersion,
        maxVersion,
        cluster,
        node,
        incarnation,
        maxPayloadBytes,
        nonce,
        echo,
        features,
        NONE);
  }

  boolean isVisit() {
    return (features & VISIT) != 0;
  }

  boolean isBulk() {
    return isVisit() && (features & BULK) != 0;
  }

  static HelloFrame parse(byte[] payload) {
    return CODEC.read(new ByteReader(payload));
  }

  /** The sentence to append to a refusal if the sender's release is too old; otherwise empty. */
  String upgradeStep() {
    return maxVersion < EndpointCarrier.LOWEST_LEVEL ? UPGRADE_STEP : "";
  }

  /** Adds the upgrade step to the refusal of a peer whose release is too old to name that step. */
  static String withUpgradeStep(String refusal) {
    return OLD_REFUSAL.matcher(refusal).find() ? refusal + UPGRADE_STEP : refusal;
  }

  /** Reason to reject this answer to {@code nonce}; empty if there is none. */
  String problemAsAnswer(TcpContext shared, long nonce) {
    if (versionWith(shared.version()) == 0) {
      return "peer speaks protocol versions " + minVersion + " to " + maxVersion + upgradeStep();
    }
    if (!cluster.equals(shared.cluster())) {
      return "peer belongs to cluster " + Text.quote(cluster);
    }
    return echo == nonce ? "" : "peer answers another handshake";
  }

  /**
   * The newest version that the sender and a node with versions up to {@code highest} speak; 0 if
   * none.
   */
  int versionWith(int highest) {
    int version = Math.min(maxVersion, highest);
    return version >= Math.max(minVersion, EndpointCarrier.LOWEST_LEVEL) ? version : 0;
  }
}
