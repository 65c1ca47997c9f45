package io.quorate.replication.parameters.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.sim.SimCluster;
import io.quorate.core.sim.Simulation;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.cluster.TableRowRegistry.Backlog;
import io.quorate.replication.cluster.TableRowRegistry.Claim;
import io.quorate.replication.cluster.TableRowRegistry.Upload;
import io.quorate.replication.parameters.core.RowLayout;
import io.quorate.replication.parameters.core.SnapshotId;
import io.quorate.replication.parameters.node.SnapshotPartLayout.Segment;
import io.quorate.replication.parameters.rows.SnapshotContents;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The formats in which snapshots travel between nodes and to archives. */
class SnapshotChannelTest {
  private static final NodeId OLD = NodeId.of("old");
  private static final SnapshotId CUT = new SnapshotId(1, 2, 0);
  private static final String CUT_BYTES = "05312d322d30";
  private static final RowLayout LAYOUT = RowLayout.parse("slots=2 shards=1 t=1+3");

  private record Sender(Scope scope, SnapshotChannel channel) {}

  private final Simulation sim = Simulation.seeded(1);
  private final List<String> received = new ArrayList<>();
  private final Sender sender = sim.node(NodeId.of("new"), this::openSender).service();

  SnapshotChannelTest() {
    sim.node(OLD, this::openOldNode);
  }

  private Sender openSender(Environment environment) {
    SimCluster.connect(environment, List.of(OLD));
    EventLoop loop = environment.eventLoop("test");
    Scope scope = new Scope(loop, environment.clock(), "test");
    return new Sender(
        scope, new SnapshotChannel(environment, "job", loop, scope, Optional.empty()));
  }

  /** Knows only version 1, as release 0.4.0. */
  private PeerChannel openOldNode(Environment environment) {
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            received.add(HexFormat.of().formatHex(request.payload()));
            if (request.payload()[0] == 1) {
              request.respond(new byte[0]);
            } else {
              request.refuse("unknown version");
            }
          }
        };
    return PeerChannel.open(
        environment, "parameter-cuts.job", environment.eventLoop("test"), handler);
  }

  private <T> T call(Function<SnapshotChannel, CompletableFuture<T>> request) {
    return sim.await(sender.scope.call(() -> request.apply(sender.channel)), Duration.ofMinutes(1));
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void the_requests_of_0_4_0_keep_version_1() {
    call(channel -> channel.slotsOn(OLD, CUT, SnapshotChannel.TIMEOUT));
    call(channel -> channel.merge(OLD, CUT, 1, BitSet.valueOf(new byte[] {3})));

    assertThat(received).containsExactly("0101" + CUT_BYTES, "0103" + CUT_BYTES + "0103");
  }

  @Test
  void the_requests_for_archives_have_version_2() {
    List<Segment> segments = List.of(new Segment(1, 7, 0, 9));
    assertThatThrownBy(() -> call(channel -> channel.contentsOn(OLD, CUT)));
    assertThatThrownBy(() -> call(channel -> channel.read(OLD, CUT, segments, new byte[9])));

    assertThat(received).containsOnly("0204" + CUT_BYTES, "0205" + CUT_BYTES + "010709");
  }

  @Test
  void rows_that_are_only_on_a_node_of_0_4_0_are_reported_with_the_remedy() {
    SnapshotGatherer gatherer =
        new SnapshotGatherer(
            sender.scope, sender.channel, () -> CompletableFuture.completedFuture(List.of(OLD)));

    assertThatThrownBy(() -> call(_ -> gatherer.open("1-2-0", () -> {})))
        .hasMessageContainingAll("upgrade the nodes", "old=", "unknown version");
  }

  @Test
  void a_backlog_and_its_request_have_their_golden_bytes() {
    Backlog backlog =
        new Backlog(Stream.of(Claim.values()).map(its -> new Upload("1-2-0", its)).toList(), true);
    String golden = "01" + CUT_BYTES + "00" + CUT_BYTES + "01" + CUT_BYTES + "02";
    assertThatThrownBy(() -> call(channel -> channel.backlogOn(OLD, SnapshotChannel.TIMEOUT)));

    assertThat(received).containsExactly("0206" + "05302d302d30");
    assertThat(SnapshotChannel.encodeBacklogs(List.of(backlog)))
        .asHexString()
        .isEqualToIgnoringCase(golden);
    assertThat(SnapshotChannel.decodeBacklog(HexFormat.of().parseHex(golden))).isEqualTo(backlog);
  }

  @Test
  void the_contents_of_a_snapshot_have_their_golden_bytes() {
    var contents = new SnapshotContents(LAYOUT, List.of(new SnapshotContents.Slot(1, 300, 7)));
    String golden = "0116736c6f74733d32207368617264733d3120743d312b33" + "0101ac0200000007";

    assertThat(HexFormat.of().formatHex(contents.encode())).isEqualTo(golden);
    assertThat(SnapshotContents.decode(HexFormat.of().parseHex(golden))).isEqualTo(contents);
  }

  @Test
  void parts_are_cut_every_8_mib_wherever_slots_end() {
    int part = 8 << 20;
    List<SnapshotContents.Slot> slots =
        List.of(
            new SnapshotContents.Slot(0, part + 5, 0), new SnapshotContents.Slot(1, part - 5, 0));
    SnapshotPartLayout layout = new SnapshotPartLayout(new SnapshotContents(LAYOUT, slots));

    assertThat(layout.count()).isEqualTo(3);
    assertThat(layout.segmentsOf(1)).containsExactly(new Segment(0, 0, 0, part));
    assertThat(layout.segmentsOf(2))
        .containsExactly(new Segment(0, part, 0, 5), new Segment(1, 0, 5, part - 5));
  }
}
