package io.quorate.compatibility;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.pubsub.Broker;
import io.quorate.core.pubsub.BusOptions;
import io.quorate.core.pubsub.MessageBus;
import io.quorate.core.pubsub.TopicKind;
import io.quorate.core.pubsub.TopicOptions;
import io.quorate.core.wal.LogicalLog;
import io.quorate.core.wal.WalOptions;
import io.quorate.core.wal.WriteAheadLog;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** A write-ahead log on one node's disk, and a durable broker with some of its entries. */
final class LocalLogs implements AutoCloseable {
  final MessageBus bus;
  private final EventLoop loop;
  private final WriteAheadLog wal;
  private final LogicalLog log;
  private final Broker broker;

  LocalLogs(Environment environment) {
    loop = environment.eventLoop("local");
    wal =
        Services.await(
            WriteAheadLog.open(
                environment, "log", loop, WalOptions.of("local").withSegmentBytes(1 << 20)));
    log = wal.log(7);
    broker = Services.await(Broker.openDurable(environment, "local", wal, 1, 16 << 10));
    bus = MessageBus.open(environment, broker, BusOptions.defaults().withName("local"));
    Services.await(bus.create(Services.TOPIC, TopicOptions.of(TopicKind.DURABLE)));
  }

  /** Completes with the entry's index once it is durable. */
  CompletableFuture<Long> append(String entry) {
    CompletableFuture<Long> index = new CompletableFuture<>();
    loop.execute(() -> {
      long its = log.nextIndex();
      long position = log.append(entry.getBytes(StandardCharsets.UTF_8));
      log.durable(position)
          .whenComplete((done, failure) -> {
            if (failure == null) {
              index.complete(its);
            } else {
              index.completeExceptionally(failure);
            }
          });
    });
    return index;
  }

  CompletableFuture<String> read(long index) {
    CompletableFuture<String> entry = new CompletableFuture<>();
    loop.execute(() -> {
      if (index >= log.nextIndex()) {
        entry.complete("missing");
        return;
      }
      CompletableFuture<List<byte[]>> reading = log.read(index, 1);
      reading.whenComplete((found, failure) ->
          entry.complete(
              failure == null
                  ? new String(found.get(0), StandardCharsets.UTF_8)
                  : String.valueOf(failure)));
    });
    return entry;
  }

  @Override
  public void close() {
    bus.close();
    broker.close();
    Services.await(wal.shutdown());
  }
}
