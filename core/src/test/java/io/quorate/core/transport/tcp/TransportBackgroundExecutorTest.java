package io.quorate.core.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** A name service that answers late, never, or wrongly. */
class TransportBackgroundExecutorTest {
  private static final InetAddress FIRST = InetAddress.getLoopbackAddress();

  private final CountDownLatch answered = new CountDownLatch(1);
  private volatile boolean hangs;
  private final NettyLoops loops = new NettyLoops("test-", 1, System::nanoTime);
  private final TransportBackgroundExecutor background =
      new TransportBackgroundExecutor("test-background", this::resolve);

  @AfterEach
  void close() {
    answered.countDown();
    background.close();
    loops.close();
  }

  private InetAddress[] resolve(String host) throws UnknownHostException {
    if (host.equals("hangs") || hangs) {
      try {
        answered.await();
      } catch (InterruptedException e) {
        throw new UnknownHostException(host);
      }
    }
    if (host.equals("unknown")) {
      throw new UnknownHostException(host);
    }
    return new InetAddress[] {FIRST, FIRST};
  }

  private CompletableFuture<List<InetAddress>> ask(String host) {
    CompletableFuture<List<InetAddress>> found = new CompletableFuture<>();
    background.resolve(host, loops.next(), (addresses, problem) -> found.complete(addresses));
    return found;
  }

  @Test
  void a_name_that_is_never_answered_holds_up_no_other() throws Exception {
    CompletableFuture<List<InetAddress>> hanging = ask("hangs");

    assertThat(ask("healthy").get(30, TimeUnit.SECONDS)).containsExactly(FIRST, FIRST);
    assertThat(ask("unknown").get(30, TimeUnit.SECONDS)).isEmpty();

    assertThat(hanging).isNotDone();
    answered.countDown();
    assertThat(hanging.get(30, TimeUnit.SECONDS)).isNotEmpty();
  }

  @Test
  void a_name_that_was_answered_once_keeps_its_addresses_while_it_is_not() throws Exception {
    ask("healthy").get(30, TimeUnit.SECONDS);
    hangs = true;

    assertThat(ask("healthy").get(30, TimeUnit.SECONDS)).containsExactly(FIRST, FIRST);
  }
}
