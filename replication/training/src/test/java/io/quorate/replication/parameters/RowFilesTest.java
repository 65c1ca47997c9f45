package io.quorate.replication.parameters;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.quorate.core.RefusedException;
import io.quorate.core.sim.SimNode;
import io.quorate.replication.training.TrainingException;
import io.quorate.replication.training.TrainingOptions;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Rows can be exchanged with other programs as text. */
class RowFilesTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);

  private final TableRuns runs = new TableRuns();

  private static Callable<InputStream> text(String text) {
    return () -> new ByteArrayInputStream(text.getBytes(StandardCharsets.UTF_8));
  }

  private void begin(ParameterTable table, String rows) {
    runs.prepare = store -> store.importRows(table, text(rows));
  }

  private List<String> export(ParameterTable table) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    long rows = runs.sim.await(runs.master.service().store().exportRows(table, out), LIMIT);
    List<String> lines = new ArrayList<>(out.toString(StandardCharsets.UTF_8).lines().toList());
    assertThat(lines).hasSize((int) rows + 1);
    return lines;
  }

  private static String rows(int count) {
    StringBuilder text = new StringBuilder();
    for (int i = 1; i <= count; i++) {
      text.append(i * 31L).append(',').append(i / 3f).append(",-1.0E-9\n");
    }
    return text.toString();
  }

  @AfterEach
  void close() {
    runs.close();
  }

  @Test
  void what_was_exported_begins_another_job_of_another_form() {
    begin(TableRuns.ITEMS, rows(40_000));
    assertThat(runs.train(20)).isEqualTo(20);

    List<String> lines = export(TableRuns.ITEMS);

    assertThat(lines.get(0)).isEqualTo("key,0,1");
    assertThat(lines).contains("0,20.0,0.0", "31,0.33333334,-1.0E-9").hasSize(40_002);

    TrainingOptions first = runs.training;
    runs.training = TrainingOptions.of("other", "v2", 8, 7).withLimits(first.limits());
    runs.options = runs.options.withSlots(64);
    runs.checkpoints = "others";
    begin(TableRuns.ITEMS, String.join("\n", lines));
    assertThat(runs.train(10)).isEqualTo(30);
    assertThat(new TreeSet<>(export(TableRuns.ITEMS)))
        .hasSize(40_002)
        .contains("0,30.0,0.0", "31,0.33333334,-1.0E-9");
  }

  @Test
  void rows_count_only_until_a_checkpoint_has_the_table() {
    begin(TableRuns.ITEMS, "0,100,0");
    assertThat(runs.train(20)).isEqualTo(120);
    assertThat(runs.train(30)).isEqualTo(130);

    runs.options =
        ParameterOptions.of(TableRuns.ITEMS, TableRuns.USERS)
            .withSlots(16)
            .withMemoryBytes(1 << 20);
    runs.prepare =
        store -> {
          store.importRows(TableRuns.ITEMS, text("0,100,0"));
          store.importRows(TableRuns.USERS, text("7,1,2,3"));
        };
    assertThat(runs.train(40)).isEqualTo(140);
    assertThat(export(TableRuns.USERS)).containsExactly("key,0,1,2", "7,1.0,2.0,3.0");
  }

  @Test
  void no_row_is_missing_though_a_node_comes_and_one_dies_during_the_import() {
    runs.addNode();
    SimNode<?> late = runs.nodes.get(2);
    late.kill();
    Callable<InputStream> slow =
        () ->
            new ByteArrayInputStream(rows(30_000).getBytes(StandardCharsets.UTF_8)) {
              @Override
              public synchronized int read(byte[] bytes, int from, int length) {
                runs.sim.takeTime(Duration.ofMillis(20));
                return super.read(bytes, from, length);
              }
            };
    runs.prepare = store -> store.importRows(TableRuns.ITEMS, slow);
    runs.steps = 20;
    runs.nodes.get(0).restart();
    runs.nodes.get(1).restart();
    runs.master.restart();
    runs.sim.run(Duration.ofMillis(900));
    late.restart();
    runs.sim.run(Duration.ofMillis(700));
    runs.nodes.get(0).kill();

    runs.await();

    assertThat(export(TableRuns.ITEMS)).hasSize(30_002);
  }

  @Test
  void a_disk_without_room_for_the_rows_is_named() {
    begin(TableRuns.ITEMS, rows(120_000));
    runs.steps = 20;
    runs.start();
    runs.nodes.forEach(node -> node.disk().freeBytes(100_000));

    assertThatThrownBy(runs::await)
        .isInstanceOf(TrainingException.class)
        .hasMessageContaining("no space left on device");
  }

  @Test
  void rows_as_spreadsheets_and_pandas_save_them_are_complete_with_or_without_a_header() {
    for (String first : List.of("\ufeff5,1,1", "\"5\",\"1\",\"1\"", "5.0,1,1")) {
      runs.checkpoints = "checkpoints-" + first.length();
      runs.training =
          TrainingOptions.of("job-" + first.length(), "v1", 4, 1)
              .withLimits(runs.training.limits());
      begin(TableRuns.ITEMS, first + "\r\n6,2,2\r\n");
      runs.train(10);

      assertThat(export(TableRuns.ITEMS)).contains("5,1.0,1.0", "6,2.0,2.0");
    }
    begin(TableRuns.ITEMS, "5.5,1,1\n");
    runs.checkpoints = "others";
    assertThatThrownBy(() -> runs.train(10)).hasMessageContaining("line 1: For input string");
  }

  @Test
  void rows_are_imported_as_a_spreadsheet_saves_them() {
    begin(TableRuns.ITEMS, "Vectors;;;\rkey;10;20;\r5;1,5;-2;\r;;;\r6;1,234;2;\r");
    runs.train(10);

    assertThat(export(TableRuns.ITEMS)).contains("5,1.5,-2.0", "6,1.234,2.0");
  }

  @Test
  void a_line_that_is_no_row_fails_the_job_and_is_named() {
    begin(TableRuns.ITEMS, "key,a,b\n1,2,3\n\n5,6\n");
    assertThatThrownBy(() -> runs.train(20))
        .isInstanceOf(TrainingException.class)
        .hasMessageContaining("table items")
        .hasMessageContaining("line 4: the row has 1 values, expected 2");

    begin(TableRuns.ITEMS, "1,2,NaN");
    assertThatThrownBy(() -> runs.train(20)).hasMessageContaining("line 1: a value must be finite");

    begin(TableRuns.ITEMS, "1".repeat(10_000));
    assertThatThrownBy(() -> runs.train(20)).hasMessageContaining("line 1: the row has 0 values");

    begin(TableRuns.ITEMS, "key,a,b\n");
    assertThatThrownBy(() -> runs.train(20)).hasMessageContaining("the file has no rows");

    begin(TableRuns.ITEMS, "NA,2.5,3\n1,2,3\n");
    assertThatThrownBy(() -> runs.train(20)).hasMessageContaining("line 1");
  }

  @Test
  void a_lookup_uses_its_keys_as_they_were_at_the_call_and_is_refused_after_close() {
    begin(TableRuns.ITEMS, "5,1,1\n6,2,2\n");
    runs.train(10);
    ParameterStore store = runs.master.service().store();
    long[] keys = {5};
    CompletableFuture<Lookup> answer = store.lookup(TableRuns.ITEMS, keys, LIMIT);
    keys[0] = 6;

    assertThat(runs.sim.await(answer, LIMIT).values()).containsExactly(1, 1);
    store.close();
    runs.sim.run(Duration.ofSeconds(1));
    assertThatThrownBy(() -> runs.sim.await(store.leave(), LIMIT))
        .hasCauseInstanceOf(RefusedException.class);
  }

  @Test
  void an_export_that_is_impossible_says_why() {
    runs.train(20);
    ParameterStore other = runs.nodes.get(0).service();
    OutputStream broken =
        new OutputStream() {
          @Override
          public void write(int b) throws IOException {
            throw new IOException("no room");
          }
        };

    assertThat(other.exportRows(TableRuns.ITEMS, broken))
        .satisfies(future ->
            assertThatThrownBy(() -> runs.sim.await(future, LIMIT))
                .hasCauseInstanceOf(RefusedException.class)
                .hasMessageContaining("call lead or serve"));
    assertThatThrownBy(() ->
            runs.sim.await(
                runs.master.service().store().exportRows(TableRuns.ITEMS, broken), LIMIT))
        .hasStackTraceContaining("no room");
  }
}
