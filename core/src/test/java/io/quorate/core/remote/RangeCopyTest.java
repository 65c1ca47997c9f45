package io.quorate.core.remote;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.quorate.core.Environment;
import io.quorate.core.IndeterminateException;
import io.quorate.core.MemoryBudget;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.future.FutureCombinators;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.RangeCopy.Gap;
import io.quorate.core.remote.RangeCopy.Piece;
import io.quorate.core.remote.RangeCopy.Range;
import io.quorate.core.sim.Simulation;
import io.quorate.core.sim.SimulationOptions;
import io.quorate.core.transport.failure.NotListeningException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.LongUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Downloads in pieces of a fixed size, on a model of one link and one disk. */
class RangeCopyTest {
  private static final int PIECE = 16 << 10;
  private static final long MILLI = 1_000_000;
  private static final Duration LIMIT = Duration.ofMinutes(10);

  private final Simulation sim = Simulation.of(SimulationOptions.seeded(1).withBuggify(false));
  private final Environment node = sim.environment(NodeId.of("self"));
  private final Scope scope = new Scope(node.eventLoop("test"), node.clock(), "test");
  private long pieceNanos = MILLI;
  private long distanceNanos = 20 * MILLI;
  private long writeNanos = 1;
  private long linkFreeNanos;
  private long diskFreeNanos;
  private long longestQueueNanos;

  @Test
  void ranges_are_written_in_order_and_an_empty_one_is_one_piece() {
    Download download = new Download();

    assertThat(download.outcome(new Range(5, PIECE + 7), new Range(3, 3), new Range(0, 9)))
        .isNull();
    assertThat(download.written)
        .containsExactly(
            new Piece(0, 5, PIECE),
            new Piece(0, PIECE + 5, 2),
            new Piece(1, 3, 0),
            new Piece(2, 0, 9));
  }

  @Test
  void a_copy_without_ranges_succeeds() {
    assertThat(new Download().outcome()).isNull();
  }

  @Test
  void a_copy_resumes_at_its_first_gap_and_writes_each_piece_once() {
    Download download = new Download();
    download.requestFailure =
        piece ->
            piece.offset() == 50L * PIECE && download.gaps.size() < 3
                ? new IndeterminateException("no answer")
                : null;

    assertThat(download.outcome(pieces(100))).isNull();
    assertThat(download.written).isEqualTo(firstPieces(100));
    assertThat(download.gaps).map(Gap::attempts).containsExactly(1, 2, 3);
    assertThat(download.requested).containsOnlyOnceElementsOf(firstPieces(50));
  }

  @Test
  void a_lasting_refusal_ends_the_copy_after_its_last_step() {
    writeNanos = 5 * MILLI;
    RefusedException refusal = new RefusedException("the file is gone");
    Download download = new Download();
    download.requestFailure = piece -> piece.offset() == 50L * PIECE ? refusal : null;

    assertThat(download.outcome(pieces(100))).isSameAs(refusal);
    assertThat(download.gaps).hasSize(2);
    assertThat(download.written).isEqualTo(firstPieces(50));
    assertThat(download.openSteps).isZero();
  }

  @Test
  void a_wrong_answer_is_not_requested_again() {
    RuntimeException wrong = new IllegalStateException("the answer is too short");
    Download download = new Download();
    download.requestFailure = piece -> piece.offset() == 50L * PIECE ? wrong : null;

    assertThat(download.outcome(pieces(100))).isSameAs(wrong);
    assertThat(download.gaps).isEmpty();
  }

  @Test
  void a_failed_write_ends_the_copy() {
    Download download = new Download();
    download.writeFailure = new RefusedException("the disk is full");

    assertThat(download.outcome(pieces(100))).isSameAs(download.writeFailure);
    assertThat(download.gaps).isEmpty();
    assertThat(download.requested).hasSizeLessThan(10);
  }

  @Test
  void a_broken_connection_gets_time_to_return_unless_the_peer_has_ended() {
    Throwable broken = new IndeterminateException("the connection broke");
    Throwable refused = new RefusedException("not connected");

    assertThat(new Gap(broken, refused, 9, 99).isTransient(100)).isTrue();
    assertThat(new Gap(broken, refused, 9, 100).isTransient(100)).isFalse();
    assertThat(new Gap(broken, new NotListeningException("down"), 2, 1).isTransient(100)).isFalse();
  }

  @Test
  void a_slow_disk_limits_the_bytes_in_memory() {
    MemoryBudget.limit(node, 4L * 32 * PIECE);
    writeNanos = 10 * MILLI;
    Download download = new Download();

    assertThat(download.outcome(pieces(300))).isNull();
    assertThat(download.mostUnwritten).isEqualTo(32);
  }

  @Test
  void a_long_link_is_filled() {
    distanceNanos = 300 * MILLI;
    long beganNanos = sim.nowNanos();

    assertThat(new Download().outcome(pieces(5_000))).isNull();
    // The bytes alone take five seconds.
    assertThat(sim.nowNanos() - beganNanos).isLessThan(10_000 * MILLI);
  }

  @Test
  void copies_from_several_peers_share_the_budget_of_a_narrow_link() {
    pieceNanos = 120 * MILLI;
    distanceNanos = MILLI;
    List<CompletableFuture<Void>> all =
        IntStream.range(0, 8).mapToObj(i -> new Download().from("p" + i, pieces(10))).toList();
    sim.await(FutureCombinators.all(all), LIMIT);

    // One piece of each copy would take eight times as long as a piece.
    assertThat(longestQueueNanos).isLessThanOrEqualTo(2 * pieceNanos);
  }

  /** Copies an array over a short link that takes {@code nanosPerByte} at each offset. */
  private List<Piece> copyArray(int bytes, LongUnaryOperator nanosPerByte) {
    List<Piece> pieces = new ArrayList<>();
    distanceNanos = MILLI / 10;
    Download link = new Download();
    RangeCopy.Mover mover =
        new RangeCopy.Mover() {
          @Override
          public CompletableFuture<byte[]> request(Piece piece, byte[] read) {
            pieces.add(piece);
            pieceNanos = piece.bytes() * nanosPerByte.applyAsLong(piece.offset());
            return link.request(piece, read);
          }

          @Override
          public boolean resumes(Gap gap) {
            return false;
          }
        };
    BulkTraffic.measured(node, NodeId.of("peer"), distanceNanos);
    RangeCopy copy = RangeCopy.ofArrays(node, scope, NodeId.of("peer"), () -> false);
    sim.await(copy.run(List.of(new Range(0, bytes)), mover), LIMIT);
    return pieces;
  }

  @Test
  void an_array_crosses_a_fast_link_in_the_largest_pieces() {
    assertThat(copyArray(100 * (512 << 10), offset -> 3).size()).isLessThan(150);
    assertThat(longestQueueNanos).isLessThan(8 * MILLI);
  }

  @Test
  void an_array_builds_no_long_queue_on_a_narrow_link() {
    copyArray(4 << 20, offset -> 800);

    assertThat(longestQueueNanos).isLessThan(50 * MILLI);
  }

  @Test
  void the_pieces_of_an_array_shrink_when_its_link_narrows() {
    List<Piece> pieces = copyArray(16 << 20, offset -> offset < 8 << 20 ? 3 : 800);

    assertThat(pieces)
        .filteredOn(piece -> piece.offset() > 11 << 20)
        .isNotEmpty()
        .allMatch(piece -> piece.bytes() <= PIECE);
  }

  @Test
  void a_range_must_not_end_before_it_begins() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new Range(5, 4))
        .withMessage("to must be at least 5, was 4");
  }

  @Test
  void pieces_are_read_one_at_a_time_and_a_failed_read_ends_the_copy() {
    CompletableFuture<byte[]> reading = new CompletableFuture<>();
    List<Piece> reads = new ArrayList<>();
    Download download =
        new Download() {
          @Override
          public CompletableFuture<byte[]> read(Piece piece) {
            reads.add(piece);
            return reading;
          }
        };
    RuntimeException damaged = new IllegalStateException("the file is damaged");
    sim.at(Duration.ofSeconds(1), () -> reading.completeExceptionally(damaged));

    assertThat(download.outcome(pieces(10))).isSameAs(damaged);
    assertThat(reads).isEqualTo(firstPieces(1));
    assertThat(download.requested).isEmpty();
  }

  @Test
  void a_copy_reports_the_first_of_several_failed_writes() {
    writeNanos = 100 * MILLI;
    Download download =
        new Download() {
          @Override
          public CompletableFuture<Void> write(Piece piece, byte[] received) {
            writeFailure = new IllegalStateException("write " + written.size());
            return super.write(piece, received);
          }
        };

    assertThat(download.outcome(pieces(3))).hasMessage("write 0");
    assertThat(download.written).hasSize(3);
  }

  @Test
  void an_array_resumes_after_a_request_that_was_refused_at_once() {
    Download download =
        new Download() {
          @Override
          public CompletableFuture<byte[]> request(Piece piece, byte[] read) {
            if (gaps.isEmpty()) {
              throw new RefusedException("the send queue is full");
            }
            return super.request(piece, read);
          }
        };
    RangeCopy copy = RangeCopy.ofArrays(node, scope, NodeId.of("peer"), () -> false);

    sim.await(copy.run(List.of(pieces(1)), download), Duration.ofMillis(100));
    assertThat(download.written).isEqualTo(firstPieces(1));
  }

  @Test
  void a_copy_does_not_resume_after_its_scope_has_closed() {
    Download download =
        new Download() {
          @Override
          public CompletableFuture<byte[]> request(Piece piece, byte[] read) {
            scope.close();
            throw new RefusedException("closed");
          }
        };

    assertThat(download.outcome(pieces(3))).hasMessage("closed");
    assertThat(download.gaps).isEmpty();
  }

  @Test
  void a_crowded_send_queue_gets_one_piece_at_a_time() {
    Download download = new Download();
    RangeCopy copy = RangeCopy.ofFiles(node, scope, NodeId.of("peer"), () -> true);

    sim.await(copy.run(List.of(pieces(20)), download), LIMIT);
    assertThat(download.written).isEqualTo(firstPieces(20));
    assertThat(longestQueueNanos).isEqualTo(pieceNanos);
  }

  @Test
  void an_array_fills_a_fast_link_that_is_long() {
    pieceNanos = MILLI / 10;
    RangeCopy copy = RangeCopy.ofArrays(node, scope, NodeId.of("peer"), () -> false);
    long beganNanos = sim.nowNanos();

    sim.await(copy.run(List.of(pieces(3_000)), new Download()), LIMIT);
    // The bytes alone take 300 ms.
    assertThat(sim.nowNanos() - beganNanos).isLessThan(600 * MILLI);
  }

  @Test
  void a_wide_window_is_filled_in_bursts_of_4_mib_without_waiting_for_an_answer() {
    MemoryBudget.limit(node, 256 << 20);
    pieceNanos = MILLI / 100;
    distanceNanos = 100 * MILLI;
    RangeCopy copy = RangeCopy.ofFiles(node, scope, NodeId.of("peer"), () -> false);
    BulkTraffic.measured(node, NodeId.of("peer"), distanceNanos);
    // The first copy widens the window.
    sim.await(copy.run(List.of(pieces(4_000)), new Download()), LIMIT);
    int burst = (4 << 20) / PIECE;
    Download download = new Download();
    CompletableFuture<Void> done = copy.run(List.of(pieces(2 * burst)), download);

    sim.runUntil(() -> !download.requested.isEmpty(), LIMIT);
    assertThat(download.requested.size()).isEqualTo(burst);
    sim.runUntil(() -> download.requested.size() > burst, LIMIT);
    assertThat(download.written).isEmpty();
    sim.await(done, LIMIT);
    assertThat(download.written).isEqualTo(firstPieces(2 * burst));
  }

  @AfterEach
  void close() {
    sim.close();
  }

  private static Range pieces(int count) {
    return new Range(0, (long) count * PIECE);
  }

  private static List<Piece> firstPieces(int count) {
    return IntStream.range(0, count).mapToObj(i -> new Piece(0, (long) i * PIECE, PIECE)).toList();
  }

  private class Download implements RangeCopy.Mover {
    final List<Piece> requested = new ArrayList<>();
    final List<Piece> written = new ArrayList<>();
    final List<Gap> gaps = new ArrayList<>();
    Function<Piece, Throwable> requestFailure = piece -> null;
    Throwable writeFailure;
    int openSteps;
    int mostUnwritten;

    CompletableFuture<Void> from(String peer, Range... ranges) {
      RangeCopy copy = RangeCopy.ofFiles(node, scope, NodeId.of(peer), () -> false);
      BulkTraffic.measured(node, NodeId.of(peer), distanceNanos);
      return copy.run(List.of(ranges), this);
    }

    /** Returns the failure of the copy, or null. */
    Throwable outcome(Range... ranges) {
      return sim.await(from("peer", ranges).handle((done, failure) -> failure), LIMIT);
    }

    @Override
    public int pieceBytes(int suggestedBytes) {
      return PIECE;
    }

    @Override
    public CompletableFuture<byte[]> request(Piece piece, byte[] read) {
      requested.add(piece);
      linkFreeNanos = Math.max(linkFreeNanos, sim.nowNanos()) + pieceNanos;
      longestQueueNanos = Math.max(longestQueueNanos, linkFreeNanos - sim.nowNanos());
      return at(
          linkFreeNanos + distanceNanos, new byte[piece.bytes()], requestFailure.apply(piece));
    }

    @Override
    public CompletableFuture<Void> write(Piece piece, byte[] received) {
      written.add(piece);
      diskFreeNanos = Math.max(diskFreeNanos, sim.nowNanos()) + writeNanos;
      return at(diskFreeNanos, null, writeFailure);
    }

    @Override
    public boolean resumes(Gap gap) {
      gaps.add(gap);
      return gap.isTransient(10_000 * MILLI);
    }

    private <T> CompletableFuture<T> at(long nanos, T value, Throwable failure) {
      CompletableFuture<T> step = new CompletableFuture<>();
      openSteps++;
      mostUnwritten = Math.max(mostUnwritten, openSteps);
      scope.later(
          nanos - sim.nowNanos(),
          () -> {
            openSteps--;
            FutureCombinators.settle(step, value, failure);
          });
      return step;
    }
  }
}
