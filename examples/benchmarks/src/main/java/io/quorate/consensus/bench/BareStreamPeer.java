package io.quorate.consensus.bench;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;

/**
 * Like {@link BarePeer}, for many puts in flight. The caller sends each record and writes it to the
 * leader's file, and each of the three files is synced once for all records that have arrived. It
 * keeps no map, computes no checksum and takes no snapshot.
 */
final class BareStreamPeer implements Peer {
  private final FileChannel log;
  private final List<SocketChannel> followers = new ArrayList<>();
  private final ByteBuffer record = ByteBuffer.allocateDirect(1 << 20);
  private final Semaphore written = new Semaphore(0);
  private final Deque<CompletableFuture<Void>> waiting = new ArrayDeque<>();

  /** The number of synced records: of the leader, then of each follower. */
  private final long[] synced = new long[3];

  private long completed;

  /** One step of a thread; returns the number of further records that a member has synced. */
  private interface Progress {
    int next() throws IOException, InterruptedException;
  }

  BareStreamPeer(Path directory) throws IOException {
    log = BarePeer.preallocate(directory.resolve("leader"));
    count(0, this::sync);
    try (ServerSocketChannel server = ServerSocketChannel.open()) {
      server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      for (int member = 1; member < synced.length; member++) {
        SocketChannel out = SocketChannel.open(server.getLocalAddress());
        followers.add(out.setOption(StandardSocketOptions.TCP_NODELAY, true));
        BarePeer.startFollower(server.accept(), directory.resolve("follower" + member));
        ByteBuffer answers = ByteBuffer.allocateDirect(1 << 12);
        count(member, () -> out.read(answers.clear()));
      }
    }
  }

  private int sync() throws IOException, InterruptedException {
    written.acquire();
    int records = 1 + written.drainPermits();
    log.force(false);
    return records;
  }

  private void count(int member, Progress progress) {
    Runnable counting =
        () -> {
          try {
            for (int records = progress.next(); records >= 0; records = progress.next()) {
              synced(member, records);
            }
          } catch (IOException | InterruptedException e) {
            throw new IllegalStateException("member " + member + " has failed", e);
          }
        };
    Thread thread = new Thread(counting, "member" + member);
    thread.setDaemon(true);
    thread.start();
  }

  private synchronized void synced(int member, int records) {
    synced[member] += records;
    for (; completed < Math.min(synced[0], Math.max(synced[1], synced[2])); completed++) {
      waiting.remove().complete(null);
    }
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    synchronized (this) {
      waiting.add(done);
    }
    record.clear().putInt(Integer.BYTES + key.length + value.length).put(key).put(value).flip();
    try {
      for (SocketChannel follower : followers) {
        follower.write(record.rewind());
      }
      BarePeer.write(log, record.rewind());
      written.release();
    } catch (IOException e) {
      done.completeExceptionally(e);
    }
    return done;
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    throw new UnsupportedOperationException("the bare program has no map");
  }

  @Override
  public CompletableFuture<?> leaseRead(byte[] key) {
    return read(key);
  }

  @Override
  public void close() throws IOException {
    for (SocketChannel follower : followers) {
      follower.shutdownOutput();
    }
    log.close();
  }
}
