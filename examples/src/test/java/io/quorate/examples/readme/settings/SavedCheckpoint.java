package io.quorate.examples.readme.settings;

import static io.quorate.core.Blocking.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.quorate.core.RefusedException;
import io.quorate.replication.checkpoint.CheckpointInfo;
import io.quorate.replication.checkpoint.CheckpointStore;
import io.quorate.replication.checkpoint.SaveProgress;
import io.quorate.replication.checkpoint.ShardSource;
import java.io.IOException;
import java.util.Map;

/** A store with one checkpoint, which the snippet pins. */
@SuppressWarnings("this-escape") // The fields use only the superclass, which is complete.
public abstract class SavedCheckpoint extends Training {
  protected final CheckpointStore store = CheckpointStore.open(cluster, "ranker");
  protected final CheckpointInfo newest =
      await(store.save(1, Map.of(), Map.of("weights", ShardSource.of(bytes)), SaveProgress.NONE));

  @Override
  public void after() throws IOException {
    Throwable refusal = catchThrowable(() -> await(store.delete(newest.id())));
    super.after();
    assertThat(refusal).isInstanceOf(RefusedException.class);
  }
}
