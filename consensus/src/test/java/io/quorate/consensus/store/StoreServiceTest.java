package io.quorate.consensus.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.raft.Applied;
import io.quorate.consensus.store.access.StoreService;
import io.quorate.consensus.store.state.CounterAddition;
import io.quorate.consensus.store.state.KeyCondition;
import io.quorate.consensus.store.state.KeyFilter;
import io.quorate.consensus.store.state.ReleasedValue;
import io.quorate.consensus.store.state.ScanRange;
import io.quorate.consensus.store.state.StoreCommand;
import io.quorate.consensus.store.state.StoreMachine;
import io.quorate.consensus.store.state.StoreMachineTest;
import io.quorate.consensus.store.state.StoreMutation;
import io.quorate.consensus.store.state.StoreQueryCodec;
import io.quorate.consensus.store.state.StoreResult;
import io.quorate.consensus.store.state.TurnReply;
import io.quorate.consensus.store.state.TurnRequest;
import io.quorate.core.NodeId;
import io.quorate.core.codec.ByteReader;
import io.quorate.core.codec.ByteWriter;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

/** The messages between members and guests of different releases must not change. */
class StoreServiceTest {
  private static final KeyFilter KEY = new KeyFilter(bytes("lock"), true);

  @Test
  void a_turn_has_these_bytes() {
    TurnRequest turn = new TurnRequest(KEY, 3, 2, 0x0102030405060708L, 300, true);
    byte[] request = turn.request(StoreService.header(StoreService.PASSED_ON, 9));

    assertThat(hex(request))
        .isEqualTo(
            "01020000000000000009" + "01046c6f636b" + "0302" + "0102030405060708" + "ac0201");
    ByteReader in = new ByteReader(request);
    in.skip(10);
    TurnRequest read = TurnRequest.read(in);
    assertThat(read.request(StoreService.header(StoreService.PASSED_ON, 9))).isEqualTo(request);
    assertThat(TurnRequest.Answer.values())
        .containsExactly(
            TurnRequest.Answer.GO,
            TurnRequest.Answer.TAKEN,
            TurnRequest.Answer.AGAIN,
            TurnRequest.Answer.COMPETE,
            TurnRequest.Answer.ADD,
            TurnRequest.Answer.TAKE_OVER);
  }

  @Test
  void a_shortcut_follows_the_turn_of_earlier_releases() {
    TurnRequest turn = new TurnRequest(KEY, 1, 1, 7, 0, true, TurnRequest.Answer.TAKE_OVER);
    byte[] request = turn.request(new ByteWriter());

    assertThat(hex(request))
        .isEqualTo("01046c6f636b" + "0101" + "0000000000000007" + "0001" + "05");
    assertThat(TurnRequest.read(new ByteReader(request)).shortcut()).isEqualTo(turn.shortcut());
  }

  @Test
  void replies_to_turns_have_these_bytes() {
    TurnReply takeover =
        new TurnReply(TurnRequest.Answer.TAKE_OVER, Optional.of(new ReleasedValue(300, 4)), true);

    assertThat(hex(TurnReply.of(TurnRequest.Answer.GO).encode())).isEqualTo("00");
    assertThat(hex(TurnReply.of(TurnRequest.Answer.ADD).encode())).isEqualTo("04");
    assertThat(hex(takeover.encode())).isEqualTo("05" + "ac0204" + "01");
    assertThat(TurnReply.decode(takeover.encode(), null)).isEqualTo(takeover);
  }

  @Test
  void an_addition_and_its_result_have_these_bytes() {
    byte[] command = StoreCommand.CODEC.encode(new CounterAddition(5, -1, 9).to(bytes("a")));
    StoreResult result = new StoreResult(true, 3, 1, OptionalLong.of(2));

    assertThat(hex(command))
        .isEqualTo("0100" + "01030161" + "0000000000000005ffffffffffffffff0000000000000009" + "00");
    assertThat(StoreCommand.CODEC.encode(StoreCommand.CODEC.decode(command))).isEqualTo(command);
    assertThat(hex(StoreResult.CODEC.encode(result))).isEqualTo("010301" + "0000000000000002");
    assertThat(StoreResult.CODEC.decode(StoreResult.CODEC.encode(result))).isEqualTo(result);
    assertThat(hex(StoreResult.CODEC.encode(new StoreResult(true, 3, 1)))).isEqualTo("010301");
  }

  @Test
  void a_snapshot_states_whether_the_log_allows_additions() throws IOException {
    StoreMachine machine = new StoreMachine(1 << 20, Optional.empty());
    machine.joined(StoreMachineTest.replica());
    assertThat(hex(snapshotOf(machine))).isEqualTo("01" + "0000000000000000" + "00");

    machine.apply(new Applied(1, 1, 0), CounterAddition.LEVEL_RECORD);
    byte[] snapshot = snapshotOf(machine);
    StoreMachine restored = new StoreMachine(1 << 20, Optional.empty());
    restored.joined(StoreMachineTest.replica());
    restored.restore(new ByteArrayInputStream(snapshot));

    assertThat(hex(snapshot)).isEqualTo("21" + "0000000000000001" + "00");
    assertThat(restored.allowsAdditions()).isTrue();
  }

  @Test
  void an_addition_needs_the_rights_to_write_and_to_read() {
    StoreMachine machine = new StoreMachine(1 << 20, Optional.empty());
    machine.joined(StoreMachineTest.replica());
    NodeId client = NodeId.of("web");
    StoreCommand conditionalWrite =
        new StoreCommand(
            List.of(new KeyCondition(bytes("a"), KeyCondition.Kind.ABSENT, 0)),
            List.of(new StoreMutation(bytes("a"), new byte[8], 0)),
            List.of());
    StoreCommand addition = new CounterAddition(1, 0, 9).to(bytes("a"));

    assertThat(machine.toApply(client, StoreCommand.CODEC.encode(addition)))
        .hasSize(2)
        .hasSameElementsAs(machine.toApply(client, StoreCommand.CODEC.encode(conditionalWrite)));
  }

  private static byte[] snapshotOf(StoreMachine machine) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    machine.freeze().writeTo(out);
    return out.toByteArray();
  }

  @Test
  void a_command_for_one_log_ends_with_its_identity_and_is_replaced_in_another() {
    List<StoreMutation> deletion = List.of(new StoreMutation(bytes("a"), null, 0));
    byte[] anywhere = StoreCommand.CODEC.encode(new StoreCommand(List.of(), deletion, List.of()));
    byte[] bound = StoreCommand.CODEC.encode(new StoreCommand(List.of(), deletion, List.of(), 299));

    assertThat(hex(anywhere)).isEqualTo("01" + "00" + "01020161" + "00");
    assertThat(hex(bound)).isEqualTo(hex(anywhere) + "d804");
    assertThat(StoreCommand.forLog(anywhere, 7)).isSameAs(anywhere);
    assertThat(StoreCommand.forLog(bound, 299)).isSameAs(bound);
    assertThat(hex(StoreCommand.forLog(bound, 7))).isEqualTo("01" + "01020000" + "00" + "00");
  }

  @Test
  void a_question_for_changes_has_these_bytes() {
    assertThat(
            hex(StoreQueryCodec.watch(StoreService.header(StoreService.CHANGES, 9), -1, 300, KEY)))
        .isEqualTo("01050000000000000009" + "00" + "ac02" + "01046c6f636b");
    assertThat(
            hex(
                StoreQueryCodec.watch(
                    StoreService.header(StoreService.CHANGES, 9), 4, 1, KeyFilter.ALL)))
        .isEqualTo("01050000000000000009" + "05" + "01" + "0000");
  }

  @Test
  void a_page_that_is_not_whole_has_at_least_one_record() {
    StoreMachine machine = new StoreMachine(1 << 20, Optional.empty());
    machine.joined(StoreMachineTest.replica());
    machine.apply(
        new Applied(1, 1, 0),
        new StoreCommand(
            List.of(),
            List.of(
                new StoreMutation(bytes("a"), bytes("v"), 0),
                new StoreMutation(bytes("b"), new byte[StoreQueryCodec.MAX_PAGE_BYTES], 0)),
            List.of()));

    byte[] all = StoreQueryCodec.range(new ScanRange(new byte[0], null, 9));
    byte[] first = StoreQueryCodec.range(new ScanRange(new byte[0], null, 1));

    assertThat(hex(machine.answer(first))).isEqualTo("01" + "01" + "01" + "0161" + "0176" + "0100");
    assertThat(hex(machine.answer(all))).isEqualTo("00" + "01" + "01" + "0161" + "0176" + "0100");
  }

  private static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(bytes);
  }

  private static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
