package io.quorate.consensus.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The tests of the tests: bugs that other implementations had, put back one by one, must each be
 * found by the test that they name.
 */
@Tag("campaign")
class MutantTest {
  /**
   * At full scale, every bug is also given to the storms, and the table of who found it is printed.
   */
  private static final boolean STORMS = Scale.isFull();

  private static final int SEEDS = 100;

  private static final Class<?>[] ITEM_TESTS = {
    ElectionTest.class, ReplicationTest.class, MembershipAndReadsTest.class, LoadingTest.class
  };

  static final List<KnownBug> MUTANTS =
      List.of(
          new KnownBug(
              "votes leave before they are durable (sofa-jraft 1245)",
              1,
              "Election",
              "    state.out.sendAfterState(from, new VoteReply(state.term, granted));",
              "    state.out.sendNow(from, new VoteReply(state.term, granted));",
              "item_01_a_grant_waits_until_term_and_vote_are_durable_as_one_unit"),
          new KnownBug(
              "a candidate counts its own vote before it is durable",
              1,
              "RaftCore",
              "if (!state.out.stateStored() || !election.elected()) {",
              "election.granted(state.member); if (!election.elected()) {",
              "item_02_a_candidate_whose_own_vote_is_not_durable_does_not_lead"),
          new KnownBug(
              "the vote is not stored (jgroups-raft before April 2026)",
              2,
              "Outbox",
              "              Optional.ofNullable(state.vote),",
              "              Optional.empty(),",
              "item_01_a_grant_waits_until_term_and_vote_are_durable_as_one_unit"),
          new KnownBug(
              "entries leave the heap before they are durable",
              1,
              "RaftCoreState",
              "Math.min(commitIndex, out.storedIndex()) + 1",
              "commitIndex + 1",
              "a_committed_entry_stays_in_the_heap_until_it_is_durable"),
          new KnownBug(
              "entries that were read in an earlier term are sent",
              4,
              "RaftCore",
              "leadership != null && load.term() == state.term",
              "leadership != null",
              "entries_are_sent_only_in_the_term_in_which_they_were_read"),
          new KnownBug(
              "entries that are not applied are compacted",
              4,
              "RaftCore",
              "state.applying.nextIndex() - 1",
              "state.commitIndex",
              "a_snapshot_that_was_not_restored_leaves_the_entries_that_are_not_applied"),
          new KnownBug(
              "entries are applied after the snapshot that has them",
              4,
              "ApplyWindow",
              "if (from != nextIndex) {",
              "if (false) {",
              "entries_that_arrive_after_an_installed_snapshot_are_not_applied"),
          new KnownBug(
              "two votes in one term",
              3,
              "Election",
              "boolean free = state.vote == null || state.vote.equals(from);",
              "boolean free = true;",
              "one_vote_is_given_in_a_term_also_to_one_that_asks_again"),
          new KnownBug(
              "a rejection counts as a vote (openraft 0.10-alpha.2)",
              3,
              "RaftCore",
              "if (state.role == Role.CANDIDATE && m.granted()) {",
              "if (state.role == Role.CANDIDATE) {",
              "item_03_a_rejection_of_the_same_term_is_no_vote"),
          new KnownBug(
              "a newer term keeps the old vote",
              3,
              "RaftCore",
              "      state.vote = null;\n      state.out.stateChanged();",
              "      state.out.stateChanged();",
              "item_03_a_higher_term_clears_the_vote_in_the_same_unit"),
          new KnownBug(
              "logs compared by index alone (openraft a48a3282)",
              4,
              "LogView",
              "return term > lastTerm() || term == lastTerm() && index >= lastIndex;",
              "return index >= lastIndex;",
              "item_04_logs_are_compared_by_term_before_index"),
          new KnownBug(
              "logs compared by term alone",
              4,
              "LogView",
              "return term > lastTerm() || term == lastTerm() && index >= lastIndex;",
              "return term >= lastTerm();",
              "item_04_logs_are_compared_by_term_before_index"),
          new KnownBug(
              "a pre-vote is granted whatever the log",
              5,
              "Election",
              "            && state.log.isUpToDate(request.lastTerm(), request.lastIndex());\n"
                  + "    state.out.sendAfterState(from, new PreVoteReply",
              "            && request.lastIndex() >= 0;\n"
                  + "    state.out.sendAfterState(from, new PreVoteReply",
              "item_05_no_pre_vote_is_granted_to_one_whose_log_is_behind"),
          new KnownBug(
              "a higher term in an answer is ignored (openraft 1796)",
              6,
              "RaftCore",
              "      follow(message.term(), null);\n    }\n    if (message instanceof ReadIndex m)",
              "      if (!(message instanceof PreVoteReply)) { follow(message.term(), null); }\n"
                  + "    }\n    if (message instanceof ReadIndex m)",
              "item_06_a_rejected_pre_vote_brings_the_requester_to_the_higher_term"),
          new KnownBug(
              "a leader without a quorum stays (jgroups-raft 79)",
              7,
              "Leadership",
              "    if (!quorumHeard && !patient || diskHangs()) {",
              "    if (diskHangs() && quorumHeard && patient) {",
              "item_07_a_leader_without_a_quorum_steps_down_and_is_silent"),
          new KnownBug(
              "an entry of an earlier term is committed by counting (logcabin 44)",
              10,
              "Leadership",
              "if (agreed > state.commitIndex && state.log.termAt(agreed) == state.term) {",
              "if (agreed > state.commitIndex) {",
              "item_10_an_entry_of_an_earlier_term_is_committed_only_with_one_of_the_current"),
          new KnownBug(
              "a sign of life acknowledges the follower's whole log (ratis 1519)",
              11,
              "Following",
              "long index = Math.min(verified, state.out.storedIndex());",
              "long index = state.out.storedIndex();",
              "item_11_a_sign_of_life_proves_only_what_it_named"),
          new KnownBug(
              "a sign of life acknowledges what is not durable",
              16,
              "Following",
              "long index = Math.min(verified, state.out.storedIndex());",
              "long index = verified;",
              "item_16_a_sign_of_life_claims_only_what_is_durable"),
          new KnownBug(
              "an old append cuts the log (openraft 9540c904)",
              12,
              "Following",
              "      if (known == entries.get(i).term) {\n        continue;\n      }",
              "      if (known == entries.get(i).term && i > 0) {\n        continue;\n      }",
              "item_12_an_old_append_does_not_shorten_a_log_that_agrees_with_it"),
          new KnownBug(
              "the previous entry is not checked (openraft 6202138f)",
              12,
              "Following",
              "if (prev > state.log.baseIndex() && state.log.termAt(prev) != request.prevTerm()) {",
              "if (prev > state.log.lastIndex()) {",
              "item_12_a_previous_entry_of_another_term_is_rejected_and_nothing_changes"),
          new KnownBug(
              "a follower commits what the leader committed, verified or not",
              13,
              "Following",
              "long committed = Math.min(request.commitIndex(), verified);",
              "long committed = Math.min(request.commitIndex(), state.log.lastIndex());",
              "item_13_a_follower_commits_no_further_than_the_request_proved"),
          new KnownBug(
              "half is a majority (openraft 1802)",
              14,
              "Electorate",
              "return values[(values.length - 1) / 2];",
              "return values[values.length / 2];",
              "item_14_a_quorum_is_a_majority_of_voters_for_every_size"),
          new KnownBug(
              "an acknowledgement does not wait for the disk (MicroRaft 0.7)",
              16,
              "Following",
              "      state.out.sendAfterAll(leader, accepted(request, verified));",
              "      state.out.sendNow(leader, accepted(request, verified));",
              "item_16_an_acknowledgement_waits_for_every_entry_it_names"),
          new KnownBug(
              "an entry that is known is acknowledged before it is durable (camunda 6784)",
              16,
              "Outbox",
              "      addEarly(new Send(to, message, lastPersist));",
              "      addEarly(new Send(to, message, statePersist));",
              "item_16_an_entry_sent_again_before_it_is_durable_is_not_acknowledged_earlier"),
          new KnownBug(
              "the leader counts itself before its disk",
              16,
              "LogReplicator",
              "      return state.out.storedIndex();",
              "      return state.log.lastIndex();",
              "item_16_the_leader_sends_before_its_own_disk_and_counts_itself_after_it"),
          new KnownBug(
              "durability of what was truncated counts for what took its place",
              16,
              "Outbox",
              "inFlight.set(row, LAST_INDEX, Math.min(inFlight.get(row, LAST_INDEX), index - 1));",
              "",
              "item_16_what_was_truncated_meanwhile_does_not_count_as_durable"),
          new KnownBug(
              "a change before an entry of the term is committed (Ongaro 2015)",
              19,
              "Reconfiguration",
              "} else if (!leadership.termCommitted()) {",
              "} else if (expectedIndex < -1) {",
              "item_19_no_change_before_an_entry_of_the_current_term_is_committed"),
          new KnownBug(
              "a second change while one is under way (redpanda 17675)",
              19,
              "Reconfiguration",
              "} else if (current.isJoint()"
                  + " || state.log.configurationIndex() > state.commitIndex) {",
              "} else if (expectedIndex < -1) {",
              "item_19_no_second_change_while_one_is_under_way"),
          new KnownBug(
              "a joint configuration decides by the new half alone",
              20,
              "Electorate",
              "return isJoint() ? Math.min(",
              "return outgoing() == null ? Math.min(",
              "item_20_a_joint_configuration_needs_both_majorities"),
          new KnownBug(
              "voters change in one step",
              20,
              "Reconfiguration",
              "append(votersStay ? next : current.jointWith(next));",
              "append(next);",
              "item_20_a_change_is_joint_first_then_settled_and_a_removed_leader_leaves"),
          new KnownBug(
              "a removed leader stays in office",
              20,
              "Reconfiguration",
              "    if (!current.votes(state.self)) {",
              "    if (current.voters().isEmpty()) {",
              "item_20_a_change_is_joint_first_then_settled_and_a_removed_leader_leaves"),
          new KnownBug(
              "a joint change is never settled by a later leader",
              20,
              "Reconfiguration",
              "    if (current.isJoint()) {\n      append",
              "    if (current.isJoint() && requested) {\n      append",
              "item_35_a_first_voter_that_comes_late_counts_once_it_has_caught_up"),
          new KnownBug(
              "the configuration stays when the log goes back (camunda 57393)",
              21,
              "LogView",
              "    configurations.tailMap(index, true).clear();\n",
              "",
              "item_21_a_configuration_goes_back_with_the_log"),
          new KnownBug(
              "a snapshot carries the newest configuration (matrixone 24966)",
              22,
              "LogView",
              "= configurations.floorEntry(index);",
              "= configurations.floorEntry(Math.min(index, configurations.firstKey()));",
              "item_22_a_snapshot_carries_the_configuration_as_of_its_index_with_its_own_index"),
          new KnownBug(
              "a node outside the newest configuration never campaigns",
              23,
              "Election",
              "state.log.mayBeVoter(state.member, state.commitIndex)",
              "state.log.isVoter(state.self)",
              "item_23_one_that_a_change_removes_may_be_needed_until_the_change_is_committed"),
          new KnownBug(
              "a snapshot keeps a log that conflicts with it",
              25,
              "RaftCoreState",
              "    if (log.termAt(mark.index()) == mark.term()) {",
              "    if (log.termAt(mark.index()) >= 0) {",
              "item_25_a_snapshot_keeps_a_log_that_goes_on_from_it_and_replaces_one_that_does"),
          new KnownBug(
              "a snapshot moves the state back",
              25,
              "Following",
              "    if (mark.index() > state.commitIndex) {\n      state.install(mark);",
              "    if (mark.index() > 0) {\n      state.install(mark);",
              "item_25_an_old_snapshot_never_moves_the_state_back"),
          new KnownBug(
              "a chunk out of order is written",
              26,
              "Following",
              "if (request.offset() == nextOffset && request.bytes().length > 0) {",
              "if (request.bytes().length > 0) {",
              "item_26_chunks_are_taken_in_order_and_asked_for_again_after_a_loss"),
          new KnownBug(
              "a lost chunk is never sent again",
              26,
              "LogReplicator",
              "        repeatChunk(peer);\n",
              "",
              "item_26_a_chunk_without_an_answer_is_sent_again"),
          new KnownBug(
              "a read is served without a round (jgroups-raft 208)",
              28,
              "Readers",
              "waiting.peekFirst().round <= round",
              "waiting.peekFirst().round <= round + 2",
              "item_28_a_leader_that_steps_down_fails_its_readers"),
          new KnownBug(
              "a read is served by a round that began before it (etcd raft 397)",
              28,
              "Readers",
              "waiting.addLast(new Waiting(reader, round, state.commitIndex))",
              "waiting.addLast(new Waiting(reader, round - 1, state.commitIndex))",
              "item_28_a_read_waits_for_an_entry_of_the_current_term_and_for_a_round_after_it"),
          new KnownBug(
              "reads do not wait for an entry of the term (toydb 35)",
              28,
              "Leadership",
              "    if (termCommitted() && readers.needRound(rounds, confirmed)) {",
              "    if (readers.needRound(rounds, confirmed)) {",
              "item_28_a_read_waits_for_an_entry_of_the_current_term_and_for_a_round_after_it"),
          new KnownBug(
              "a lease is counted from the answer (MicroRaft)",
              29,
              "Rounds",
              "peer.leaseFromNanos = beganNanos[(int) (round % REMEMBERED)];",
              "peer.leaseFromNanos = beganNanos[(int) (current % REMEMBERED)];",
              "item_29_an_answer_to_an_earlier_round_lengthens_no_lease_of_a_later_one"),
          new KnownBug(
              "a lease as long as four election time-outs",
              29,
              "CoreOptions",
              "return electionTimeoutNanos / 4 * 3;",
              "return electionTimeoutNanos * 4;",
              "item_29_a_lease_is_shorter_than_the_promise_of_the_voters"),
          new KnownBug(
              "a lease survives a transfer (etcd 6005)",
              29,
              "Leadership",
              "if (!termCommitted() || handover.nominated()) {",
              "if (!termCommitted()) {",
              "item_29_after_a_transfer_was_begun_no_lease_holds_in_this_term"),
          new KnownBug(
              "a node that has lost its directory votes",
              35,
              "Ballot",
              "return its != null && Electorate.counts(birth, its);",
              "return its != null;",
              "item_35_a_first_voter_that_comes_late_counts_once_it_has_caught_up"),
          new KnownBug(
              "a node that has lost its directory commits",
              35,
              "LogReplicator",
              "return peer != null && Electorate.counts(birth, peer.birth) ? peer : null;",
              "return peer;",
              "item_35_a_first_voter_that_comes_late_counts_once_it_has_caught_up"),
          new KnownBug(
              "a first voter that was never heard counts in any birth",
              35,
              "Electorate",
              "births.isEmpty() ? ANY_BIRTH : NO_BIRTH",
              "ANY_BIRTH",
              "item_35_a_first_voter_that_comes_late_counts_once_it_has_caught_up"),
          new KnownBug(
              "a leader counts itself in any birth",
              35,
              "MemberIncarnation",
              "id.equals(node) && Electorate.counts(noted, birth)",
              "id.equals(node)",
              "item_35_a_first_voter_that_does_not_count_leads_without_counting_itself"),
          new KnownBug(
              "a group is founded without one that voted for another",
              35,
              "Election",
              "    if (denied) {\n      return false;",
              "    if (denied) {\n      return true;",
              "a_candidate_of_a_new_group_that_is_denied_twice_begins_no_third_term_at_once"),
          new KnownBug(
              "a new voter need not be heard",
              35,
              "Reconfiguration",
              "if (!current.voters().contains(voter) && !next.births().containsKey(voter)) {",
              "if (next.voters().isEmpty()) {",
              "item_35_a_node_that_was_never_heard_cannot_be_made_a_voter"),
          new KnownBug(
              "a voter forgets the leader it has just heard",
              29,
              "ElectionTimer",
              "return heard && nowNanos - lastHeardNanos < options.electionTimeoutNanos();",
              "return false;",
              "item_07_a_follower_that_hears_its_leader_helps_no_other_candidate"),
          new KnownBug(
              "a restarted node forgets that it may have promised to wait",
              29,
              "ElectionTimer",
              "deadlineNanos = nowNanos + base + (long) (chance() * base / 6) + lazyNanos(base);",
              "restartSoon(nowNanos);",
              "a_pre_candidate_precedes_a_later_name_with_an_equal_log_for_one_time_out"));

  /** The test and the seed that have found a bug; null if none has. */
  private record Found(KnownBug bug, String test, String seed) {
    static Found of(KnownBug bug) {
      MutantLab lab = bug.laboratory();
      String test = lab.firstFailureOf(ITEM_TESTS).map(Found::firstWord).orElse(null);
      String seed =
          STORMS
              ? storms(bug.unchecked().laboratory(), SEEDS).map(Found::firstWord).orElse(null)
              : null;
      return new Found(bug, test, seed);
    }

    private static String firstWord(String complaint) {
      return complaint.substring(0, complaint.indexOf(':'));
    }

    boolean survived() {
      return test == null;
    }

    @Override
    public String toString() {
      return String.format(
          "| %d | %s | %s | %s |",
          bug.item(), bug.name(), test == null ? "-" : test, seed == null ? "-" : seed);
    }
  }

  private static Optional<String> storms(MutantLab lab, int seeds) {
    return lab.firstFailureOf(CoreNetworkTest.class, "run", seeds);
  }

  @Test
  void every_known_bug_is_found_within_the_budget() {
    List<Found> all = MUTANTS.parallelStream().map(Found::of).toList();
    if (STORMS) {
      all.forEach(System.out::println);
    }

    assertThat(all.stream().filter(Found::survived)).isEmpty();
    assertThat(all).hasSizeGreaterThanOrEqualTo(30);
  }

  @Test
  void the_unchanged_sources_pass_what_finds_the_bugs() {
    MutantLab lab =
        new KnownBug(
                "none",
                0,
                "Ballot",
                "granted.put(voter.id(), voter.birth());",
                "granted.put(voter.id(), voter.birth());",
                "")
            .laboratory();

    assertThat(lab.firstFailureOf(ITEM_TESTS)).isEmpty();
    assertThat(storms(lab, 10)).isEmpty();
  }

  static List<Mutant> mutants() {
    return MUTANTS.stream().map(KnownBug::mutant).toList();
  }
}
