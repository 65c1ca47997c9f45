package io.quorate.examples.platform;

import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Actions that an observer may apply to the nodes, one at a time. */
final class Controls implements AutoCloseable {
  enum Action {
    KILL("is killed"),
    START("is started"),
    SLOW("is slow"),
    FAIL("fails fast"),
    WELL("is healthy"),
    CUT("is cut off"),
    HEAL("is reachable again");

    final String effect;

    Action(String effect) {
      this.effect = effect;
    }
  }

  private static final int MAX_QUEUED = 16;

  private final Scene scene;
  private final ExecutorService executor =
      new ThreadPoolExecutor(
          1, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(MAX_QUEUED), Controls::thread);

  Controls(Scene scene) {
    this.scene = scene;
  }

  private static Thread thread(Runnable work) {
    Thread thread = new Thread(work, "controls");
    thread.setDaemon(true);
    return thread;
  }

  /**
   * Has something done to a node, soon.
   *
   * @throws IllegalArgumentException if there is no such node
   */
  void act(String id, Action action) {
    Platform platform = scene.platform();
    if (platform == null) {
      throw new IllegalArgumentException("the platform has not started yet");
    }
    PlatformNode node =
        platform.nodes().stream()
            .filter(each -> each.id().value().equals(id))
            .findFirst()
            .orElseThrow(() -> new IllegalArgumentException("no node has that name"));
    try {
      executor.execute(() -> act(platform, node, action));
    } catch (RejectedExecutionException e) {
      throw new IllegalArgumentException("too many actions are in progress", e);
    }
  }

  private void act(Platform platform, PlatformNode node, Action action) {
    try {
      switch (action) {
        case KILL -> node.kill();
        case START -> node.start();
        case CUT -> platform.wiring.cut(List.of(node.id()));
        case HEAL -> platform.wiring.heal(List.of(node.id()));
        case SLOW -> node.mood(PlatformNode.Mood.SLOW);
        case FAIL -> node.mood(PlatformNode.Mood.FAILING);
        case WELL -> node.mood(PlatformNode.Mood.WELL);
        default -> throw new AssertionError("unhandled action " + action);
      }
      scene.chronicle.event("manual action: " + node.id() + " " + action.effect);
    } catch (Exception e) {
      scene.chronicle.event("manual action: " + node.id() + " did not start: " + e.getMessage());
    }
  }

  @Override
  public void close() {
    executor.shutdownNow();
  }
}
