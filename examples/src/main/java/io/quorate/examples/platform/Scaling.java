package io.quorate.examples.platform;

import io.quorate.core.NodeId;
import io.quorate.examples.platform.Exam.Question;
import io.quorate.resilience.Guard;
import io.quorate.resilience.balance.LoadBalancer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The number of predictions a second, measured for a growing number of replicas. Each is made to
 * take {@link #SERVICE} for one prediction, as a larger model would: what a prediction of the real
 * model costs is so little that two cores, not the replicas, would be measured.
 *
 * <p>A default balancer picks the replica. Each call starts in that replica's region, so that the
 * distance between regions is not measured.
 */
final class Scaling {
  static final Duration SERVICE = Duration.ofMillis(4);

  private static final int OUTSTANDING = 8;
  private static final Duration MEASURED = Duration.ofMillis(700);

  /** Predictions a second by that many replicas. */
  record Point(int replicas, double perSecond) {}

  private final Platform platform;
  private final List<Question> questions;
  private final Guard guard = Guard.named("scaling").build();

  Scaling(Platform platform, List<Question> questions) {
    this.platform = platform;
    this.questions = questions;
  }

  /** Measures one replica, two, four and all. */
  List<Point> measure() throws InterruptedException {
    List<PlatformNode> replicas = platform.nodes().stream().filter(PlatformNode::isUp).toList();
    replicas.forEach(replica -> replica.serviceTime(SERVICE));
    List<Point> points = new ArrayList<>();
    for (int count : List.of(1, 2, 4, 6)) {
      if (count <= replicas.size()) {
        points.add(new Point(count, perSecond(replicas.subList(0, count))));
      }
    }
    replicas.forEach(replica -> replica.serviceTime(Duration.ZERO));
    return points;
  }

  /** Keeps enough questions in flight for all replicas, if the balancer spreads them well. */
  private double perSecond(List<PlatformNode> replicas) throws InterruptedException {
    AtomicBoolean over = new AtomicBoolean();
    AtomicLong answered = new AtomicLong();
    try (LoadBalancer<NodeId> balancer =
        LoadBalancer.of(replicas.stream().map(PlatformNode::id).toList())) {
      long beganNanos = System.nanoTime();
      for (int i = 0; i < OUTSTANDING * replicas.size(); i++) {
        askOn(balancer, i, answered, over);
      }
      Waiting.pause(MEASURED.toNanos());
      double perSecond = answered.get() / ((System.nanoTime() - beganNanos) / 1e9);
      over.set(true);
      Waiting.pause(OUTSTANDING * SERVICE.toNanos());
      return perSecond;
    }
  }

  private void askOn(
      LoadBalancer<NodeId> balancer, int number, AtomicLong answered, AtomicBoolean over) {
    Question question = questions.get(number % questions.size());
    String user = Users.who(question.label(), number);
    guard
        .callAsync(
            balancer,
            (replica, attempt) -> platform.front().predictAt(replica, user, question.text()))
        .whenComplete(
            (answer, failure) -> {
              answered.addAndGet(failure == null ? 1 : 0);
              if (!over.get() && failure == null) {
                askOn(balancer, number + OUTSTANDING, answered, over);
              }
            });
  }
}
