package io.quorate.core.callback;

import io.quorate.core.Registration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CancellationException;

/**
 * Tracks the ownership of a resource at one stage in the tree of futures that passes the resource
 * to its caller.
 *
 * <p>The JDK skips the action of a stage that is complete, for example after {@code orTimeout}, and
 * drops the value. The tree releases the resource once no path leads to a caller. An action that
 * has begun owns the resource, unless the action returns the resource for the next stage. So a
 * resource is never released under code that uses it. A wait that has timed out matters only if the
 * resource itself ends up in that stage. Thread-safe: the root's monitor guards all fields.
 */
final class ResourceCustody {
  private final ClaimStage<?> stage;
  private final ResourceCustody parent;
  private final ResourceCustody root;
  private final List<ResourceCustody> children = new ArrayList<>();

  /** At the root: true if the resource is in use even if no thread reads the future. */
  private final boolean hasReceiver;

  /** Null if the stage has no action that receives the value. */
  private Action action;

  /** True if the caller has completed the stage. */
  private boolean abandoned;

  /** True if the stage completed before its parent, so that it never receives the value. */
  private boolean skipped;

  /** True if a thread has read the value, or if a future outside this tree depends on the stage. */
  private boolean escaped;

  private int waitingThreads;
  private boolean waitTimedOut;

  /** At the root: the resource and the value that contains it; null until they have arrived. */
  private Registration resource;

  private Object value;
  private boolean released;

  /** {@code parent} is null for the root. */
  ResourceCustody(ClaimStage<?> stage, ResourceCustody parent, boolean hasReceiver) {
    this.hasReceiver = hasReceiver;
    this.stage = stage;
    this.parent = parent;
    this.root = parent == null ? this : parent.root;
    if (parent != null) {
      synchronized (root) {
        parent.children.add(this);
      }
    }
  }

  /** The progress of the action of one dependent stage. */
  final class Action {
    private final boolean isTimer;
    private boolean begun;
    private boolean passedOn;

    /** The JDK's own action that stops the timer of {@code orTimeout} is not a receiver. */
    Action(boolean isTimer) {
      this.isTimer = isTimer;
    }

    /** Hands {@code input} to the action; throws if it is a resource that was released. */
    <V> V begin(V input) {
      synchronized (root) {
        if (!isTimer) {
          requireUsable(input);
        }
        begun = true;
      }
      return input;
    }

    /** Notes the result of the action. */
    <V> V end(V output) {
      update(() -> passedOn = isResource(output));
      return output;
    }
  }

  /** Returns whether later stages may still decide whether a resource is released. */
  boolean isUndecided() {
    synchronized (root) {
      return !root.stage.isDone()
          || root.resource != null && (!stage.isDone() || isResource(stage.peek()));
    }
  }

  void runs(Action action) {
    update(() -> this.action = action);
  }

  void abandon() {
    update(() -> abandoned = true);
  }

  void beginWait() {
    update(() -> waitingThreads++);
    stage.onAttended();
  }

  void endWait() {
    boolean first;
    synchronized (root) {
      waitingThreads--;
      first = !waitTimedOut && !escaped && !root.hasReceiver;
      waitTimedOut |= first;
    }
    if (first && parent != null) {
      stage.observe(() -> update(() -> {}));
    }
    update(() -> {});
  }

  /** At the root: returns whether the resource would be released if it arrived now. */
  boolean isUnattended() {
    synchronized (root) {
      return waitTimedOut && !hasWaiter() && children.stream().allMatch(ResourceCustody::isTimer);
    }
  }

  /** Hands {@code result} to a thread; throws if it is a resource that was released. */
  <V> V read(V result) {
    synchronized (root) {
      requireUsable(result);
      escaped = true;
    }
    return result;
  }

  /** At the root: takes charge of {@code resource}. Returns false if it was released at once. */
  boolean accept(Object value, Registration resource) {
    update(() -> {
      this.value = value;
      this.resource = resource;
    });
    synchronized (root) {
      return !released;
    }
  }

  /** Returns whether the value of this stage has reached a caller, or still may. */
  boolean isWanted() {
    synchronized (root) {
      // Without recursion, since a chain of stages may be long.
      boolean wanted = false;
      Queue<ResourceCustody> reached = new ArrayDeque<>(List.of(this));
      while (!reached.isEmpty()) {
        wanted |= reached.remove().visit(reached);
      }
      return wanted;
    }
  }

  private void update(Runnable change) {
    Registration unwanted;
    synchronized (root) {
      change.run();
      if (root.resource == null || root.released || root.isWanted()) {
        return;
      }
      root.released = true;
      unwanted = root.resource;
    }
    unwanted.close();
  }

  /** Returns whether a caller is at this stage, and adds the stages that get its value. */
  private boolean visit(Queue<ResourceCustody> reached) {
    // A future no longer shows these facts once the value has passed.
    skipped |= parent != null && stage.isDone() && !parent.stage.isDone();
    if (!skipped && ownsResource()) {
      return true;
    }
    if (skipped || abandoned) {
      return false;
    }
    boolean isLast = true;
    for (ResourceCustody child : children) {
      if (!child.isTimer()) {
        isLast = false;
        reached.add(child);
      }
    }
    return hasWaiter() || isLast && !(waitTimedOut && hasResource());
  }

  private boolean hasWaiter() {
    escaped |= stage.getNumberOfDependents() > children.size() + waitingThreads;
    return escaped || waitingThreads > 0;
  }

  private boolean isTimer() {
    return action != null && action.isTimer;
  }

  private boolean hasResource() {
    return parent == null ? resource != null : isResource(stage.peek());
  }

  private boolean ownsResource() {
    if (action != null) {
      return action.begun && !action.passedOn;
    }
    // The progress of other actions, such as that of thenRun, is unknown: they may be running.
    return parent != null && parent.stage.isDone() && !isResource(stage.peek());
  }

  private boolean isResource(Object candidate) {
    return candidate != null && (candidate == root.value || candidate == root.resource);
  }

  private void requireUsable(Object candidate) {
    if (root.released && isResource(candidate)) {
      throw new CancellationException("the resource was released, since no caller waited for it");
    }
  }
}
