package io.quorate.cassandra;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.DriverException;
import com.datastax.oss.driver.api.core.connection.FrameTooLongException;
import com.datastax.oss.driver.api.core.cql.AsyncResultSet;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.driver.api.core.metadata.TokenMap;
import com.datastax.oss.driver.api.core.metadata.token.Token;
import com.datastax.oss.driver.api.core.metadata.token.TokenRange;
import com.datastax.oss.driver.api.core.servererrors.QueryValidationException;
import com.datastax.oss.driver.api.core.servererrors.ReadFailureException;
import io.quorate.core.RefusedException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a table once, outside the driver's threads: one range of tokens after the other, and page
 * by page. The page size depends on the size of the rows read so far. A range that the server
 * cannot read at once, for example because of too many tombstones, is divided. While the server
 * does not answer, the scan waits, since it may have run for hours.
 *
 * <p>Rows that cannot be decoded are skipped, and named at the end.
 */
final class TableScan {
  private static final Logger log = LoggerFactory.getLogger(TableScan.class);
  private static final int MOST_NAMED = 20;
  private static final int FIRST_ROWS = 16;
  private static final int MOST_ROWS = 1_000;
  private static final long PAGE_BYTES = 1 << 20;
  private static final int PIECES = 8;

  /** Limit for repeated division: 8 to the power of 6 parts of a node's range. */
  private static final int MOST_CUTS = 6;

  /** Limit for the time without an answer, during which a server can restart. */
  private static final long TIMEOUT_NANOS = TimeUnit.MINUTES.toNanos(2);

  /** Visitors may block, which must stop neither the driver nor the common pool. */
  private static final Executor WORKERS = Thread::startVirtualThread;

  private static final Executor IN_A_SECOND =
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, WORKERS);

  /**
   * Reads a row and returns the call of the visitor; empty if the row does not count. An exception
   * of that call ends the scan.
   */
  interface RowReader {
    Optional<Runnable> read(Row row);
  }

  /** Queries one page. */
  interface Pages {
    /**
     * @param from exclusive
     * @param to inclusive
     * @param state the start of the page; null at the beginning of the range
     */
    CompletionStage<AsyncResultSet> page(Token from, Token to, int rows, ByteBuffer state);
  }

  private record Part(TokenRange range, int cuts) {}

  private final Pages pages;

  /** Queries whole rows to measure their size, if {@link #pages} returns only a part of each. */
  private final Optional<Pages> samples;

  private final RowReader reader;
  private final Deque<Part> left = new ArrayDeque<>();
  private final List<String> unreadable = new ArrayList<>();
  private long unreadableCount;
  private long count;
  private int rows = FIRST_ROWS;
  private TokenMap tokens;

  /** The place of the last row that was read in the present range; null at its beginning. */
  private Token last;

  private long answeredNanos;
  private boolean isWaiting;

  TableScan(Pages pages, Optional<Pages> samples, RowReader reader) {
    this.pages = pages;
    this.samples = samples;
    this.reader = reader;
  }

  /** Completes with the number of rows. */
  CompletableFuture<Long> run(CqlSession session) {
    tokens =
        session
            .getMetadata()
            .getTokenMap()
            .orElseThrow(() ->
                new IllegalStateException(
                    "scans need the driver's token map: advanced.metadata.token-map.enabled"));
    answeredNanos = System.nanoTime();
    tokens
        .getTokenRanges()
        .forEach(range -> range.unwrap().forEach(whole -> left.add(new Part(whole, 0))));
    CompletableFuture<Long> result = new DriverThreadFuture<>(session.getName());
    nextPart(result);
    return result;
  }

  private void nextPart(CompletableFuture<Long> result) {
    last = null;
    Part part = left.poll();
    if (part == null) {
      end(result);
    } else if (samples.isEmpty()) {
      nextPage(part, null, result);
    } else {
      samples
          .get()
          .page(part.range().getStart(), part.range().getEnd(), FIRST_ROWS, null)
          .whenCompleteAsync(
              (page, failure) -> {
                if (failure == null) {
                  fit(page.currentPage());
                }
                nextPage(part, null, result); // the next read repeats the failure and handles it
              },
              WORKERS);
    }
  }

  /** Adjusts the number of rows per page to the size of {@code some} rows. */
  private void fit(Iterable<Row> some) {
    long bytes = 0;
    long found = 0;
    for (Row row : some) {
      found++;
      for (int i = 0; i < row.size(); i++) {
        bytes += row.getBytesUnsafe(i) == null ? 0 : row.getBytesUnsafe(i).remaining();
      }
    }
    if (found > 0) {
      rows = (int) Math.max(1, Math.min(MOST_ROWS, PAGE_BYTES * found / Math.max(1, bytes)));
    }
  }

  private void nextPage(Part part, ByteBuffer state, CompletableFuture<Long> result) {
    if (result.isDone()) {
      return;
    }
    pages
        .page(part.range().getStart(), part.range().getEnd(), rows, state)
        .whenCompleteAsync(
            (page, failure) -> {
              Throwable cause =
                  failure instanceof CompletionException ? failure.getCause() : failure;
              if (cause == null) {
                answeredNanos = System.nanoTime();
                isWaiting = false;
                take(part, page, result);
              } else if (cause instanceof ReadFailureException && part.cuts() < MOST_CUTS) {
                divideRest(part);
                nextPart(result);
              } else if (cause instanceof FrameTooLongException && rows > 1) {
                // These rows are larger than the previous ones.
                rows = Math.max(1, rows / PIECES);
                nextPage(part, state, result);
              } else if (isPassing(cause) && System.nanoTime() - answeredNanos < TIMEOUT_NANOS) {
                if (!isWaiting) {
                  log.warn("scan of a table waits for the server", cause);
                }
                isWaiting = true;
                IN_A_SECOND.execute(() -> nextPage(part, state, result));
              } else {
                result.completeExceptionally(DriverFailureTranslator.of(cause, false));
              }
            },
            WORKERS);
  }

  private void divideRest(Part part) {
    Token end = part.range().getEnd();
    if (end.equals(last)) {
      return;
    }
    TokenRange rest = last == null ? part.range() : tokens.newTokenRange(last, end);
    rest.splitEvenly(PIECES).forEach(piece -> left.addFirst(new Part(piece, part.cuts() + 1)));
  }

  /** Returns whether the server may answer later; it refuses a wrong query each time. */
  private static boolean isPassing(Throwable cause) {
    return cause instanceof DriverException
        && !(cause instanceof QueryValidationException)
        && !(cause instanceof FrameTooLongException)
        && !(cause instanceof ReadFailureException);
  }

  private void take(Part part, AsyncResultSet page, CompletableFuture<Long> result) {
    List<Row> found = new ArrayList<>();
    page.currentPage().forEach(found::add);
    if (samples.isEmpty()) {
      fit(found);
    }
    if (!found.isEmpty()) {
      last = tokens.newToken(found.get(found.size() - 1).getBytesUnsafe("key"));
    }
    try {
      // The caller may have cancelled the scan.
      for (int i = 0; i < found.size() && !result.isDone(); i++) {
        visit(found.get(i));
      }
    } catch (Throwable e) {
      // The visitor has failed, which affects only this scan.
      result.completeExceptionally(e);
      return;
    }
    if (result.isDone()) {
      return;
    }
    if (page.hasMorePages()) {
      nextPage(part, page.getExecutionInfo().getPagingState(), result);
    } else {
      nextPart(result);
    }
  }

  private void visit(Row row) {
    Optional<Runnable> telling;
    try {
      telling = reader.read(row);
    } catch (RuntimeException e) {
      unreadableCount++;
      if (unreadable.size() < MOST_NAMED) {
        unreadable.add(e.getMessage());
      }
      return;
    }
    if (telling.isPresent()) {
      telling.get().run();
      count++;
    }
  }

  private void end(CompletableFuture<Long> result) {
    if (unreadableCount == 0) {
      result.complete(count);
    } else {
      result.completeExceptionally(
          new RefusedException(
              count
                  + " keys were visited, "
                  + unreadableCount
                  + " could not be read: "
                  + unreadable));
    }
  }
}
