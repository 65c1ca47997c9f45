package io.quorate.benchmarks;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;

/**
 * Measures the machine's loopback as a baseline: a round trip of 100 bytes between two blocking
 * sockets.
 */
final class LoopbackRoundTrip {
  private static final int BYTES = 100;
  private static final int TIMES = 5_000;

  private LoopbackRoundTrip() {}

  static double medianMicros() throws IOException, InterruptedException {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Socket client = new Socket(server.getInetAddress(), server.getLocalPort());
        Socket accepted = server.accept()) {
      client.setTcpNoDelay(true);
      accepted.setTcpNoDelay(true);
      Thread echo = new Thread(() -> echo(accepted), "echo");
      echo.start();
      DataInputStream in = new DataInputStream(client.getInputStream());
      OutputStream out = client.getOutputStream();
      byte[] bytes = new byte[BYTES];
      long[] nanos = new long[TIMES];
      for (int i = 0; i < TIMES; i++) {
        long start = System.nanoTime();
        out.write(bytes);
        in.readFully(bytes);
        nanos[i] = System.nanoTime() - start;
      }
      client.shutdownOutput();
      echo.join();
      Arrays.sort(nanos);
      return nanos[TIMES / 2] / 1e3;
    }
  }

  private static void echo(Socket socket) {
    byte[] bytes = new byte[BYTES];
    try {
      DataInputStream in = new DataInputStream(socket.getInputStream());
      for (int i = 0; i < TIMES; i++) {
        in.readFully(bytes);
        socket.getOutputStream().write(bytes);
      }
    } catch (IOException e) {
      throw new IllegalStateException("loopback failed", e);
    }
  }
}
