package io.quorate.core.wal;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.argument.Text;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.memory.MemoryShares;
import io.quorate.core.storage.Storage;
import io.quorate.core.storage.StorageException;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Has a log recovered where blocking is allowed and hands it over on its loop. */
final class Opening {
  private static final Logger log = LoggerFactory.getLogger(Opening.class);

  private Opening() {}

  static CompletableFuture<WriteAheadLog> open(
      Environment environment, String directory, EventLoop loop, WalOptions options) {
    Storage.checkPath(directory);
    Objects.requireNonNull(loop, "loop");
    Objects.requireNonNull(options, "options");
    try {
      return openNow(environment, directory, loop, options);
    } catch (RejectedExecutionException e) {
      return CompletableFuture.failedFuture(closed(directory, e));
    }
  }

  private static StorageException closed(String directory, Throwable cause) {
    return new StorageException("the environment of " + directory + " is closed", cause);
  }

  private static CompletableFuture<WriteAheadLog> openNow(
      Environment environment, String directory, EventLoop loop, WalOptions options) {
    String name = Text.nameOfPath(directory);
    Executor files = environment.blockingExecutor("wal-files." + name);
    WalWorld world =
        new WalWorld(
            environment.storage(),
            directory,
            options,
            loop,
            environment.blockingExecutor("wal-write." + name),
            files,
            environment.metrics(),
            environment.clock(),
            environment.faults(),
            MemoryShares.of(environment).join(options.cacheBytes() + options.maxPendingBytes()));
    long nonce = environment.random("wal." + directory).nextLong();
    CompletableFuture<WriteAheadLog> future = new CompletableFuture<>();
    ReplyFuture<Void> open = new ReplyFuture<>(environment);
    open.whenComplete(
        (nothing, ended) -> {
          if (ended != null) {
            future.completeExceptionally(closed(directory, ended));
          }
        });
    world
        .scopeOn(loop)
        .<WriteAheadLog>blocking(files, () -> recover(world, nonce, open))
        .whenComplete(
            (opened, failure) -> {
              if (failure == null) {
                future.complete(opened);
              } else {
                open.complete(null);
                world.memory().close();
                future.completeExceptionally(failure);
              }
            });
    return future;
  }

  private static SharedLog recover(WalWorld world, long nonce, ReplyFuture<Void> open) {
    SharedLog opened =
        new Recovery(world.storage(), world.directory(), world.options(), nonce).run(world);
    opened.endWith(open);
    opened.start();
    log.debug(
        "write-ahead log opened directory={} durablePosition={} logs={} bytes={}",
        world.directory(),
        opened.durablePosition(),
        opened.logIds().size(),
        opened.sizeBytes());
    return opened;
  }
}
