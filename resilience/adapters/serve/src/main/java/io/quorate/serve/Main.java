package io.quorate.serve;

import com.sun.management.OperatingSystemMXBean;
import io.quorate.core.MetricsRegistry;
import io.quorate.inference.InferenceOptions;
import io.quorate.resilience.serving.ServingOptions;
import io.quorate.torch.Torch;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import picocli.CommandLine;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * The program {@code quorate-serve}.
 *
 * <p>The program loads as many models as fit into {@code --memory} when it starts, and exits if
 * none loads. If a version has packages and an ONNX file, a server with {@code --torch} opens a
 * package, and any other server the ONNX file. If the GPU breaks, the program exits a second later,
 * which counts against a version on trial. New connections get a renewed HTTPS certificate within
 * 10 s; after a broken renewal, the old one stays and a warning is logged. Requests that have begun
 * always finish after SIGTERM. For 4,096 waiting images of 224 x 224 x 3 bytes, give the heap 3 GB.
 *
 * <p>In a cluster, each replica downloads all files of a version, and a drain lasts 5 s longer. A
 * request may name any loaded version; it is then neither checked nor counted as evidence for a
 * release. A former version stays loaded until no request has named it for ten minutes, unless it
 * was rolled back. A replica that starts later answers 404 for it. A member with {@code
 * --no-models} is ready once it has joined a majority. A wildcard in {@code --listen} stands for
 * the address of the machine's name. Without {@code --outcomes}, an outcome gets status 403.
 *
 * <p>An ONNX model fetches only the requested outputs. In a cluster without {@code --allow-nan}, it
 * fetches all, and NaN or Infinity in any of them is a failure of the version. If the input had
 * such values too, the status is 400, and the model does not count as failing.
 */
@Command(
    name = "quorate-serve",
    mixinStandardHelpOptions = true,
    sortOptions = false,
    usageHelpWidth = 100,
    customSynopsis = {
      "quorate-serve [OPTIONS] MODEL_OR_FOLDER",
      "       quorate-serve [OPTIONS] --node NAME --founders LIST",
      "       quorate-serve [OPTIONS] --join ADDRESSES"
    },
    description =
        "Serves ONNX models and PyTorch's exported packages by the Open Inference Protocol, with"
            + " metrics at /metrics.",
    footer =
        "%nExit codes: 1 if the server cannot start or has failed, 2 for a wrong argument or file.")
public final class Main implements Callable<Integer> {
  @Spec private CommandSpec spec;

  @Parameters(
      arity = "0..1",
      paramLabel = "MODEL_OR_FOLDER",
      description =
          "NAME.onnx, or a folder with NAME.onnx or NAME/VERSION/model.onnx. With --torch, the same"
              + " with .pt2.")
  private Optional<Path> path = Optional.empty();

  @Option(
      names = "--torch",
      paramLabel = "FOLDER",
      description =
          "Also open packages NAME.pt2, with the PyTorch of this Python environment. A package is"
              + " native code: its author can run anything on this machine.")
  private Optional<Path> torchFolder = Optional.empty();

  @Mixin private HttpArguments http;

  @Mixin private BatchArguments batches;

  @Option(
      names = "--memory",
      paramLabel = "SIZE",
      converter = OptionConverters.Size.class,
      description =
          "The limit for all loaded models. Default: half of the machine's memory; with --torch and"
              + " a GPU, nine tenths of the GPU's free memory.")
  private Optional<Long> memoryBytes = Optional.empty();

  @Option(
      names = "--drain",
      paramLabel = "TIME",
      converter = OptionConverters.Time.class,
      description = "After SIGTERM, serve this long while reporting \"not ready\". Default: 0s.")
  private Duration drain = Duration.ZERO;

  /** Null without any of its options. */
  @ArgGroup(exclusive = false, heading = "%nTo serve the registry of a cluster:%n")
  private NodeArguments node;

  private final CompletableFuture<Void> stop;

  private Main(CompletableFuture<Void> stop) {
    this.stop = stop;
  }

  /** Serves until the process shuts down. */
  public static void main(String[] arguments) {
    setLog("defaultLogLevel", "warn");
    setLog("log.io.quorate.resilience.serving", "info");
    setLog("log.io.quorate.models", "info");
    setLog("log.io.quorate.onnx", "info");
    setLog("log.io.quorate.torch", "info");
    // Operators' actions, and reloads of the rights and of certificates.
    setLog("log.io.quorate.core.admin.Admin", "info");
    setLog("log.io.quorate.core.rights", "info");
    setLog("log.io.quorate.core.transport.tcp.NettyLoops", "info");
    setLog("showDateTime", "true");
    setLog("dateTimeFormat", "yyyy-MM-dd'T'HH:mm:ss.SSSXXX");
    setLog("showShortLogName", "true");
    setLog("showThreadName", "false");
    CompletableFuture<Void> stop = new CompletableFuture<>();
    CompletableFuture<Integer> code = new CompletableFuture<>();
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(() -> {
              stop.complete(null);
              code.join();
            }));
    try {
      code.complete(
          run(
              stop,
              new PrintWriter(System.out, true),
              new PrintWriter(System.err, true),
              arguments));
    } finally {
      code.complete(1);
    }
    System.exit(code.join());
  }

  private static void setLog(String setting, String value) {
    System.getProperties().putIfAbsent("org.slf4j.simpleLogger." + setting, value);
  }

  /** Serves until {@code stop} completes, and returns the exit code. */
  static int run(
      CompletableFuture<Void> stop, PrintWriter out, PrintWriter errors, String... arguments) {
    CommandLine line = new CommandLine(new Main(stop)).setOut(out).setErr(errors);
    String version = Main.class.getPackage().getImplementationVersion();
    line.getCommandSpec()
        .version("quorate-serve " + Objects.requireNonNullElse(version, "unknown"));
    return line.setParameterExceptionHandler(
            (wrong, given) -> {
              errors.println("error: " + wrong.getMessage().replaceFirst("^Error: ", ""));
              CommandLine.UnmatchedArgumentException.printSuggestions(wrong, errors);
              errors.println("See quorate-serve --help.");
              return 2;
            })
        .setExecutionExceptionHandler((failure, command, parsed) -> report(failure, errors))
        .execute(arguments);
  }

  static int report(Exception thrown, PrintWriter errors) {
    Throwable failure =
        thrown instanceof CompletionException || thrown instanceof UncheckedIOException
            ? thrown.getCause()
            : thrown;
    // The message of a file system's exception is only a path.
    boolean isBare = failure.getMessage() == null || failure instanceof FileSystemException;
    errors.println(
        "error: " + TerminalText.escapeLines(isBare ? failure.toString() : failure.getMessage()));
    return thrown instanceof IllegalArgumentException ? 2 : 1;
  }

  @Override
  public Integer call() throws IOException {
    if (path.isPresent() == (node != null)) {
      throw new CommandLine.ParameterException(
          spec.commandLine(), "give either MODEL_OR_FOLDER, or --join, or --node and --founders");
    }
    InferenceOptions plain = http.options().withMetrics(new MetricsRegistry());
    Optional<HttpsCertificate> certificate = http.followCertificate();
    try {
      serve(certificate.map(HttpsCertificate::context).map(plain::withTls).orElse(plain));
    } finally {
      certificate.ifPresent(HttpsCertificate::close);
    }
    return 0;
  }

  private void serve(InferenceOptions options) throws IOException {
    PrintWriter out = spec.commandLine().getOut();
    Optional<Torch> torch = torchFolder.map(Torch::load);
    ModelFormats formats = new ModelFormats(torch, batches);
    OptionalLong gpuBytes = torch.map(Torch::gpuBytes).orElse(OptionalLong.empty());
    ServingOptions serving =
        ServingOptions.memory(memoryBytes.orElseGet(() -> defaultMemoryBytes(gpuBytes)))
            .withBatches(batches.options());
    ServedModels models =
        node == null
            ? FolderModelOpener.open(path.orElseThrow(), serving, formats, out)
            : ClusterModelOpener.open(node, options, serving, formats);
    new ServerRunner(http.grpcPort, drain, out).run(models, options, stop);
  }

  /** On a GPU, a tenth remains for kernels that load later, and for fragmentation. */
  static long defaultMemoryBytes(OptionalLong gpuBytes) {
    if (gpuBytes.isPresent()) {
      return Math.max(1, gpuBytes.getAsLong() / 10 * 9);
    }
    return ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize()
        / 2;
  }
}
