package io.quorate.consensus.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The syncs and messages of a replicated put, and nothing else. The caller sends the record to two
 * followers, syncs its own file, and waits for the first follower that has synced too. The files
 * are preallocated. One put at a time.
 */
final class BarePeer implements Peer {
  private static final int FILE_BYTES = 16 << 20;
  private static final int FOLLOWERS = 2;

  private final FileChannel log;
  private final Selector answers = Selector.open();
  private final List<SocketChannel> followers = new ArrayList<>();
  private final long[] acknowledged = new long[FOLLOWERS];
  private final ByteBuffer record = ByteBuffer.allocateDirect(1 << 16);
  private long puts;

  BarePeer(Path directory) throws IOException {
    log = preallocate(directory.resolve("leader"));
    try (ServerSocketChannel server = ServerSocketChannel.open()) {
      server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
      for (int i = 0; i < FOLLOWERS; i++) {
        SocketChannel out = SocketChannel.open(server.getLocalAddress());
        startFollower(server.accept(), directory.resolve("follower" + i));
        out.setOption(StandardSocketOptions.TCP_NODELAY, true).configureBlocking(false);
        out.register(answers, SelectionKey.OP_READ, i);
        followers.add(out);
      }
    }
  }

  static void startFollower(SocketChannel leader, Path path) throws IOException {
    leader.setOption(StandardSocketOptions.TCP_NODELAY, true);
    FileChannel file = preallocate(path);
    new Thread(() -> follow(leader, file), "follower").start();
  }

  static FileChannel preallocate(Path path) throws IOException {
    FileChannel file = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    // Page by page: a large write gets large pages in the cache, which are slower to sync.
    while (file.position() < FILE_BYTES) {
      file.write(ByteBuffer.allocate(4096));
    }
    file.force(true);
    return file.position(0);
  }

  private static void append(FileChannel file, ByteBuffer bytes) throws IOException {
    write(file, bytes);
    file.force(false);
  }

  static void write(FileChannel file, ByteBuffer bytes) throws IOException {
    if (file.position() + bytes.remaining() > FILE_BYTES) {
      file.position(0);
    }
    while (bytes.hasRemaining()) {
      file.write(bytes);
    }
  }

  /** Syncs the bytes that arrive, and answers with one byte for each complete record. */
  private static void follow(SocketChannel leader, FileChannel file) {
    ByteBuffer bytes = ByteBuffer.allocateDirect(FILE_BYTES / 2);
    ByteBuffer answer = ByteBuffer.allocateDirect(1 << 16);
    try (leader;
        file) {
      while (leader.read(bytes) >= 0) {
        int filled = bytes.position();
        int end = 0;
        int records = 0;
        while (end + Integer.BYTES <= filled && end + bytes.getInt(end) <= filled) {
          end += bytes.getInt(end);
          records++;
        }
        if (records > 0) {
          append(file, bytes.position(0).limit(end));
          leader.write(answer.clear().limit(records));
          bytes.limit(filled).compact();
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public CompletableFuture<?> put(byte[] key, byte[] value) {
    record.clear().putInt(Integer.BYTES + key.length + value.length).put(key).put(value).flip();
    puts++;
    try {
      for (SocketChannel follower : followers) {
        record.rewind();
        while (record.hasRemaining()) {
          follower.write(record);
        }
      }
      append(log, record.rewind());
      while (Math.max(acknowledged[0], acknowledged[1]) < puts) {
        answers.select();
        for (SelectionKey ready : answers.selectedKeys()) {
          int follower = (Integer) ready.attachment();
          int count = followers.get(follower).read(record.clear());
          if (count < 0) {
            throw new IOException("a follower has ended");
          }
          acknowledged[follower] += count;
        }
        answers.selectedKeys().clear();
      }
      return CompletableFuture.completedFuture(null);
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<?> read(byte[] key) {
    throw new UnsupportedOperationException("the bare program has no map");
  }

  @Override
  public void close() throws IOException {
    answers.close();
    for (SocketChannel follower : followers) {
      follower.close();
    }
    log.close();
  }
}
