package io.quorate.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.resilience.Guard;
import io.quorate.resilience.Retry;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabase;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseBuilder;
import org.springframework.jdbc.datasource.embedded.EmbeddedDatabaseType;
import org.springframework.resilience.annotation.EnableResilientMethods;
import org.springframework.resilience.annotation.Retryable;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.UnexpectedRollbackException;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.AbstractReactiveTransactionManager;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/** An attempt that the guard counts as failed leaves nothing, and one that commits is the last. */
@Timeout(120)
class GuardTransactionTest {
  private final EmbeddedDatabase source =
      new EmbeddedDatabaseBuilder()
          .generateUniqueName(true)
          .setType(EmbeddedDatabaseType.H2)
          .build();
  private final JdbcTemplate database = new JdbcTemplate(source);
  private final AtomicInteger attempts = new AtomicInteger();

  @BeforeEach
  void createTable() {
    database.execute("create table orders (id varchar(20))");
  }

  @AfterEach
  void closeDatabase() {
    source.shutdown();
  }

  @Configuration
  @EnableTransactionManagement
  static class Transactions {}

  static class Orders {
    @Guarded("ranker")
    @Transactional
    String required(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded("ranker")
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    String separate(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded("ranker")
    @Transactional(propagation = Propagation.NESTED)
    String nested(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded(value = "ranker", fallback = "constant")
    @Transactional(noRollbackFor = IOException.class)
    String lenient(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded(value = "ranker", fallback = "constant")
    String withoutTransaction(Callable<String> work) throws Exception {
      return work.call();
    }

    @Transactional
    String withoutGuard(Callable<String> work) throws Exception {
      return work.call();
    }

    @Guarded("ranker")
    @Transactional
    CompletableFuture<String> writeThen(Supplier<CompletableFuture<String>> work) {
      return work.get();
    }

    @Guarded("ranker")
    @Transactional(readOnly = true)
    CompletableFuture<String> readThen(Supplier<CompletableFuture<String>> work) {
      return work.get();
    }

    @Guarded(value = "ranker", fallback = "withoutGuard")
    String failOverToTransaction(Callable<String> work) {
      throw new IllegalStateException("down");
    }

    @Guarded(value = "ranker", fallback = "required")
    String failOverToGuard(Callable<String> work) {
      throw new IllegalStateException("down");
    }

    @Guarded(value = "ranker", fallback = "later")
    @Transactional
    CompletableFuture<String> writeThenFallBack(Supplier<CompletableFuture<String>> work) {
      return work.get();
    }

    private CompletableFuture<String> later(Supplier<CompletableFuture<String>> work) {
      return CompletableFuture.completedFuture("fallback");
    }

    private String constant(Callable<String> work) {
      return "fallback";
    }
  }

  private static ApplicationContextRunner retrying(String... settings) {
    return GuardedTest.application(settings)
        .withPropertyValues("quorate.guards.ranker.retry.idempotent=true")
        .withUserConfiguration(Transactions.class);
  }

  private ApplicationContextRunner orders(String... settings) {
    return retrying(settings)
        .withBean(DataSourceTransactionManager.class, source)
        .withBean(Orders.class);
  }

  private static Guard guard(ApplicationContext context) {
    return context.getBean(QuorateGuards.class).get("ranker");
  }

  private String insert(String id) {
    database.update("insert into orders values (?)", id);
    return id;
  }

  private List<String> rows() {
    return database.queryForList("select id from orders", String.class);
  }

  /** Returns work that inserts a row, and throws in its first {@code failures} attempts. */
  private Callable<String> failing(int failures, Exception failure) {
    attempts.set(0);
    return () -> {
      String id = insert("attempt " + attempts.incrementAndGet());
      if (attempts.get() <= failures) {
        throw failure;
      }
      return id;
    };
  }

  private String insertAndHang() throws InterruptedException {
    insert("half");
    new CountDownLatch(1).await();
    return "never";
  }

  @Configuration
  @EnableResilientMethods
  static class SpringRetries {}

  static class Ledger {
    @Retryable(delay = 1)
    @Transactional
    public String book(Callable<String> work) throws Exception {
      return work.call();
    }

    @Retryable(delay = 1)
    public String bookWith(TransactionTemplate template, Callable<String> work) {
      return template.execute(_ -> {
        try {
          return work.call();
        } catch (Exception e) {
          throw new IllegalStateException(e);
        }
      });
    }
  }

  @Test
  void a_nested_retry_of_an_interrupted_transaction_commits_nothing() {
    orders("timeout=2s", "retry.attempts=1")
        .withUserConfiguration(SpringRetries.class)
        .withBean(Ledger.class)
        .run(context -> {
          Ledger ledger = context.getBean(Ledger.class);
          Callable<String> slowOnce =
              () -> attempts.incrementAndGet() == 1 ? insertAndHang() : insert("repeated");

          assertThat(context.getBean(Orders.class).withoutTransaction(() -> ledger.book(slowOnce)))
              .isEqualTo("fallback");
          assertThat(rows()).isEmpty();
        });
  }

  @Test
  void a_nested_retry_of_an_interrupted_template_commits_nothing() {
    orders("timeout=2s", "retry.attempts=1")
        .withUserConfiguration(SpringRetries.class)
        .withBean(Ledger.class)
        .run(context -> {
          Ledger ledger = context.getBean(Ledger.class);
          var template = new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
          Callable<String> slowOnce =
              () -> attempts.incrementAndGet() == 1 ? insertAndHang() : insert("repeated");
          Callable<String> booking = () -> ledger.bookWith(template, slowOnce);

          assertThat(context.getBean(Orders.class).withoutTransaction(booking))
              .isEqualTo("fallback");
          assertThat(rows()).isEmpty();
        });
  }

  @Test
  void a_failed_attempt_in_the_transaction_of_its_caller_rolls_that_back_and_is_not_repeated() {
    orders()
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          Callable<String> caller =
              () -> {
                assertThatThrownBy(() -> orders.required(failing(1, new IOException())))
                    .isInstanceOf(IOException.class);
                return insert("caller");
              };

          assertThatThrownBy(() -> orders.withoutGuard(caller))
              .isInstanceOf(UnexpectedRollbackException.class);
          assertThat(attempts).hasValue(1);
          assertThat(rows()).isEmpty();
        });
  }

  @Test
  void an_outer_guard_repeats_the_whole_transaction() {
    orders()
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          Callable<String> work = failing(1, new IOException());

          orders.required(() -> orders.required(work));

          assertThat(rows()).containsExactly("attempt 2");
        });
  }

  @Test
  void attempts_that_do_not_join_the_transaction_of_their_caller_are_repeated() {
    orders()
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          Callable<String> remoteCall =
              () -> {
                throw new IOException("down");
              };

          orders.withoutGuard(() -> {
            orders.separate(failing(1, new IOException()));
            orders.nested(failing(2, new IOException()));
            return insert(orders.withoutTransaction(remoteCall));
          });

          assertThat(rows()).containsExactlyInAnyOrder("attempt 2", "attempt 3", "fallback");
          assertThat(guard(context).stats().retries()).isEqualTo(5);
        });
  }

  @Test
  void ignored_exceptions_follow_the_rules_of_spring() {
    orders("ignored-exceptions=java.io.FileNotFoundException,java.lang.ArithmeticException")
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          for (Exception answer : List.of(new FileNotFoundException(), new ArithmeticException())) {
            assertThatThrownBy(() -> orders.required(failing(9, answer))).isSameAs(answer);
          }

          assertThat(rows()).as("the row of the checked exception").containsExactly("attempt 1");
        });
  }

  @Test
  void an_exception_of_no_rollback_for_commits_and_is_the_answer() {
    orders("breaker.window=1")
        .run(context -> {
          IOException answer = new IOException();

          assertThatThrownBy(() -> context.getBean(Orders.class).lenient(failing(9, answer)))
              .isSameAs(answer);
          assertThat(rows()).containsExactly("attempt 1");
          assertThat(guard(context).breaker().orElseThrow().stats().openings()).isZero();
        });
  }

  private static void afterCommit(Runnable action) {
    org.springframework.transaction.support.TransactionSynchronizationManager
        .registerSynchronization(
            new TransactionSynchronization() {
              @Override
              public void afterCommit() {
                action.run();
              }
            });
  }

  @Test
  void a_failure_after_the_commit_is_neither_repeated_nor_passed_to_the_fallback() {
    orders()
        .run(context -> {
          Callable<String> work =
              () -> {
                afterCommit(() -> {
                  throw new IllegalStateException("no mail");
                });
                return insert("order");
              };

          assertThatThrownBy(() -> context.getBean(Orders.class).lenient(work))
              .hasMessage("no mail");
          assertThat(rows()).containsExactly("order");
        });
  }

  /** Guards of each shape whose timers the test fires by hand. */
  @Test
  void the_time_limit_ends_when_the_commit_begins() {
    List<Runnable> timers = new CopyOnWriteArrayList<>();
    Supplier<Guard.Builder> limited =
        () ->
            Guard.named("ranker")
                .timeout(Duration.ofSeconds(1))
                .time(
                    () -> 0,
                    (delay, task) -> {
                      timers.add(task);
                      return () -> {};
                    });
    for (Guard guard :
        List.of(
            limited.get().build(),
            limited.get().build().around(Guard.named("inner").retry(Retry.idempotent(2)).build()),
            limited.get().runOn(new SimpleAsyncTaskExecutor()).build(),
            limited.get().runOn(Runnable::run).build())) {
      GuardedTest.application()
          .withUserConfiguration(Transactions.class)
          .withBean("ranker", Guard.class, () -> guard)
          .withBean(DataSourceTransactionManager.class, source)
          .withBean(Orders.class)
          .run(context -> {
            Callable<String> work =
                () -> {
                  afterCommit(() -> timers.forEach(Runnable::run));
                  return insert("order");
                };

            assertThat(context.getBean(Orders.class).required(work)).isEqualTo("order");
            assertThat(guard.stats().timeouts()).isZero();
          });
    }
    assertThat(rows()).hasSize(4);
  }

  @Test
  void a_time_limit_rolls_back_the_transaction_of_a_called_bean_but_not_a_later_one() {
    orders("deadline=100ms")
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          Callable<String> facade =
              () -> {
                try {
                  return orders.withoutGuard(this::insertAndHang);
                } finally {
                  orders.withoutGuard(() -> insert("failure noted"));
                }
              };

          assertThat(orders.withoutTransaction(facade)).isEqualTo("fallback");
          assertThat(rows()).containsOnly("failure noted");
        });
  }

  @Test
  void a_time_limit_that_interrupts_a_called_bean_rolls_back_the_transaction_that_it_has_joined() {
    orders("timeout=100ms")
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          Callable<String> facade =
              () -> {
                attempts.incrementAndGet();
                return orders.withoutGuard(this::insertAndHang);
              };

          assertThatThrownBy(() -> orders.withoutGuard(() -> orders.withoutTransaction(facade)))
              .isInstanceOf(UnexpectedRollbackException.class);
          assertThat(attempts).hasValue(1);
          assertThat(rows()).isEmpty();
        });
  }

  @Test
  void no_fallback_answers_for_a_stage_that_fails_after_the_commit() {
    orders()
        .run(context -> {
          CompletableFuture<String> pending = new CompletableFuture<>();
          CompletableFuture<String> written =
              context
                  .getBean(Orders.class)
                  .writeThenFallBack(() -> pending.thenApply(insert("order")::concat));

          pending.completeExceptionally(new IOException());

          assertThat(written).failsWithin(Duration.ofMinutes(1));
          assertThat(rows()).containsExactly("order");
        });
  }

  @Configuration
  @EnableAsync
  static class Threads {}

  static class Audit {
    @Async
    @Guarded("ranker")
    @Transactional
    CompletableFuture<Void> note(Runnable work) {
      work.run();
      return null;
    }
  }

  @Test
  void an_async_method_that_returns_null_commits() {
    orders()
        .withUserConfiguration(Threads.class)
        .withBean(Audit.class)
        .run(context -> {
          assertThat(context.getBean(Audit.class).note(() -> insert("login")))
              .succeedsWithin(Duration.ofMinutes(1));
          assertThat(rows()).containsExactly("login");
        });
  }

  @Test
  void an_interrupt_from_before_a_transaction_rolls_it_back_only_if_it_strikes_there() {
    orders("deadline=100ms")
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          Callable<String> facade =
              () -> {
                while (!Thread.currentThread().isInterrupted()) {
                  LockSupport.park();
                }
                orders.withoutGuard(() -> insert("whole"));
                return orders.withoutGuard(this::insertAndHang);
              };

          assertThat(orders.withoutTransaction(facade)).isEqualTo("fallback");
          assertThat(rows()).containsOnly("whole");
        });
  }

  @Test
  void a_stage_that_fails_after_the_commit_is_repeated_only_if_that_was_read_only() {
    orders()
        .run(context -> {
          Orders orders = context.getBean(Orders.class);
          CompletableFuture<String> pending = new CompletableFuture<>();
          CompletableFuture<String> written =
              orders.writeThen(() -> pending.thenApply(insert("order")::concat));
          CompletableFuture<String> read =
              orders.readThen(
                  () -> pending.isDone() ? CompletableFuture.completedFuture("again") : pending);

          pending.completeExceptionally(new IOException());

          assertThat(written).failsWithin(Duration.ofMinutes(1));
          assertThat(read).succeedsWithin(Duration.ofMinutes(1)).isEqualTo("again");
          assertThat(rows()).containsExactly("order");
        });
  }

  @Test
  void the_transaction_and_the_guard_of_a_fallback_apply() {
    orders()
        .run(context -> {
          Orders orders = context.getBean(Orders.class);

          assertThatThrownBy(
                  () -> orders.failOverToTransaction(failing(1, new ArithmeticException())))
              .isInstanceOf(ArithmeticException.class);
          orders.failOverToGuard(failing(1, new IOException()));

          assertThat(rows()).containsExactly("attempt 2");
        });
  }

  @Transactional
  static class Catalog {
    @Guarded(value = "ranker", fallback = "guardedConstant")
    public String name() {
      return "from the database";
    }

    @Guarded("ranker")
    public String guardedConstant() {
      return "constant";
    }
  }

  @Test
  void a_fallback_answers_without_the_transaction_of_its_class_while_the_database_is_down() {
    retrying()
        .withBean(DataSourceTransactionManager.class, new DriverManagerDataSource("jdbc:none"))
        .withBean(Catalog.class)
        .run(context -> assertThat(context.getBean(Catalog.class).name()).isEqualTo("constant"));
  }

  static class CircularOrders extends Orders {
    @Autowired Partner partner;
  }

  static class Partner {
    @Autowired CircularOrders orders;
  }

  @Test
  void a_bean_in_a_circular_reference_follows_the_same_rule() {
    retrying()
        .withAllowCircularReferences(true)
        .withBean(DataSourceTransactionManager.class, source)
        .withBean(CircularOrders.class)
        .withBean(Partner.class)
        .run(context -> {
          context.getBean(Orders.class).required(failing(1, new IOException()));

          assertThat(rows()).containsExactly("attempt 2");
        });
  }

  /** Records the end of each reactive transaction. */
  @SuppressWarnings("serial")
  private static final class RecordingManager extends AbstractReactiveTransactionManager {
    private final transient List<String> ends = new CopyOnWriteArrayList<>();

    @Override
    protected Object doGetTransaction(TransactionSynchronizationManager context) {
      return this;
    }

    @Override
    protected Mono<Void> doBegin(
        TransactionSynchronizationManager context, Object own, TransactionDefinition definition) {
      return Mono.empty();
    }

    @Override
    protected Mono<Void> doCommit(
        TransactionSynchronizationManager context, GenericReactiveTransaction status) {
      return Mono.fromRunnable(() -> ends.add("commit"));
    }

    @Override
    protected Mono<Void> doRollback(
        TransactionSynchronizationManager context, GenericReactiveTransaction status) {
      return Mono.fromRunnable(() -> ends.add("rollback"));
    }
  }

  static class ReactiveOrders {
    @Guarded("ranker")
    @Transactional
    Mono<String> place(Mono<String> work) {
      return work;
    }

    @Transactional
    Mono<String> withoutGuard(Mono<String> work) {
      return work;
    }
  }

  @Test
  void a_reactive_transaction_is_rolled_back_after_a_checked_exception() {
    RecordingManager manager = new RecordingManager();
    retrying()
        .withBean(RecordingManager.class, () -> manager)
        .withBean(ReactiveOrders.class)
        .run(context -> {
          ReactiveOrders orders = context.getBean(ReactiveOrders.class);
          IOException down = new IOException();

          orders.place(Mono.fromCallable(failing(1, down))).block();
          assertThat(manager.ends).containsExactly("rollback", "commit");

          Mono<String> joined =
              orders.withoutGuard(orders.place(Mono.fromCallable(failing(1, down))));
          assertThatThrownBy(joined::block).hasCause(down);
          assertThat(attempts).hasValue(1);
        });
  }
}
