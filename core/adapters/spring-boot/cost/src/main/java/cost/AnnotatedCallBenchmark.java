package cost;

import io.github.resilience4j.bulkhead.annotation.Bulkhead;
import io.github.resilience4j.circuitbreaker.CircuitBreakerRegistry;
import io.github.resilience4j.circuitbreaker.annotation.CircuitBreaker;
import io.github.resilience4j.retry.annotation.Retry;
import io.github.resilience4j.timelimiter.annotation.TimeLimiter;
import io.quorate.spring.Guarded;
import io.quorate.spring.QuorateGuards;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.openjdk.jmh.annotations.Benchmark;
import org.openjdk.jmh.annotations.BenchmarkMode;
import org.openjdk.jmh.annotations.Fork;
import org.openjdk.jmh.annotations.Measurement;
import org.openjdk.jmh.annotations.Mode;
import org.openjdk.jmh.annotations.OutputTimeUnit;
import org.openjdk.jmh.annotations.Param;
import org.openjdk.jmh.annotations.Scope;
import org.openjdk.jmh.annotations.Setup;
import org.openjdk.jmh.annotations.State;
import org.openjdk.jmh.annotations.TearDown;
import org.openjdk.jmh.annotations.Warmup;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/** A successful call of an empty method through Spring's proxy, with each library's annotations. */
@State(Scope.Benchmark)
@BenchmarkMode(Mode.AverageTime)
@OutputTimeUnit(TimeUnit.NANOSECONDS)
@Fork(2)
@Warmup(iterations = 7, time = 1)
@Measurement(iterations = 4, time = 1)
public class AnnotatedCallBenchmark {
  /** The methods of both libraries. Those named "all" have a retry, a breaker and a bulkhead. */
  public interface Calls {
    int breaker();

    int all();

    CompletableFuture<Integer> allAsync();

    /** Also has a time limit, which resilience4j offers only for futures. */
    CompletableFuture<Integer> timedAsync();
  }

  @EnableAutoConfiguration
  public static class Quorate implements Calls {
    @Override
    @Guarded("breaker")
    public int breaker() {
      return 42;
    }

    @Override
    @Guarded("all")
    public int all() {
      return 42;
    }

    @Override
    @Guarded("all")
    public CompletableFuture<Integer> allAsync() {
      return CompletableFuture.completedFuture(42);
    }

    @Override
    @Guarded("timed")
    public CompletableFuture<Integer> timedAsync() {
      return CompletableFuture.completedFuture(42);
    }

    @Guarded("timed")
    public int timed() {
      return 42;
    }
  }

  @EnableAutoConfiguration
  public static class Resilience4j implements Calls {
    @Override
    @CircuitBreaker(name = "breaker")
    public int breaker() {
      return 42;
    }

    @Override
    @Retry(name = "all")
    @CircuitBreaker(name = "all")
    @Bulkhead(name = "all")
    public int all() {
      return 42;
    }

    @Override
    @Retry(name = "all")
    @CircuitBreaker(name = "all")
    @Bulkhead(name = "all")
    public CompletableFuture<Integer> allAsync() {
      return CompletableFuture.completedFuture(42);
    }

    @Override
    @Retry(name = "timed")
    @CircuitBreaker(name = "timed")
    @TimeLimiter(name = "timed")
    @Bulkhead(name = "timed")
    public CompletableFuture<Integer> timedAsync() {
      return CompletableFuture.completedFuture(42);
    }
  }

  @Param({"quorate", "resilience4j"})
  public String library;

  private ConfigurableApplicationContext context;
  private Calls calls;

  @Setup
  public void start() {
    context =
        new SpringApplicationBuilder(isQuorate() ? Quorate.class : Resilience4j.class)
            .properties(
                "spring.main.banner-mode=off",
                "logging.level.root=warn",
                "quorate.guards.breaker.breaker.enabled=true",
                // The defaults of resilience4j.
                "quorate.guards.all.breaker.enabled=true",
                "quorate.guards.all.retry.attempts=3",
                "quorate.guards.all.retry.idempotent=true",
                "quorate.guards.all.bulkhead=25",
                "quorate.guards.timed.timeout=1s",
                "quorate.guards.timed.breaker.enabled=true",
                "quorate.guards.timed.retry.attempts=3",
                "quorate.guards.timed.retry.idempotent=true",
                "quorate.guards.timed.bulkhead=25")
            .run();
    calls = context.getBean(Calls.class);
  }

  private boolean isQuorate() {
    return library.equals("quorate");
  }

  /** Fails if the calls have bypassed the library. */
  @TearDown
  public void stop() {
    long counted = counted("breaker") + counted("all") + counted("timed");
    context.close();
    if (counted == 0) {
      throw new IllegalStateException(library + " has counted no call");
    }
  }

  private long counted(String name) {
    return isQuorate()
        ? context.getBean(QuorateGuards.class).get(name).stats().calls()
        : context
            .getBean(CircuitBreakerRegistry.class)
            .circuitBreaker(name)
            .getMetrics()
            .getNumberOfSuccessfulCalls();
  }

  @Benchmark
  public int breaker() {
    return calls.breaker();
  }

  @Benchmark
  public int all() {
    return calls.all();
  }

  @Benchmark
  public int allAsync() {
    return calls.allAsync().join();
  }

  @Benchmark
  public int timedAsync() {
    return calls.timedAsync().join();
  }

  /** A caller that blocks. With resilience4j, it must use a future to get a time limit. */
  @Benchmark
  public int timed() {
    return calls instanceof Quorate own ? own.timed() : calls.timedAsync().join();
  }
}
