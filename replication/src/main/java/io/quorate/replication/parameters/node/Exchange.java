package io.quorate.replication.parameters.node;

import io.quorate.core.Clock;
import io.quorate.core.Environment;
import io.quorate.core.EventLoop;
import io.quorate.core.NodeId;
import io.quorate.core.codec.MalformedException;
import io.quorate.core.transport.Endpoint;
import io.quorate.core.transport.Handler;
import io.quorate.core.transport.Request;
import io.quorate.replication.calls.Requests;
import io.quorate.replication.calls.Zones;
import io.quorate.replication.parameters.core.Answer;
import io.quorate.replication.parameters.core.Job;
import io.quorate.replication.parameters.core.Question;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

/**
 * Sends questions to any node of a job, including this one, and answers those of others. Owned by
 * its event loop, on which answers arrive.
 */
final class Exchange implements AutoCloseable {
  /** Answers questions; {@code reply} may be called by any thread, once. */
  interface Role {
    void answer(Question question, NodeId from, Consumer<Answer> reply);
  }

  private static final Duration MIN_TIMEOUT = Duration.ofSeconds(1);

  /** Short enough to find the new owner of a slot soon after a node has hung. */
  private static final Duration MAX_TIMEOUT = Duration.ofSeconds(16);

  private final Job job;
  private final NodeId self;
  private final EventLoop loop;
  private final Endpoint endpoint;
  private final Clock clock;
  private final Zones zones;

  /** One for each kind of question, since their costs differ. */
  private final Map<Class<?>, Requests> requests = new LinkedHashMap<>();

  private Optional<Role> leader = Optional.empty();
  private Optional<Role> server = Optional.empty();

  /**
   * Opens the exchange of this node.
   *
   * @throws IllegalStateException if this node has already opened one for the same job
   */
  Exchange(Environment environment, Job job, EventLoop loop) {
    this.job = job;
    this.self = environment.self();
    this.loop = loop;
    this.clock = environment.clock();
    Handler handler =
        new Handler() {
          @Override
          public void onRequest(Request request) {
            asked(request);
          }
        };
    this.endpoint = environment.transport().open("parameters." + job.name, loop, handler);
    this.zones = new Zones(environment, "parameter-zones." + job.name, loop);
  }

  Zones zones() {
    return zones;
  }

  void lead(Role role) {
    leader = Optional.of(role);
  }

  void serve(Role role) {
    server = Optional.of(role);
  }

  CompletableFuture<Answer> ask(NodeId to, Question question) {
    return ask(to, question, MIN_TIMEOUT);
  }

  /**
   * Sends a question; fails if there is no answer within a time-out that follows the round trips.
   *
   * @param minTimeout the same for all questions of one kind
   */
  CompletableFuture<Answer> ask(NodeId to, Question question, Duration minTimeout) {
    if (to.equals(self)) {
      CompletableFuture<Answer> answer = new CompletableFuture<>();
      dispatch(question, self, reply -> loop.execute(() -> answer.complete(reply)));
      return answer;
    }
    return requests
        .computeIfAbsent(
            question.getClass(), kind -> new Requests(endpoint, clock, minTimeout, MAX_TIMEOUT))
        .send(to, question.encode())
        .thenApply(
            bytes -> {
              try {
                return Answer.decode(bytes);
              } catch (MalformedException e) {
                throw new CompletionException(e);
              }
            });
  }

  private void asked(Request request) {
    Question question;
    try {
      question = Question.decode(request.payload(), job);
    } catch (MalformedException e) {
      request.refuse(e.getMessage());
      return;
    }
    dispatch(question, request.from(), answer -> request.respond(answer.encode()));
  }

  private void dispatch(Question question, NodeId from, Consumer<Answer> reply) {
    if (question instanceof Question.Ping) {
      reply.accept(new Answer.Taken());
      return;
    }
    boolean toLeader = question instanceof Question.Hello || question instanceof Question.GaveUp;
    Optional<Role> role = toLeader ? leader : server;
    if (role.isEmpty()) {
      reply.accept(new Answer.Later(self + " has no part in this"));
    } else {
      role.get().answer(question, from, reply);
    }
  }

  @Override
  public void close() {
    endpoint.close();
    zones.close();
  }
}
