package io.quorate.replication.training.node;

import io.quorate.core.Environment;
import io.quorate.core.future.FailureInspector;
import io.quorate.core.lifecycle.Scope;
import io.quorate.core.remote.SegmentWindow;
import io.quorate.replication.training.TrainingReport;
import io.quorate.replication.training.core.ByteArraySlice;
import io.quorate.replication.training.core.MasterCore;
import io.quorate.replication.training.core.ParameterSegmentLayout;
import io.quorate.replication.training.core.ShardResult;
import io.quorate.replication.training.core.StepReducer;
import io.quorate.replication.training.core.TrainingState;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * Performs the effects that add results and apply the optimizer. Owned by the master's event loop.
 */
final class StepReductionDriver {
  /** More threads would only compete for the bandwidth of the memory. */
  private static final int ASSISTANTS = 3;

  private final Scope scope;
  private final Executor thread;
  private final StepReducer reducer;
  private final StateSaver saver;
  private final LongSupplier clock;
  private final Consumer<MasterCore.Input> core;
  private final int parameters;
  private final long bufferBytes;
  private final SegmentWindow window;

  /** A step that waits until its state is saved, because a copy would be too large. */
  private Optional<MasterCore.Reduce> deferred = Optional.empty();

  private Optional<GradientSumFetch> gathering = Optional.empty();

  /** Creates the driver; {@code core} receives the outcomes on the loop. */
  StepReductionDriver(
      Scope scope,
      Environment environment,
      MasterPlan plan,
      StateSaver saver,
      LongSupplier clock,
      Consumer<MasterCore.Input> core) {
    this.scope = scope;
    // Separate threads for each job: its optimizer may block without delaying other jobs.
    String job = plan.options().job();
    this.thread = environment.blockingExecutor("training-reduce-" + job);
    List<Executor> assistants =
        IntStream.range(0, ASSISTANTS)
            .mapToObj(i -> environment.blockingExecutor("training-add" + i + "-" + job))
            .toList();
    this.reducer =
        new StepReducer(
            plan.options().codec(), plan.optimizer(), new ParallelBlockRunner(assistants));
    this.saver = saver;
    this.clock = clock;
    this.core = core;
    this.parameters = plan.initial().length;
    this.bufferBytes = plan.bufferBytes();
    this.window =
        new SegmentWindow(environment, scope, "training.sums", ParameterSegmentLayout.HOPS);
  }

  /** Performs {@code effect} if it belongs to a reduction, and returns whether it does. */
  boolean perform(MasterCore.Effect effect, TrainingRequestSender sender) {
    if (effect instanceof MasterCore.Accumulate add) {
      deferred = Optional.empty();
      run(
          add.number(),
          List.of(add.result()),
          () -> {
            reducer.add(add.number(), parameters, add.result(), add.exactResidual());
            return Optional.empty();
          });
    } else if (effect instanceof MasterCore.Reduce reduce) {
      deferred = Optional.of(reduce);
      resume();
    } else if (effect instanceof MasterCore.ApplyEach each) {
      run(
          each.number(),
          each.results(),
          () -> Optional.of(reducer.applyEach(each.state(), each.results())));
    } else if (effect instanceof MasterCore.Gather gather) {
      deferred = Optional.empty();
      gather(gather, sender);
    } else if (effect instanceof MasterCore.StopGather) {
      gathering.ifPresent(GradientSumFetch::stop);
    } else {
      return false;
    }
    return true;
  }

  /** Applies the optimizer, unless a large state is still being saved. */
  void resume() {
    if (deferred.isEmpty()) {
      return;
    }
    MasterCore.Reduce reduce = deferred.get();
    TrainingState state = reduce.state();
    boolean saving = saver.reads(state.parameters());
    if (saving && (1L + state.slots().length) * Float.BYTES * parameters > bufferBytes) {
      return;
    }
    deferred = Optional.empty();
    boolean inUse = saving || reduce.anchor();
    run(
        reduce.number(),
        List.of(),
        () ->
            reducer.isSpoiled(reduce.number())
                ? Optional.empty()
                : Optional.of(reducer.finish(reduce, inUse)));
  }

  private void gather(MasterCore.Gather gather, TrainingRequestSender sender) {
    long number = gather.number();
    GradientSumFetch.Sink sink =
        new GradientSumFetch.Sink() {
          @Override
          public void segment(int from, ByteArraySlice floats) {
            core.accept(new MasterCore.Transferred(number, floats.length(), clock.getAsLong()));
            run(
                number,
                List.of(),
                () -> {
                  reducer.put(number, parameters, from, floats);
                  sender.channel().recycle(floats.array());
                  return Optional.empty();
                });
          }

          @Override
          public void complete() {
            core.accept(new MasterCore.Gathered(number));
          }

          @Override
          public void fail(String reason) {
            core.accept(new MasterCore.GatherFailed(number, reason, clock.getAsLong()));
          }
        };
    int owners = gather.roster().members().size();
    ParameterSegmentLayout segments =
        ParameterSegmentLayout.of(parameters, owners, (gather.holders().size() - 1) / owners + 1);
    gathering = Optional.of(new GradientSumFetch(sender, gather, segments, window, sink));
    gathering.get().begin();
  }

  /**
   * Runs a part of a reduction on its thread, which uses up {@code results} and may yield a state.
   */
  private void run(long number, List<ShardResult> results, Callable<Optional<TrainingState>> part) {
    scope
        .blocking(thread, part)
        .whenComplete(
            (next, failure) -> {
              Throwable cause = FailureInspector.cause(failure);
              if (cause instanceof StepReducer.BadResultException bad) {
                core.accept(
                    new MasterCore.Spoiled(
                        number, bad.result(), bad.getMessage(), clock.getAsLong()));
                // Without lock step, the other results are applied again.
                core.accept(new MasterCore.UsedUp(List.of(bad.result())));
              } else if (cause != null) {
                // The user's optimizer or codec has failed.
                core.accept(new MasterCore.ReduceFailed(number, FailureInspector.text(cause)));
              } else {
                next.ifPresent(
                    state -> core.accept(new MasterCore.Reduced(number, state, clock.getAsLong())));
                if (!results.isEmpty()) {
                  core.accept(new MasterCore.UsedUp(results));
                }
              }
            });
  }

  /** Creates the report, whose digest takes too long for the event loop. */
  CompletableFuture<TrainingReport> report(MasterCore.Completed last, Optional<String> unsaved) {
    Supplier<TrainingReport> report =
        () ->
            new TrainingReport(
                last.steps(), last.state().parameters().clone(), last.state().digest(), unsaved);
    return scope
        .blocking(
            thread,
            () -> {
              reducer.release();
              return report.get();
            })
        // The environment may be closing, and the model must not be lost.
        .exceptionally(refused -> report.get());
  }

  void close() {
    deferred = Optional.empty();
    gathering.ifPresent(GradientSumFetch::stop);
  }
}
