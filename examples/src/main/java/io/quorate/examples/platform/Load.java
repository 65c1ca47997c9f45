package io.quorate.examples.platform;

import io.quorate.examples.platform.Front.Answer;
import io.quorate.examples.platform.Exam.Question;
import io.quorate.examples.serving.Latencies;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Users: so many questions a second, whether or not earlier ones have been answered. Latency counts
 * from when a question was due, so that a stall is not hidden by questions that were never asked.
 *
 * <p>A question that is overdue before it is sent counts as failed. Percentiles cover all questions;
 * one without an answer counts with at least {@link Front#DEADLINE}.
 */
final class Load {
  private static final Duration LAST_ANSWERS = Duration.ofSeconds(2);

  /** The service under load; see {@link Front#predict}. */
  interface Predictor {
    CompletableFuture<Answer> predict(String region, String user, String text);
  }

  private final Predictor front;
  private final List<Question> questions;
  private final double perSecond;
  private final Latencies local = new Latencies();
  private final Latencies remote = new Latencies();
  private final AtomicLong remoteAnswers = new AtomicLong();
  private final AtomicLong offered = new AtomicLong();
  private final AtomicLong sent = new AtomicLong();
  private final AtomicLong inTime = new AtomicLong();
  private final AtomicLong failed = new AtomicLong();
  private final AtomicLong right = new AtomicLong();
  private final AtomicLong profiled = new AtomicLong();
  private final Thread thread;
  private final long beganNanos = System.nanoTime();
  private volatile Latencies recent = new Latencies();
  private volatile Latencies pulse = new Latencies();
  private volatile String lastFailure = "";
  private volatile boolean stopped;
  private volatile long endedNanos;

  /** Begins to ask. */
  Load(Predictor front, List<Question> questions, double perSecond) {
    this.front = front;
    this.questions = questions;
    this.perSecond = perSecond;
    this.thread = new Thread(this::send, "load");
    thread.setDaemon(true);
    thread.start();
  }

  /** The latencies of users who were served in their own region, or not at all. */
  Latencies latencies() {
    return local;
  }

  /** The latencies of users who were served in another region. */
  Latencies remoteLatencies() {
    return remote;
  }

  long remoteAnswers() {
    return remoteAnswers.get();
  }

  /** The latencies of the answers since this was last called. */
  Latencies takeRecent() {
    Latencies taken = recent;
    recent = new Latencies();
    return taken;
  }

  /** As {@link #takeRecent}, for another reader, and only of answers in time. */
  Latencies takePulse() {
    Latencies taken = pulse;
    pulse = new Latencies();
    return taken;
  }

  long sent() {
    return sent.get();
  }

  /** Answers that came within the deadline. */
  long answered() {
    return inTime.get();
  }

  /** Questions that have got no answer within the deadline. */
  long failed() {
    return failed.get();
  }

  /** The fate of the last question that has failed; empty if none has. */
  String lastFailure() {
    return lastFailure;
  }

  /** The share of the answers that were right, 0 to 1. */
  double accuracy() {
    return (double) right.get() / Math.max(1, inTime.get());
  }

  /** The share of the answers that took the user's profile into account, 0 to 1. */
  double profiledShare() {
    return (double) profiled.get() / Math.max(1, inTime.get());
  }

  /** The share of the questions that were answered within their deadline, 0 to 1. */
  double availability() {
    return (double) inTime.get() / Math.max(1, offered.get());
  }

  /** As {@link #availability}, without the questions that are still in flight. */
  double availabilitySoFar() {
    long answered = answered();
    return (double) answered / Math.max(1, answered + failed());
  }

  double sentPerSecond() {
    return sent.get() / seconds();
  }

  double answeredPerSecond() {
    return inTime.get() / seconds();
  }

  private double seconds() {
    return ((stopped ? endedNanos : System.nanoTime()) - beganNanos) / 1e9;
  }

  private void send() {
    double intervalNanos = 1e9 / perSecond;
    boolean isOverdue = false;
    for (long i = 0; ; i++) {
      long due = beganNanos + (long) (i * intervalNanos);
      Waiting.untilNanos(due);
      if (stopped && due - endedNanos > 0) {
        return;
      }
      offered.incrementAndGet();
      long behindNanos = System.nanoTime() - due;
      // Catches up by half the deadline, or the next questions would have no time left either.
      isOverdue = behindNanos > Front.LOCAL_DEADLINE.toNanos() / (isOverdue ? 2 : 1);
      if (isOverdue) {
        unanswered("overdue before it was sent", behindNanos);
        continue;
      }
      Question question = questions.get((int) (i % questions.size()));
      String region = Platform.REGIONS.get((int) (i % Platform.REGIONS.size()));
      sent.incrementAndGet();
      front
          .predict(region, Users.who(question.label(), i), question.text())
          .whenComplete((answer, failure) -> done(question, answer, failure, due));
    }
  }

  private void done(Question question, Answer answer, Throwable failure, long due) {
    long tookNanos = System.nanoTime() - due;
    if (failure != null) {
      unanswered(failure + " after " + tookNanos / 1_000_000 + " ms", tookNanos);
      return;
    }
    (answer.isLocal() ? local : remote).add(tookNanos);
    recent.add(tookNanos);
    if (tookNanos <= (answer.isLocal() ? Front.LOCAL_DEADLINE : Front.DEADLINE).toNanos()) {
      remoteAnswers.addAndGet(answer.isLocal() ? 0 : 1);
      pulse.add(tookNanos);
      right.addAndGet(answer.prediction().label() == question.label() ? 1 : 0);
      profiled.addAndGet(answer.prediction().profiled() ? 1 : 0);
      inTime.incrementAndGet();
    } else {
      lastFailure = "answered after " + tookNanos / 1_000_000 + " ms";
      failed.incrementAndGet();
    }
  }

  private void unanswered(String fate, long tookNanos) {
    local.add(Math.max(tookNanos, Front.DEADLINE.toNanos()));
    lastFailure = fate;
    failed.incrementAndGet();
  }

  /** Asks no more, and waits for the answers that are out. */
  void stop() throws InterruptedException {
    endedNanos = System.nanoTime();
    stopped = true;
    thread.join();
    long limit = System.nanoTime() + LAST_ANSWERS.toNanos();
    while (answered() + failed() < offered.get() && System.nanoTime() - limit < 0) {
      Waiting.pause(5_000_000);
    }
  }
}
