package io.quorate.consensus.raft.node;

import io.quorate.consensus.raft.client.MemberRequest;
import io.quorate.consensus.raft.core.Electorate;
import io.quorate.consensus.raft.core.MemberView;
import io.quorate.core.IndeterminateException;
import io.quorate.core.NodeId;
import io.quorate.core.RefusedException;
import io.quorate.core.callback.ReplyFuture;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import java.time.Duration;
import java.util.Collections;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.UnaryOperator;

/**
 * Changes the members of a group, from any member and despite changes of the leader. New voters are
 * learners until they have caught up; then all changes take effect at once, provided that a
 * majority of the new voters is up. Each step begins with the leader's current configuration, so
 * that it can be repeated safely. Owned by the group's loop.
 */
final class MemberChange {
  private static final long RETRY_NANOS = 50_000_000;

  private final Scope scope;
  private final RequestForwarder<?, ?> forwarder;

  /** Returns the wanted members, given the present ones. */
  private final UnaryOperator<Electorate> target;

  private final Duration timeout;
  private final long deadlineNanos;
  private final ReplyFuture<Void> reply;

  /** The last obstacle. */
  private String hindrance = "no leader";

  /** True if a change may have been made. */
  private boolean begun;

  MemberChange(
      RequestForwarder<?, ?> forwarder,
      UnaryOperator<Electorate> target,
      Duration timeout,
      ReplyFuture<Void> reply) {
    this.scope = forwarder.scope();
    this.forwarder = forwarder;
    this.target = target;
    this.timeout = timeout;
    this.deadlineNanos = scope.nowNanos() + timeout.toNanos();
    this.reply = reply;
  }

  void begin() {
    ask(new MemberRequest(Optional.empty()));
  }

  private void ask(MemberRequest request) {
    forwarder.askMembers(request, (answer, error) -> answered(request, answer, error));
  }

  private void answered(MemberRequest request, MemberRequest.Answer answer, Throwable error) {
    begun |= request.change().isPresent();
    if (error != null) {
      Throwable cause = FailureInspector.cause(error);
      hindrance = cause.getMessage();
      if (cause instanceof MalformedException) {
        end(new IndeterminateException("the leader's answer is not readable", cause));
      } else {
        later();
      }
      return;
    }
    if (answer.result() == MemberRequest.Result.REFUSED) {
      end(new RefusedException("a group needs at least one voter"));
    } else if (answer.result() != MemberRequest.Result.DONE) {
      hindrance = "another change is under way, or the leader is new";
      later();
    } else {
      goOn(answer.view());
    }
  }

  private void goOn(MemberView now) {
    if (now.changing()) {
      hindrance = "another change is under way";
      later();
      return;
    }
    SortedSet<NodeId> voters = now.members().voters();
    Electorate wanted = target.apply(now.members());
    SortedSet<NodeId> unreachable = unreachable(now, wanted);
    SortedSet<NodeId> newcomers = new TreeSet<>(wanted.voters());
    newcomers.removeAll(voters);
    SortedSet<NodeId> learners = new TreeSet<>(now.members().learners());
    if (!learners.containsAll(newcomers)) {
      learners.addAll(newcomers);
      change(now, Electorate.of(voters, learners));
    } else if (!now.ready().containsAll(newcomers)) {
      newcomers.removeAll(now.ready());
      hindrance =
          newcomers
              + " have not caught up; check that they run the group and have disk space for it,"
              + " and that they and the members know each other's addresses";
      later();
    } else if (wanted.voters().equals(voters) && wanted.learners().equals(learners)) {
      end(null);
    } else if (!unreachable.isEmpty() && 2 * unreachable.size() >= wanted.voters().size()) {
      hindrance =
          "the voters "
              + wanted.voters()
              + " would have no majority while "
              + unreachable
              + " do not answer or have not caught up; start or remove those nodes first";
      later();
    } else {
      change(now, wanted);
    }
  }

  /** The wanted voters that cannot vote now; empty if the leader's release does not report them. */
  private static SortedSet<NodeId> unreachable(MemberView now, Electorate wanted) {
    SortedSet<NodeId> unreachable = new TreeSet<>();
    if (!Collections.disjoint(now.ready(), now.members().voters())) {
      unreachable.addAll(wanted.voters());
      unreachable.removeAll(now.ready());
    }
    return unreachable;
  }

  private void change(MemberView now, Electorate next) {
    ask(new MemberRequest(Optional.of(new MemberRequest.Change(now.index(), next))));
  }

  private void later() {
    if (reply.isDone()) {
      return;
    }
    if (scope.nowNanos() - deadlineNanos >= 0) {
      String why = "members not changed within " + timeout + ": " + hindrance;
      end(begun ? new IndeterminateException(why) : new RefusedException(why));
      return;
    }
    scope.later(RETRY_NANOS, this::begin);
  }

  private void end(RuntimeException failure) {
    reply.settle(null, failure);
  }
}
