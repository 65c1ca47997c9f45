package io.quorate.examples.platform;

import io.quorate.examples.platform.Exam.Question;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.LongAdder;

/**
 * Sends synthetic requests along the users' path before users are admitted. Code that the JVM has
 * not compiled yet cannot keep up with the users' rate, and the backlog would never drain.
 */
final class WarmUp {
  /** Compilation depends on the number of calls, which a fixed time would not guarantee. */
  private static final int REQUESTS = 6_000;

  private static final int AT_ONCE = 12;
  private static final Duration LIMIT = Duration.ofSeconds(10);

  /** Requests in flight that keep all cores busy, and still wait only for milliseconds. */
  private static final int SATURATING = 256;

  private WarmUp() {}

  /** Sends requests as fast as they are answered; returns the answers per second. */
  static double saturate(Front front, List<Question> questions, Duration duration) {
    Semaphore places = new Semaphore(SATURATING);
    LongAdder answers = new LongAdder();
    long beganNanos = System.nanoTime();
    for (int i = 0; System.nanoTime() - beganNanos < duration.toNanos(); i++) {
      places.acquireUninterruptibly();
      Question question = questions.get(i % questions.size());
      String region = Platform.REGIONS.get(i % Platform.REGIONS.size());
      front
          .predict(region, Users.who(question.label(), i), question.text())
          .whenComplete((answer, failure) -> {
            answers.add(failure == null ? 1 : 0);
            places.release();
          });
    }
    places.acquireUninterruptibly(SATURATING);
    return answers.sum() * 1e9 / (System.nanoTime() - beganNanos);
  }

  /** Returns the number of requests that were sent. Their answers are not scored. */
  static int run(Front front, List<Question> questions)
      throws ExecutionException, InterruptedException {
    // Otherwise each collection under load would copy the data and the nodes that were just made.
    System.gc();
    long endNanos = System.nanoTime() + LIMIT.toNanos();
    int asked = 0;
    while (asked < REQUESTS && System.nanoTime() - endNanos < 0) {
      List<CompletableFuture<?>> answers = new ArrayList<>();
      for (int i = 0; i < AT_ONCE; i++, asked++) {
        Question question = questions.get(asked % questions.size());
        String region = Platform.REGIONS.get(asked % Platform.REGIONS.size());
        answers.add(
            front
                .predict(region, Users.who(question.label(), asked), question.text())
                .handle((answer, failure) -> answer));
      }
      CompletableFuture.allOf(answers.toArray(CompletableFuture<?>[]::new)).get();
    }
    return asked;
  }
}
