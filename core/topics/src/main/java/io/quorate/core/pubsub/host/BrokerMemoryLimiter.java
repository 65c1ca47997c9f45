package io.quorate.core.pubsub.host;

import io.quorate.core.Environment;
import io.quorate.core.MemoryBudget;
import io.quorate.core.RefusedException;
import io.quorate.core.pubsub.Message;
import io.quorate.core.pubsub.broker.BrokerCommandCodec;
import io.quorate.core.pubsub.broker.EncodedMessage;
import io.quorate.core.pubsub.broker.EncodedMessageList;
import io.quorate.core.pubsub.broker.protocol.BrokerCommand;
import io.quorate.core.pubsub.broker.protocol.Outcome;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Refuses messages that do not fit into the memory of this process, before they reach a broker. A
 * broker cannot decide this itself, since its replicas have other heaps. Thread-safe.
 */
public final class BrokerMemoryLimiter {
  private static final int MESSAGE_BYTES = 200;

  /** The fraction of the memory for messages that wait for memory. */
  private static final int PARTS = 8;

  private final MemoryBudget.Account onTheirWay;
  private final long reservedBytes;

  /**
   * Limits the submissions to one broker of {@code environment}.
   *
   * @param use the name of these messages in refusals
   * @param mayWait whether the broker waits for memory by itself, so that a few messages are
   *     accepted without it
   */
  public BrokerMemoryLimiter(Environment environment, String use, boolean mayWait) {
    MemoryBudget budget = MemoryBudget.of(environment);
    this.onTheirWay = budget.account(use);
    this.reservedBytes = mayWait ? budget.limitBytes() / PARTS : 0;
  }

  /** Reserves {@code bytes}; false if there is not enough memory. */
  public boolean take(long bytes) {
    if (onTheirWay.useBytes() + bytes <= reservedBytes) {
      onTheirWay.add(bytes);
      return true;
    }
    return onTheirWay.take(bytes);
  }

  /** Counts {@code bytes} whether or not they fit. */
  public void add(long bytes) {
    onTheirWay.add(bytes);
  }

  /** Releases {@code bytes}. */
  public void release(long bytes) {
    onTheirWay.release(bytes);
  }

  /** Describes the data that fills the memory. */
  public String shortage() {
    return onTheirWay.shortage();
  }

  /** Runs {@code submission} if there is memory for {@code command} until it is answered. */
  public CompletableFuture<List<Outcome>> admit(
      BrokerCommand command, Supplier<CompletableFuture<List<Outcome>>> submission) {
    long bytes = bytesOf(command);
    if (bytes == 0) {
      return submission.get();
    }
    if (!take(bytes)) {
      return CompletableFuture.failedFuture(new RefusedException(onTheirWay.shortage()));
    }
    CompletableFuture<List<Outcome>> answer;
    try {
      answer = submission.get();
    } catch (RuntimeException e) {
      onTheirWay.release(bytes);
      throw e;
    }
    answer.whenComplete((outcomes, failure) -> onTheirWay.release(bytes));
    return answer;
  }

  /** The memory that {@code command} adds; 0 if it contains only tombstones, which free memory. */
  private static long bytesOf(BrokerCommand command) {
    long bytes = 0;
    if (command.messages() instanceof EncodedMessageList list) {
      for (EncodedMessage message : EncodedMessageList.encode(list)) {
        bytes += message.isTombstone() ? 0 : message.sizeBytes() + MESSAGE_BYTES;
      }
    } else {
      for (Message message : command.messages()) {
        bytes += message.unwrap().length > 0 ? bytesOf(message) : 0;
      }
    }
    return bytes > 0
        ? bytes
        : command instanceof BrokerCommand.Ask ask ? bytesOf(ask.message()) : 0;
  }

  /** Returns whether {@code command} may need more space than it frees. Tombstones free space. */
  static boolean needsSpace(BrokerCommand command) {
    return bytesOf(command) > 0 || command instanceof BrokerCommand.Create;
  }

  /** Returns whether the command that was written as {@code bytes} brings messages. */
  public static boolean storesMessages(byte[] bytes) {
    return BrokerCommandCodec.storesMessages(bytes);
  }

  /** An estimate of the memory of {@code message} while it is being sent. */
  public static long bytesOf(Message message) {
    return message.sizeBytes() + MESSAGE_BYTES;
  }
}
