package io.quorate.examples.regions;

import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;

/** The peer of every transfer: a new connection that carries the same bytes and nothing else. */
public final class PlainTcp {
  private static final int PORT = 7399;
  private static final int REGION = 2;

  private PlainTcp() {}

  /** Receives one stream, and confirms its end by closing the connection. */
  public static void main(String... arguments) throws IOException {
    try (ServerSocket server = new ServerSocket(PORT, 1, InetAddress.getByName(Rig.host(REGION)))) {
      System.out.println("listening");
      try (Socket socket = server.accept()) {
        socket.getInputStream().transferTo(OutputStream.nullOutputStream());
      }
    }
  }

  /** The time from the first of {@code bytes} until the receiver has confirmed the last one. */
  public static double seconds(long bytes) throws IOException {
    new RemoteProcess(REGION, Rig.java(PlainTcp.class)).answer();
    byte[] block = new byte[1 << 20];
    try (Socket socket = new Socket(Rig.host(REGION), PORT)) {
      socket.setTcpNoDelay(true);
      double start = Rig.seconds();
      for (long left = bytes; left > 0; left -= block.length) {
        socket.getOutputStream().write(block, 0, (int) Math.min(left, block.length));
      }
      socket.shutdownOutput();
      socket.getInputStream().readAllBytes();
      return Rig.seconds() - start;
    }
  }
}
