package io.quorate.examples.platform;

import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.examples.training.Task;
import io.quorate.resilience.Deadline;
import io.quorate.resilience.RealTime;
import io.quorate.resilience.serving.BatchOptions;
import io.quorate.resilience.serving.Batcher;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * One serving replica: the newest model in memory, the users' profiles behind a cache, and, for the
 * story, ways to be slow or broken.
 */
final class ServingNode extends PlatformNode {
  /** Users ask here. */
  static final String PREDICT = "predict";

  /**
   * The delay that a slow replica adds to each answer: at least ten times the usual response time.
   */
  static final Duration SLOWNESS = Duration.ofMillis(20);

  /** The state of a replica. */
  enum Mood {
    WELL,
    SLOW,
    FAILING
  }

  /** A text to be classified, and the profile of the user who asks. */
  private record Question(String text, Optional<Profile> profile) {}

  private static final Duration FETCH_TIMEOUT = Duration.ofSeconds(12);
  private static final long START_SECONDS = 15;

  private static final int PING = 0;
  private static final int ASK = 1;
  private static final int RELOAD = 2;

  private final Exam exam;
  private final Map<NodeId, String> controls;
  private final Map<NodeId, String> stores;
  private volatile Nearest models;
  private volatile Profiles profiles;
  private volatile EventLoop loop;

  /** Keeps {@link #version} and the model of the batcher together. */
  private final Object replacing = new Object();

  private volatile Batcher<Question, Prediction> batcher;
  private volatile long version;
  private volatile Mood mood = Mood.WELL;
  private volatile long serviceNanos;

  /**
   * A replica.
   *
   * @param controls the nodes that hand out models, and their regions
   * @param stores the nodes that hand out profiles, and their regions
   */
  ServingNode(
      NodeId id,
      String region,
      Exam exam,
      Map<NodeId, String> controls,
      Map<NodeId, String> stores,
      Wiring wiring,
      Path root) {
    super(id, region, wiring, root);
    this.exam = exam;
    this.controls = controls;
    this.stores = stores;
  }

  static byte[] ping() {
    return new byte[] {PING};
  }

  static byte[] reload() {
    return new byte[] {RELOAD};
  }

  static byte[] ask(String user, String text) {
    return new ByteWriter().int8(ASK).text(user).text(text).toByteArray();
  }

  @Override
  void open(Environment environment) throws Exception {
    version = 0;
    batcher = Batcher.of(id().value(), ServingNode::noModel, BatchOptions.defaults());
    mood = Mood.WELL;
    loop = environment.eventLoop(PREDICT);
    models = new Nearest(environment, ControlNode.MODELS, region(), controls);
    // A profile from another region would come too late.
    Map<NodeId, String> local = new TreeMap<>(stores);
    local.values().removeIf(region -> !region.equals(region()));
    profiles = new Profiles(new Nearest(environment, StoreNode.FEATURES, region(), local));
    environment
        .transport()
        .open(
            PREDICT,
            loop,
            new Handler() {
              @Override
              public void onRequest(Request request) {
                handle(request);
              }
            });
    load().get(START_SECONDS, TimeUnit.SECONDS);
  }

  private static List<Prediction> noModel(List<Question> questions) {
    throw new IllegalStateException("no model yet");
  }

  private void handle(Request request) {
    ByteReader in = new ByteReader(request.payload());
    try {
      switch (in.uint8()) {
        case PING -> pong(request);
        case ASK -> admit(request, in.text(), in.text());
        case RELOAD -> load().whenComplete((loaded, failure) -> answer(request, failure));
        default -> request.refuse("malformed request");
      }
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
    }
  }

  private void pong(Request request) {
    if (version == 0) {
      // A replica without a model tries to load one at each health check.
      load();
      request.refuse("no model yet");
    } else {
      request.respond(new byte[0]);
    }
  }

  private void admit(Request request, String user, String text) {
    switch (mood) {
      case WELL -> predict(request, user, text);
      case SLOW -> loop.schedule(SLOWNESS.toNanos(), () -> predict(request, user, text));
      case FAILING -> request.refuse("broken");
    }
  }

  private void predict(Request request, String user, String text) {
    Deadline deadline = Deadline.afterNanos(request.remainingNanos(), RealTime.clock());
    profiles
        .of(user)
        .thenCompose(profile -> batcher.submit(new Question(text, profile), deadline))
        .thenAccept(prediction -> request.respond(prediction.encode()))
        .exceptionally(
            failure -> {
              Throwable cause = failure.getCause() == null ? failure : failure.getCause();
              request.refuse(String.valueOf(cause.getMessage()));
              return null;
            });
  }

  private List<Prediction> predict(Model model, List<Question> questions) {
    Waiting.untilNanos(System.nanoTime() + serviceNanos * questions.size());
    return questions.stream().map(question -> predict(model, question)).toList();
  }

  private Prediction predict(Model model, Question question) {
    float[] probabilities = exam.probabilities(model.parameters(), question.text());
    float[] weighed = question.profile().orElse(Profile.UNKNOWN).weigh(probabilities);
    int label = Task.mostProbable(weighed);
    return new Prediction(label, weighed[label], model.version(), question.profile().isPresent());
  }

  private static void answer(Request request, Throwable failure) {
    if (failure == null) {
      request.respond(new byte[0]);
    } else {
      request.refuse(String.valueOf(failure.getMessage()));
    }
  }

  /** Fetches the newest model, and serves it from the next batch on. */
  private CompletableFuture<Void> load() {
    return models
        .ask(new byte[0], FETCH_TIMEOUT)
        .thenCompose(bytes -> serve(Model.decode(bytes)));
  }

  private CompletableFuture<Void> serve(Model fetched) {
    synchronized (replacing) {
      if (fetched.version() <= version) {
        return CompletableFuture.completedFuture(null);
      }
      version = fetched.version();
      return batcher.replace(questions -> predict(fetched, questions));
    }
  }

  /** The version of the model that it serves; 0 for none. */
  long version() {
    return version;
  }

  Mood mood() {
    return mood;
  }

  void mood(Mood mood) {
    this.mood = mood;
  }

  /** Makes each prediction take this long, one after the other; zero for as long as it takes. */
  void serviceTime(Duration time) {
    serviceNanos = TimeUnit.NANOSECONDS.convert(time);
  }

  Profiles profiles() {
    return profiles;
  }
}
