package io.quorate.core.transport.tcp;

import io.netty.channel.ChannelPipeline;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.quorate.core.transport.Security;
import io.quorate.core.transport.TlsOptions;
import io.quorate.core.transport.TransportOptions;
import io.quorate.core.transport.rpc.NetworkNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.GeneralSecurityException;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/**
 * The TLS contexts of one node, if it uses TLS. New connections use the files that were read last.
 * Thread-safe.
 */
final class TlsContexts {
  static final String PROTOCOL = "TLSv1.3";

  private final long handshakeMillis;

  /** Null without TLS. */
  private final TlsFileReloader<Loaded> reloader;

  private volatile boolean closed;

  /** {@code problem} is the reason why peers would refuse these files; empty if there is none. */
  private record Loaded(SslContext server, SslContext client, TlsFiles files, String problem) {}

  private TlsContexts(TlsOptions options, NetworkNode node, long handshakeMillis) {
    this.handshakeMillis = handshakeMillis;
    this.reloader = options == null ? null : reloaderOf(options, node);
    if (reloader != null && !reloader.current().problem().isEmpty()) {
      NettyLoops.log.warn("{} file={}", reloader.current().problem(), options.certificates());
    }
  }

  /**
   * Reads the files now and whenever they change; does nothing without TLS.
   *
   * @throws IllegalArgumentException if they cannot be used
   */
  static TlsContexts of(
      TransportOptions options, NetworkNode node, TransportBackgroundExecutor background) {
    long handshakeMillis = options.timeouts().handshake().toMillis();
    if (!(options.security() instanceof Security.Tls tls)) {
      return new TlsContexts(null, node, handshakeMillis);
    }
    TlsContexts contexts = new TlsContexts(tls.options(), node, handshakeMillis);
    background.repeat(tls.options().reloadPeriod(), contexts::reload);
    return contexts;
  }

  /** The end of the validity of the certificate in use; empty without TLS. */
  Optional<Instant> expiry() {
    return Optional.ofNullable(reloader).map(its -> its.current().files().expiry());
  }

  /** The reason why this node's certificate cannot be used today; empty if there is none. */
  String problemWithDates() {
    return reloader == null ? "" : reloader.current().files().problemWithDates();
  }

  void addClient(ChannelPipeline pipeline) {
    if (reloader != null) {
      add(pipeline, reloader.current().client());
    }
  }

  void addServer(ChannelPipeline pipeline) {
    if (reloader != null) {
      add(pipeline, reloader.current().server());
    }
  }

  void close() {
    closed = true;
  }

  private void add(ChannelPipeline pipeline, SslContext context) {
    SslHandler handler = context.newHandler(pipeline.channel().alloc());
    handler.setHandshakeTimeoutMillis(handshakeMillis);
    handler.setCloseNotifyFlushTimeoutMillis(500);
    pipeline.addLast(handler);
  }

  private void reload() {
    if (!closed) {
      reloader.reload();
    }
  }

  private static TlsFileReloader<Loaded> reloaderOf(TlsOptions options, NetworkNode node) {
    TlsProviderSelector providers = new TlsProviderSelector();
    return new TlsFileReloader<>(options, () -> load(options, node, providers), Loaded::problem);
  }

  private static Loaded load(TlsOptions options, NetworkNode node, TlsProviderSelector providers)
      throws IOException, GeneralSecurityException {
    checkRights(options.privateKey());
    TlsFiles files = TlsFiles.read(options);
    SslProvider provider = providers.select(files);
    NettyLoops.log.info("TLS provider selected node={} provider={}", node.self(), provider);
    SslContext server =
        SslContextBuilder.forServer(files.key(), files.chain())
            .sslProvider(provider)
            .trustManager(files.authorities())
            .clientAuth(ClientAuth.REQUIRE)
            .protocols(PROTOCOL)
            .build();
    SslContext client =
        SslContextBuilder.forClient()
            .sslProvider(provider)
            .keyManager(files.key(), files.chain())
            .trustManager(files.authorities())
            .protocols(PROTOCOL)
            // The peer is identified by its node id, not by its address.
            .endpointIdentificationAlgorithm(null)
            .build();
    return new Loaded(server, client, files, files.problemForPeers(node.cluster(), node.self()));
  }

  /**
   * A group may read the file, since Kubernetes can mount secrets in no other way. A user who can
   * write the file could impersonate this node.
   */
  private static void checkRights(Path privateKey) throws IOException {
    if (!privateKey.getFileSystem().supportedFileAttributeViews().contains("posix")) {
      return;
    }
    Set<PosixFilePermission> others =
        EnumSet.of(
            PosixFilePermission.GROUP_WRITE,
            PosixFilePermission.OTHERS_READ,
            PosixFilePermission.OTHERS_WRITE);
    others.retainAll(Files.getPosixFilePermissions(privateKey));
    if (!others.isEmpty()) {
      throw new IllegalArgumentException(
          "private key "
              + privateKey
              + " must be readable by its owner and group only, but has the permissions "
              + others);
    }
  }
}
