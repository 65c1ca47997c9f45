package io.quorate.examples.stores;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.consensus.cluster.Cluster;
import io.quorate.core.AgreedValue;
import io.quorate.core.Environment;
import io.quorate.core.scale.Scale;
import io.quorate.models.ModelRegistry;
import io.quorate.replication.data.DataFolder;
import io.quorate.replication.data.ExampleFormat;
import io.quorate.replication.data.FileBatchOptions;
import io.quorate.replication.data.FileBatches;
import io.quorate.replication.training.Loss;
import io.quorate.replication.training.MasterBuilder;
import io.quorate.replication.training.Optimizer;
import io.quorate.replication.training.ParameterLayout;
import io.quorate.replication.training.Preprocessing;
import io.quorate.replication.training.StepContext;
import io.quorate.replication.training.StepStats;
import io.quorate.replication.training.TrainingJob;
import io.quorate.replication.training.TrainingListener;
import io.quorate.replication.training.TrainingMaster;
import io.quorate.replication.training.TrainingOptions;
import io.quorate.replication.training.TrainingWorker;
import io.quorate.replication.training.Weights;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A job beside a growing table: a restart takes the run from its record. */
@Tag("slow")
class NightlyJobTest {
  private static final LocalDate FIRST_DAY = LocalDate.of(2026, 12, 1);
  private static final int SECONDS_OF_AN_HOUR = 2;
  private static final TrainingOptions OPTIONS =
      TrainingOptions.of("ranker", "v1", 2, 1)
          .withLimits(
              new TrainingOptions.Limits(Duration.ofMinutes(2), Duration.ofSeconds(2), 5, 3));

  /** Subtracts the mean of the run's rows. */
  private static final Preprocessing<List<Float>, List<Float>> CENTRING =
      new Preprocessing<>() {
        @Override
        public Map<String, String> fit(Iterable<List<Float>> epoch) {
          DoubleSummaryStatistics all = new DoubleSummaryStatistics();
          epoch.forEach(rows -> rows.forEach(all::accept));
          return Map.of("mean", Double.toString(all.getAverage()));
        }

        @Override
        public Function<List<Float>, List<Float>> transform(Map<String, String> fitted) {
          float mean = Float.parseFloat(fitted.get("mean"));
          return rows -> rows.stream().map(row -> row - mean).toList();
        }
      };

  /** For each version of the table, the value of the 20 rows in each of its files. */
  private final List<List<Integer>> versions = new ArrayList<>(List.of(List.of(1)));

  private final Map<String, CompletableFuture<Weights>> results = new TreeMap<>();
  private final Map<String, TrainingJob> jobs = new TreeMap<>();
  private UnaryOperator<MasterBuilder> schedule = master -> master.run(0).epochs(10);
  private Fleet<ModelRegistry<String, String>> fleet;
  private boolean hasLog = true;
  private int failingReads;
  private int batchSize = 5;
  private int steps;

  private final class Table implements DataFolder {
    private final int version;

    Table(int version) {
      this.version = version;
    }

    private List<Integer> values() {
      return versions.get(hasLog ? version : versions.size() - 1);
    }

    private byte[] content(String file) {
      return (values().get(Integer.parseInt(file)) + "\n")
          .repeat(20)
          .getBytes(StandardCharsets.UTF_8);
    }

    @Override
    public List<String> files() {
      return IntStream.range(0, values().size()).mapToObj(Integer::toString).toList();
    }

    @Override
    public long bytes(String file) {
      return content(file).length;
    }

    @Override
    public InputStream open(String file, long from) {
      return new ByteArrayInputStream(content(file), (int) from, content(file).length);
    }

    @Override
    public OptionalLong version() {
      return hasLog ? OptionalLong.of(version) : OptionalLong.empty();
    }

    @Override
    public DataFolder atVersion(long other) throws IOException {
      if (failingReads-- > 0) {
        throw new IOException("503 Slow Down");
      }
      return new Table((int) other);
    }
  }

  @AfterEach
  void close() {
    fleet.close();
  }

  private void start(long seed, String nodes) {
    fleet =
        new Fleet<ModelRegistry<String, String>>(
                seed, nodes, cluster -> ModelRegistry.open(cluster, files -> inputs -> inputs))
            .ready();
    fleet.running().forEach(this::open);
  }

  private void append(int value) {
    versions.add(
        Stream.concat(versions.get(versions.size() - 1).stream(), Stream.of(value)).toList());
  }

  private Loss gradient(float[] model, List<Float> rows, float[] sum, StepContext context) {
    fleet.sim.takeTime(Duration.ofMillis(100));
    if (context.step() > 6 && rows.stream().anyMatch(row -> row > 100)) {
      throw new IllegalStateException("bad row");
    }
    rows.forEach(row -> sum[0] += model[0] - row * row);
    return new Loss(1, rows.size());
  }

  /** Trains on the newest table, and publishes the model under the number of its run. */
  private void open(String name) {
    Cluster cluster = fleet.cluster(name);
    Environment node = cluster.environment();
    ModelRegistry<String, String> models = fleet.on(name);
    TrainingListener counter =
        new TrainingListener() {
          @Override
          public void onStep(StepStats stats) {
            steps++;
          }
        };
    MasterBuilder master =
        schedule.apply(
            TrainingMaster.builder(node, OPTIONS, Optimizer.sgd(0.01))
                .initial(new float[1])
                .lease(Duration.ofSeconds(3))
                .listener(counter));
    results.put(
        name,
        FileBatches.open(
                node,
                new Table(versions.size() - 1),
                ExampleFormat.lines(Float::valueOf),
                FileBatchOptions.of(batchSize, 2, 1))
            .thenCompose(rows -> {
              jobs.put(
                  name,
                  TrainingJob.open(
                      cluster,
                      OPTIONS,
                      master,
                      TrainingWorker.builder(
                              node, OPTIONS, this::gradient, rows.preprocessed(CENTRING))
                          .parameters(1)));
              return jobs.get(name).model();
            })
            .thenApply(model -> model.weights(ParameterLayout.of("w", 1)))
            .thenCompose(weights ->
                models
                    .publish("ranker", weights.lineage().get("run"), weights)
                    .thenApply(done -> weights)));
  }

  private void restart(String name) {
    fleet.node(name).crash();
    fleet.run(1);
    fleet.node(name).restart();
    open(name);
  }

  private void night(int day, int repetition) {
    schedule = master -> master.run(FIRST_DAY.plusDays(day), repetition).epochs(10);
  }

  private String workerAfter(int count) {
    fleet.sim.runUntil(() -> steps >= count, Fleet.LIMIT);
    return jobs.keySet().stream()
        .filter(name -> jobs.get(name).master().isEmpty())
        .findFirst()
        .orElseThrow();
  }

  private String publishedBy(String name) {
    Weights weights = fleet.await(results.get(name));
    return weights.metadata() + " " + weights.tensor("w")[0];
  }

  /** The model, which all nodes must have published. */
  private String published() {
    List<String> all = fleet.running().stream().map(this::publishedBy).toList();
    assertThat(all).containsOnly(all.get(0));
    return all.get(0);
  }

  private List<String> nights(long seed, int count, boolean restarts) {
    SplittableRandom appends = new SplittableRandom(seed);
    SplittableRandom crashes = new SplittableRandom(-seed);
    versions.subList(1, versions.size()).clear();
    List<String> models = new ArrayList<>();
    for (int day = 0; day < count; day++) {
      LocalDate date = FIRST_DAY.plusDays(day);
      schedule = master -> master.run(date, 0).epochs(2);
      if (day == 0) {
        start(seed, "a b c");
      } else {
        fleet.running().forEach(this::open);
      }
      int appendHour = appends.nextInt(3, 24);
      for (int hour = 0; hour < 24; hour++) {
        if (hour == appendHour) {
          append(appends.nextInt(10));
        }
        if (restarts && crashes.nextInt(8) == 0) {
          restart(fleet.running().get(crashes.nextInt(3)));
        }
        fleet.run(SECONDS_OF_AN_HOUR);
      }
      models.add(published());
    }
    fleet.close();
    return models;
  }

  @Test
  @Tag("campaign")
  void many_nights_with_restarts_publish_the_same_models_as_without() {
    int count = Scale.of(8, 30);
    Scale.forEachSeed(
        1,
        10,
        seed -> {
          List<String> undisturbed = nights(seed, count, false);

          assertThat(nights(seed, count, true)).isEqualTo(undisturbed);
          for (int day = 0; day < count; day++) {
            assertThat(undisturbed.get(day))
                .contains("data.version=" + day + ",", "step=" + 4 * (day + 1) + "}");
          }
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void restarts_after_a_commit_take_data_steps_and_preprocessing_from_the_run(boolean logged) {
    hasLog = logged;
    start(1, "a b c");
    String worker = workerAfter(7);
    append(9);
    failingReads = 1;
    restart(worker);
    String model = published();
    assertThat(model)
        .contains("examples=20 ", "preprocessing.mean=1.0", "step=20}")
        .endsWith(" 0.0");

    fleet.running().forEach(this::restart);
    assertThat(published()).isEqualTo(model);
    assertThat(fleet.report("a", "training").text("data")).contains("examples=20 ");
  }

  @Test
  void a_run_without_its_record_keeps_its_preprocessing_and_records_the_present_files() {
    hasLog = false;
    schedule = master -> master.run(1).steps(60);
    start(1, "a b c");
    workerAfter(12);
    fleet.restartAll();
    fleet.ready();
    // An empty record, as after a restore.
    AgreedValue<byte[]> record = fleet.cluster("a").agreed("training-run.ranker");
    long version = fleet.await(record.read()).orElseThrow().version();
    assertThat(fleet.await(record.compareAndSet(version, new byte[] {1, 0, 0, 0}))).isTrue();

    append(9);
    fleet.running().forEach(this::open);
    restart(workerAfter(steps + 7));

    assertThat(published()).contains("examples=40 ", "preprocessing.mean=1.0", "step=60}");
    assertThat(fleet.report("a", "training").text("data")).contains("examples=40 ");
  }

  @Test
  void one_node_with_more_steps_gets_the_finished_model() {
    schedule = master -> master.run(1).steps(20L * versions.size());
    start(1, "a b c");
    String model = published();
    append(9);

    for (String name : List.of("a", "b")) {
      restart(name);
      assertThat(published()).isEqualTo(model);
    }
    assertThat(steps).isEqualTo(20);
  }

  @Test
  void a_node_that_requests_the_next_run_assists_the_present_one_and_fixes_nothing() {
    night(0, 0);
    start(1, "a b c");
    String early = workerAfter(3);
    String master =
        jobs.keySet().stream()
            .filter(name -> jobs.get(name).master().isPresent())
            .findFirst()
            .orElseThrow();
    // Without the early node, the master has no worker.
    jobs.forEach((name, job) -> {
      if (!name.equals(master) && !name.equals(early)) {
        job.close();
      }
    });
    night(1, 0);
    restart(early);
    assertThat(publishedBy(master)).contains("run=2026120100", "step=20}");
    assertThat(fleet.report(early, "training").number("awaitedRun")).isEqualTo(2026120200L);

    append(9);
    fleet.running().stream().filter(name -> !name.equals(early)).forEach(this::open);
    assertThat(published()).contains("run=2026120200", "data.version=1,", "step=40}", "mean=5.0");
  }

  @Test
  void a_night_is_repeated_after_its_table_was_repaired() {
    append(900);
    night(0, 0);
    start(1, "a b c");
    for (String name : fleet.running()) {
      assertThatThrownBy(() -> publishedBy(name))
          .hasMessageContainingAll("bad row", "a retry reads version 1");
    }

    versions.add(List.of(1, 9));
    night(0, 1);
    fleet.running().forEach(this::open);
    String repaired = published();
    assertThat(repaired).contains("run=2026120101", "data.version=2,", "mean=5.0");

    night(0, 0);
    restart("a");
    assertThat(published()).isEqualTo(repaired);
  }

  @Test
  void other_data_fails_one_node_when_the_run_ends_without_it() {
    schedule = master -> master.run(1).steps(400);
    start(1, "a b c");
    String odd = workerAfter(7);
    batchSize = 4;
    restart(odd);
    assertThatThrownBy(() -> publishedBy(odd))
        .hasMessageContaining("batchSize=5 in the run, batchSize=4 here");
  }

  @Test
  void other_data_takes_effect_when_all_nodes_have_it() {
    schedule = master -> master.run(1).steps(400);
    start(1, "a b c");
    workerAfter(7);
    batchSize = 4;
    fleet.restartAll();
    fleet.running().forEach(this::open);
    assertThat(published()).contains("batchSize=4", "step=400}");
  }

  @Test
  void a_job_is_refused_without_a_run_number() {
    schedule = master -> master.epochs(10);
    start(1, "a b c");

    assertThatThrownBy(() -> publishedBy("a"))
        .hasMessageContainingAll(
            "job ranker needs a run number", "call run(1)", "run(0) continues");
  }

  @Test
  void a_node_with_other_steps_is_refused_and_the_unnumbered_run_goes_on() {
    schedule = master -> master.run(0).steps(100);
    start(1, "a b");
    String canary = workerAfter(7);
    schedule = master -> master.run(0).steps(200);
    restart(canary);
    assertThatThrownBy(() -> publishedBy(canary)).hasMessageContaining("call steps(100)");

    schedule = master -> master.run(0).steps(100);
    restart(canary);
    assertThat(published()).contains("step=100}");
    assertThat(fleet.report("a", "training").number("attempt")).isOne();
  }
}
