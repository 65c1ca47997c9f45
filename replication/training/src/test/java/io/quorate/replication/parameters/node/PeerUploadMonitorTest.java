package io.quorate.replication.parameters.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.PeerChannel;
import io.quorate.core.sim.SimNode;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.checkpoint.CheckpointOptions;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.cluster.TableRowRegistry.Backlog;
import io.quorate.replication.cluster.TableRowRegistry.Claim;
import io.quorate.replication.cluster.TableRowRegistry.Upload;
import io.quorate.replication.training.MemoryBucket;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A closing node keeps its rows for a peer that is silent, but not for one that is gone. */
class PeerUploadMonitorTest {
  private static final NodeId MASTER = NodeId.of("master");
  private static final Consumer<Request> SILENT = _ -> {};
  private static final Consumer<Request> IDLE = answering(List.of(), false);
  private static final Consumer<Request> UPLOADING =
      answering(List.of(new Upload("1-2-0", Claim.IS_SENDING)), false);

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final SimNode<PeerChannel> master = sim.node(MASTER, this::openMaster);
  private final SimNode<PeerUploadMonitor> closing =
      sim.node(NodeId.of("closing"), PeerUploadMonitorTest::openMonitor);

  private Consumer<Request> behaviour = UPLOADING;
  private long step;

  private static Consumer<Request> answering(List<Upload> uploads, boolean isClosing) {
    return request ->
        request.respond(SnapshotChannel.encodeBacklogs(List.of(new Backlog(uploads, isClosing))));
  }

  private PeerChannel openMaster(Environment environment) {
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            behaviour.accept(request);
          }
        };
    return PeerChannel.open(
        environment, "parameter-cuts.job", environment.eventLoop("test"), handler);
  }

  private static PeerUploadMonitor openMonitor(Environment environment) {
    EventLoop loop = environment.eventLoop("test");
    Scope scope = new Scope(loop, environment.clock(), "test");
    return new PeerUploadMonitor(
        environment.self(),
        scope,
        new SnapshotChannel(environment, "job", loop, scope, Optional.empty()),
        () -> CompletableFuture.completedFuture(List.of(MASTER)));
  }

  private void openArchive() {
    CheckpointStore.open(
        closing.environment(), CheckpointOptions.in("checkpoints"), new MemoryBucket());
  }

  private CompletableFuture<?> beginClosing() {
    CompletableFuture<?> spare = closing.service().whenRowsAreSpare(() -> step);
    sim.run(Duration.ofSeconds(1));
    return spare;
  }

  private boolean endsWithin(CompletableFuture<?> spare, int seconds) {
    sim.run(Duration.ofSeconds(seconds));
    return spare.isDone();
  }

  @AfterEach
  void close() {
    sim.close();
  }

  @Test
  void a_connected_peer_that_misses_the_first_question_is_asked_again() {
    openArchive();
    behaviour = SILENT;
    CompletableFuture<?> spare = beginClosing();
    assertThat(endsWithin(spare, 60)).isFalse();

    behaviour = UPLOADING;
    assertThat(endsWithin(spare, 300)).isFalse();
    behaviour = IDLE;
    assertThat(endsWithin(spare, 1)).isTrue();
  }

  @Test
  void the_silence_of_a_connected_uploader_ends_the_wait_only_after_a_further_step() {
    CompletableFuture<?> spare = beginClosing();
    behaviour = SILENT;
    assertThat(endsWithin(spare, 300)).isFalse();

    step++;
    assertThat(endsWithin(spare, 1)).isTrue();
  }

  @Test
  void an_unreachable_uploader_is_awaited_for_two_minutes() {
    CompletableFuture<?> spare = beginClosing();
    sim.network().isolate(MASTER);

    assertThat(endsWithin(spare, 115)).isFalse();
    assertThat(endsWithin(spare, 15)).isTrue();
  }

  @Test
  void a_further_step_ends_the_wait_for_a_closing_master_only_once_it_is_unreachable() {
    behaviour = answering(List.of(), true);
    CompletableFuture<?> spare = beginClosing();
    step++;
    assertThat(endsWithin(spare, 10)).isFalse();

    sim.network().isolate(MASTER);
    assertThat(endsWithin(spare, 10)).isTrue();
  }

  @Test
  void a_connected_peer_that_never_answers_or_requests_rows_is_not_awaited_for_good() {
    openArchive();
    behaviour = SILENT;

    assertThat(endsWithin(beginClosing(), 180)).isTrue();
  }

  @Test
  void the_end_of_the_uploading_process_ends_the_wait() {
    CompletableFuture<?> spare = beginClosing();
    master.kill();

    assertThat(endsWithin(spare, 2)).isTrue();
  }

  @Test
  void a_lost_machine_without_a_known_upload_is_not_asked_again() {
    openArchive();
    sim.network().isolate(MASTER);

    assertThat(endsWithin(beginClosing(), 5)).isTrue();
  }

  @Test
  void a_silent_peer_is_not_asked_again_if_nothing_suggests_an_archive() {
    behaviour = SILENT;

    assertThat(endsWithin(beginClosing(), 5)).isTrue();
  }

  @Test
  void a_peer_of_0_4_0_causes_no_wait() {
    openArchive();
    behaviour = request -> request.refuse("unknown version");

    assertThat(beginClosing().isDone()).isTrue();
  }
}
