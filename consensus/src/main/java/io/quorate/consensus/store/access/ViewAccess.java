package io.quorate.consensus.store.access;

import io.quorate.consensus.raft.RaftNode;
import io.quorate.consensus.raft.Read;
import io.quorate.consensus.store.state.IndexAges;
import io.quorate.consensus.store.state.KeyChange;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.KeyedRecord;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.StoreRecord;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.Environment;
import io.quorate.core.Registration;
import io.quorate.core.callback.ReplyFuture;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Access to the keys of a store that begin with a prefix, without this prefix. */
public final class ViewAccess implements StoreAccess {
  private final StoreAccess store;
  private final byte[] prefix;

  /** True if the codecs of the view may block, although those of its store may not. */
  private final boolean userCodecs;

  public ViewAccess(StoreAccess store, byte[] prefix, boolean userCodecs) {
    this.userCodecs = userCodecs;
    this.store = store;
    this.prefix = prefix;
  }

  private byte[] full(byte[] key) {
    byte[] full = Arrays.copyOf(prefix, prefix.length + key.length);
    System.arraycopy(key, 0, full, prefix.length, key.length);
    return full;
  }

  private byte[] bare(byte[] key) {
    return Arrays.copyOfRange(key, prefix.length, key.length);
  }

  private KeyFilter full(KeyFilter filter) {
    return new KeyFilter(full(filter.bytes()), filter.whole());
  }

  private TurnRequest full(TurnRequest turn) {
    return turn.of(full(turn.resource()));
  }

  @Override
  public Environment environment() {
    return store.environment();
  }

  @Override
  public RaftNode<?, ?, ?> node() {
    return store.node();
  }

  @Override
  public <T> CompletableFuture<T> submit(StoreCommand command, Function<StoreResult, T> answer) {
    return store.submit(full(command), answer);
  }

  @Override
  public CompletableFuture<StoreResult> submitInternally(StoreCommand command) {
    return store.submitInternally(full(command));
  }

  private StoreCommand full(StoreCommand command) {
    KeyCondition[] conditions = new KeyCondition[command.conditions().size()];
    for (int i = 0; i < conditions.length; i++) {
      KeyCondition condition = command.conditions().get(i);
      conditions[i] =
          new KeyCondition(full(condition.key()), condition.kind(), condition.version());
    }
    return new StoreCommand(
        List.of(conditions),
        full(command.changes()),
        full(command.otherwise()),
        command.logId(),
        command.evenIfFull());
  }

  private List<StoreMutation> full(List<StoreMutation> changes) {
    StoreMutation[] full = new StoreMutation[changes.size()];
    for (int i = 0; i < full.length; i++) {
      StoreMutation change = changes.get(i);
      full[i] =
          new StoreMutation(full(change.key()), change.value(), change.ttlMillis(), change.adds());
    }
    return List.of(full);
  }

  @Override
  public <T> CompletableFuture<T> get(byte[] key, Read mode, Function<StoreRecord, T> answer) {
    return userCodecs
        ? ReplyFuture.decoded(environment(), store.get(full(key), mode, found -> found), answer)
        : store.get(full(key), mode, answer);
  }

  @Override
  public <T> CompletableFuture<T> scan(ScanRange range, Read mode, Function<Stretch, T> answer) {
    byte[] to = range.to() == null ? ScanRange.endOf(prefix) : full(range.to());
    return store.scan(
        new ScanRange(full(range.from()), to, range.limit(), range.onePage()),
        mode,
        stretch -> answer.apply(new Stretch(stretch.index(), bare(stretch.found()))));
  }

  private List<KeyedRecord> bare(List<KeyedRecord> found) {
    return found.stream().map(each -> new KeyedRecord(bare(each.key()), each.record())).toList();
  }

  @Override
  public CompletableFuture<Long> timeMillis(long index) {
    return store.timeMillis(index);
  }

  @Override
  public void markAgreed(byte[] key) {
    store.markAgreed(full(key));
  }

  @Override
  public CompletableFuture<Moment> freeze() {
    return store.freeze().thenApply(moment -> moment.of(full(moment.prefix())));
  }

  @Override
  public Registration watch(long fromIndex, KeyFilter filter, PageReader reader) {
    return store.watch(
        fromIndex,
        full(filter),
        new PageReader() {
          @Override
          public void gap(long resumeIndex) {
            reader.gap(resumeIndex);
          }

          @Override
          public void failed(Throwable reason) {
            reader.failed(reason);
          }

          @Override
          public void change(KeyChange change) {
            reader.change(
                new KeyChange(
                    change.index(), bare(change.key()), change.value(), change.expired()));
          }
        });
  }

  @Override
  public CompletableFuture<TurnReply> turn(TurnRequest turn) {
    return store.turn(full(turn));
  }

  @Override
  public ResourceId idOf(KeyFilter resource) {
    return store.idOf(full(resource));
  }

  @Override
  public CompletableFuture<Long> logId() {
    return store.logId();
  }

  @Override
  public CompletableFuture<Long> lastLogId() {
    return store.lastLogId();
  }

  @Override
  public long appliedIndex() {
    return store.appliedIndex();
  }

  @Override
  public long acknowledgedIndex() {
    return store.acknowledgedIndex();
  }

  @Override
  public CompletableFuture<IndexAges> indexAges() {
    return store.indexAges();
  }

  @Override
  public Object identity() {
    return store.identity();
  }

  @Override
  public Object identityOf(byte[] key) {
    return store.identityOf(full(key));
  }

  @Override
  public CompletableFuture<Boolean> handOver(byte[] key, ReleasedValue released) {
    return store.handOver(full(key), released);
  }

  @Override
  public CompletableFuture<StoreResult> recordLevel() {
    return store.recordLevel();
  }

  @Override
  public boolean allowsAdditions() {
    return store.allowsAdditions();
  }

  @Override
  public boolean hasPendingCommands() {
    return store.hasPendingCommands();
  }

  @Override
  public void decline(TurnRequest turn) {
    store.decline(full(turn));
  }

  @Override
  public CompletableFuture<Void> ended() {
    return store.ended();
  }

  /** Does nothing: the opener of the store closes it. */
  @Override
  public void close() {}
}
