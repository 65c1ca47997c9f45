package io.quorate.replication.mutants;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.core.mutation.Mutant;
import io.quorate.core.mutation.MutantLab;
import io.quorate.core.scale.Scale;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The tests themselves are tested: known bugs of such stores, put back one by one, must each be
 * caught. A test or campaign that lets one of them pass proves nothing.
 */
@Tag("campaign")
class MutantsTest {
  private static final int SEEDS = 500;
  private static final String PACKAGE = "io.quorate.replication.";
  private static final String QUORUM = "quorum.QuorumCampaign";
  private static final String EVENTUAL = "eventual.EventualCampaign";
  private static final String CHANGE = "quorum.PlacementChangeTest#";
  private static final String LOCAL = "local.store.LogStructuredStoreTest#";
  private static final String ON_DISK = "local.store.StoreOnDiskTest#";

  /**
   * A bug.
   *
   * @param file below {@code io/quorate/replication}, without the ending
   * @param detector a class with a method {@code run(long)}, which is run for one seed after the
   *     other; or {@code Class#method}, a test
   * @param check the complaint that a campaign must make
   */
  record Bug(
      String name,
      String file,
      String original,
      String replacement,
      String detector,
      String check) {
    Bug(String name, String file, String original, String replacement, String test) {
      this(name, file, original, replacement, test, "");
    }

    @Override
    public String toString() {
      return name;
    }

    Mutant mutant() {
      return new Mutant(name, PACKAGE + file.replace('/', '.'), original, replacement, check);
    }

    /** The failure that the detector reports; empty if it finds nothing. */
    Optional<String> complaint(int seeds) {
      MutantLab lab = new MutantLab(mutant(), Path.of("src/main/java"), PACKAGE);
      String[] parts = detector.split("#");
      Class<?> type = classOf(PACKAGE + parts[0]);
      return parts.length == 2
          ? lab.failureOf(type, parts[1])
          : lab.firstFailureOf(type, "run", seeds);
    }

    /** By its name, since tests are of their packages alone. */
    private static Class<?> classOf(String name) {
      try {
        return Class.forName(name);
      } catch (ClassNotFoundException e) {
        throw new IllegalStateException(e);
      }
    }
  }

  static Stream<Bug> bugs() {
    return Stream.of(
        new Bug(
            "a read does not write back",
            "quorum/core/CoordinatorCore",
            "    } else if (agreed) {",
            "    } else if (true) {",
            QUORUM,
            "linearizability of"),
        new Bug(
            "a repair or an old write overwrites what is newer",
            "replica/CellTable",
            "    if (!wins) {",
            "    if (false) {",
            QUORUM,
            "linearizability of"),
        new Bug(
            "a write is acknowledged before it is forced",
            "local/store/GroupCommit",
            "    if (sequence <= durableSequence) {",
            "    if (true) {",
            LOCAL + "p29_crashes_at_any_moment_lose_nothing_that_was_durable"),
        new Bug(
            "a version is chosen by the writer's clock alone",
            "quorum/core/CoordinatorCore",
            "clock.above(highest, wallMillis)",
            "clock.above(0, wallMillis)",
            QUORUM,
            "linearizability of"),
        new Bug(
            "a hint counts as a write",
            "quorum/core/CoordinatorCore",
            "mayResend(operation, waitedNanos)) {\n      sendWrites(operation, nowNanos);",
            "mayResend(operation, waitedNanos)) {\n"
                + "        operation.holders = operation.plan.all();\n"
                + "        written(operation);",
            QUORUM,
            "linearizability of"),
        new Bug(
            "quorums that need not meet",
            "quorum/core/Plan",
            "case LINEARIZABLE -> List.of(new Share(set, Quota.majority(set.size())));",
            "case LINEARIZABLE -> List.of(new Share(set, 1));",
            QUORUM,
            "linearizability of"),
        new Bug(
            "a wiped disk answers quorums",
            "quorum/node/Replica",
            "    if ((read.strong() || held.isEmpty()) && !standing.answersFor(read.key())) {",
            "    if (false) {",
            "quorum.QuorumStoreTest#"
                + "p15_a_wiped_replica_answers_no_quorum_before_it_has_caught_up"),
        new Bug(
            "what is read need not be durable",
            "local/store/LogStructuredStore",
            "return entry == null ? forgottenSequence : entry.sequence;",
            "return 0;",
            "quorum.QuorumStoreTest#what_a_read_returned_survives_the_crash_of_every_node"),
        new Bug(
            "a timed out write is called refused",
            "quorum/core/CoordinatorCore",
            "    if (operation.phase == Operation.Phase.WRITE) {\n      operations.remove(operation.id);",
            "    if (false) {\n      operations.remove(operation.id);",
            QUORUM,
            "linearizability of"),
        new Bug(
            "duplicate answers count twice",
            "quorum/core/Quota",
            "    return count >= needed;",
            "    return count + 1 >= needed;",
            QUORUM,
            "linearizability of"),
        new Bug(
            "tombstones are forgotten by age",
            "replica/CellTable",
            "    if (isHeldByAll(key, heldByAll)) {",
            "    if (dead.isPresent()) {",
            "eventual.EventualStoreTest#"
                + "p19_no_tombstone_is_forgotten_while_a_member_is_down_and_nothing_comes_back"),
        new Bug(
            "a wiped node gives its versions again",
            "clock/Incarnation",
            "Math.max(0, clock.wallMillis()) << RANDOM_BITS | random.nextInt(1 << RANDOM_BITS);",
            "1;",
            "eventual.EventualStoreTest#p4_a_node_whose_disk_was_wiped_never_gives_a_version_again"),
        new Bug(
            "the summary leaves the version out",
            "merkle/MerkleTree",
            "mix(mix(mix(keyHash ^ tag.time()) + tag.epoch()) ^ tag.writer().value().hashCode())",
            "mix(keyHash)",
            EVENTUAL,
            "members differ"),
        new Bug(
            "a value from a clock far ahead is refused",
            "replica/CellTable",
            "    if (!wins) {",
            "    if (!wins || cell.tag().millis() > clock.wallMillis() + clock.maxDriftMillis()) {",
            "eventual.EventualStoreTest#"
                + "p2_the_last_value_arrives_everywhere_although_its_writer_was_30_hours_ahead"),
        new Bug(
            "an outdated value from the disk is cached",
            "local/store/DiskIndex",
            "        ? version == places.flushes()",
            "        ? true",
            ON_DISK + "no_read_returns_an_older_value_than_was_there_when_it_began"),
        new Bug(
            "an index on disk loses the order of writes",
            "local/store/LogRecordLocation",
            "        entry.sequence);",
            "        0);",
            "quorum.KeysOnDiskTest#"
                + "deletions_are_kept_on_disk_until_a_replica_that_is_down_has_them"),
        new Bug(
            "a torn group is taken for a whole one",
            "local/store/Recovery",
            "    if (RecordFormat.groupCrc(group, 0, group.length) != crc) {",
            "    if (false) {",
            LOCAL + "p29_crashes_at_any_moment_lose_nothing_that_was_durable"),
        new Bug(
            "damage shortens the log",
            "local/store/Recovery",
            "    int behind = forced ? goodGroupBehind(segment, offset, nextSequence + 1) : -1;",
            "    int behind = -1;",
            LOCAL
                + "p27_damage_before_good_data_is_an_error_that_names_the_place_and_not_a_shorter_log"),
        new Bug(
            "values are not verified when read",
            "local/store/RecordFormat",
            "|| in.int32() != Crc.of(bytes, from + 4, length - 4)",
            "|| in.int32() == 0 && false",
            LOCAL + "p30_a_flipped_bit_in_a_value_is_found_when_it_is_read"),
        new Bug(
            "a failed force is tried again",
            "local/store/GroupCommit",
            "          } catch (StorageException e) {\n            loop.execute(() -> fail(e));\n"
                + "            return;\n          }\n          loop.execute(() -> written(group.sequence, ahead, measured));",
            "          } catch (StorageException e) {\n            loop.execute(() -> write(group));\n"
                + "            return;\n          }\n          loop.execute(() -> written(group.sequence, ahead, measured));",
            LOCAL + "p25_after_a_failed_force_nothing_more_is_written_and_reads_go_on"),
        new Bug(
            "shards are not forced before the manifest",
            "checkpoint/CheckpointFiles",
            "written);\n      }\n      file.force(true);",
            "written);\n      }",
            "checkpoint.CheckpointFilesTest#"
                + "p34_a_crash_at_any_point_leaves_the_newest_committed_one_whole"),
        new Bug(
            "a collection trusts the newest unread",
            "checkpoint/Retention",
            "kept.stream().anyMatch(id -> files.judge(id).isGood())",
            "!kept.isEmpty()",
            "checkpoint.CheckpointFilesTest#"
                + "collection_never_deletes_the_last_one_that_verifies"),
        new Bug(
            "while keys move only the new quorum counts",
            "quorum/core/PlacementTopology",
            "List.of(sources) : List.of(sources, targets);",
            "List.of(sources) : List.of(targets);",
            QUORUM,
            "a visit missed"),
        new Bug(
            "while keys move only the old quorum counts",
            "quorum/core/PlacementTopology",
            "List.of(sources) : List.of(sources, targets);",
            "List.of(sources) : List.of(sources);",
            QUORUM,
            "linearizability of"),
        new Bug(
            "a new node counts before it has received its keys",
            "replica/CatchUp",
            "allHave(List.of(set), compared, quorums::move)",
            "givers.removeIf(any -> true) || true",
            QUORUM,
            "a visit missed"),
        new Bug(
            "a change is settled before the keys have arrived",
            "quorum/core/MoveCore",
            "return allReady || canSettleWithout(topology, progress, nowNanos) ? Step.SETTLE : Step.WAIT;",
            "return Step.SETTLE;",
            CHANGE + "p15_a_node_that_joins_stands_for_no_quorum_before_it_has_received_its_keys",
            "the change awaits its keys"),
        new Bug(
            "a stale epoch is accepted",
            "quorum/node/Replica",
            "    if (request.epoch() != table.topology().epoch()) {",
            "    if (request.epoch() > table.topology().epoch()) {",
            CHANGE + "a_quorum_of_an_earlier_placement_answers_no_read",
            "a stale value was read"),
        new Bug(
            "a source forgets its keys when they begin to move",
            "replica/Planting",
            "topology.isMoving() && !topology.isSource(self, key.bytes()) && after.shares(key)",
            "topology.isMoving()",
            QUORUM,
            "linearizability of"),
        new Bug(
            "keys that have moved away come back with their node",
            "replica/Planting",
            "topology.isMoving() && !topology.isSource(self, key.bytes()) && after.shares(key)",
            "false",
            CHANGE + "p19_a_node_that_leaves_and_returns_brings_no_deleted_key_with_it"),
        new Bug(
            "the placement gone by is not kept",
            "quorum/node/PlacementFollower",
            "        .thenCompose(v -> write(next))\n",
            "",
            CHANGE
                + "p14_a_node_that_restarts_without_the_register_goes_by_the_placement_it_went_by_"
                + "before"),
        new Bug(
            "comparing with who does not serve counts",
            "replica/CatchUp",
            "    if (serving.contains(peer)) {\n      compared.add(peer);",
            "    if (true) {\n      compared.add(peer);",
            "replica.CatchUpTest#p15_who_does_not_serve_counts_for_nothing"),
        new Bug(
            "answers of an earlier placement count",
            "quorum/core/CoordinatorCore",
            "        || operation.wireId() != reply.operation()\n",
            "",
            "quorum.core.CoordinatorCoreTest#"
                + "p13_a_read_in_progress_begins_anew_among_the_replicas_before_and_after"),
        new Bug(
            "two new disks of three are a new cluster",
            "replica/CatchUp",
            "!used && set.stream().allMatch(",
            "!used && set.stream().anyMatch(",
            "quorum.QuorumStoreTest#p15_two_new_disks_of_three_begin_nothing_while_the_third_may_"
                + "hold_what_was_acknowledged"),
        new Bug(
            "an old copy of a disk answers quorums",
            "clock/Incarnation",
            "boolean oldCopy = next.witness.seesCopy();",
            "boolean oldCopy = false;",
            "quorum.OldCopyTest#with_a_node_that_missed_the_write_it_makes_no_quorum"),
        new Bug(
            "an old copy brings back what was deleted",
            "replica/RepairExchange",
            "        if (isForgottenThere(its, known.containsKey(key))) {",
            "          if (false) {",
            "quorum.OldCopyTest#what_was_deleted_since_does_not_come_back_with_it"),
        new Bug(
            "a disk that was absent brings back what was deleted",
            "replica/StaleDiskDetector",
            "standing.floor() > newestTime",
            "false",
            "replica.StaleDiskDetectorTest#a_floor_above_all_versions_on_the_disk_marks_an_old_copy"),
        new Bug(
            "a directory returns unnoticed after another one",
            "replica/GenerationExchange",
            "hadData && !generations.isRenewed()",
            "false",
            "quorum.ReturningDirectoryTest#deleted_keys_stay_deleted_if_the_keys_are_spread"),
        new Bug(
            "a count believes fewer than a read quorum",
            "quorum/core/KeyRangeAnswerSet",
            "answered < sizes.read(set.size())",
            "answered < 1",
            "quorum.QuorumCampaign",
            "a visit missed"),
        new Bug(
            "a scan during a move asks the old replicas alone",
            "quorum/core/KeyRangeAnswerSet",
            "Stream.concat(Stream.of(state.current()), state.next().stream())",
            "Stream.of(state.current())",
            "quorum.core.KeyRangeAnswerSetTest#"
                + "while_keys_move_a_quorum_of_the_next_replicas_is_needed_too"),
        new Bug(
            "opening a directory sweeps the save under way",
            "checkpoint/CheckpointLockTable",
            "      log.info(\"unfinished checkpoint kept directory={} reason={}\", directory, "
                + "e.getMessage());\n      return false;",
            "      return true;",
            "checkpoint.UsableCheckpointsTest#"
                + "what_another_store_is_saving_is_not_swept_but_what_it_left_is"),
        new Bug(
            "one value that cannot be joined ends the comparison",
            "eventual/JoiningStore",
            "reason.getMessage()));\n    result.complete(0L);",
            "reason.getMessage()));\n    result.completeExceptionally(reason);",
            "eventual.OneBadItemTest#"
                + "a_value_that_one_node_cannot_read_stays_out_and_all_others_arrive"),
        new Bug(
            "a node that was cut off never hears of new members",
            "eventual/MemberListExchange",
            "loop.schedule(ROUND_NANOS, this::round);",
            "",
            "eventual.EventualMembersTest#a_node_that_was_cut_off_hears_of_the_new_members"),
        new Bug(
            "of two lists of members the last to arrive wins",
            "eventual/MemberListExchange",
            "its.listing().tag().compareTo(newest.tag()) > 0",
            "!its.listing().tag().equals(newest.tag())",
            "eventual.EventualMembersTest#"
                + "who_was_down_or_starts_with_the_members_of_before_hears_of_the_new_ones"),
        new Bug(
            "a backup ends with its first page",
            "scan/KeyValueScan",
            "if (page.nextLeaf() < MerkleTree.LEAVES) {",
            "if (false) {",
            "quorum.WholeStoreTest#a_visit_holds_the_values_of_few_keys_at_a_time"),
        new Bug(
            "hints for who has left are thrown away",
            "quorum/node/HintSender",
            "      owners.forEach(owner -> hintLog.keep(owner, key, cell));\n",
            "",
            CHANGE + "p18_a_hint_for_a_node_that_has_left_goes_to_those_that_came"));
  }

  @ParameterizedTest
  @MethodSource("bugs")
  void a_known_bug_is_caught(Bug bug) {
    assertThat(bug.complaint(SEEDS)).get().asString().contains(bug.check());
  }

  static Stream<String> detectors() {
    return bugs().map(Bug::detector).distinct();
  }

  @ParameterizedTest
  @MethodSource("detectors")
  void the_unchanged_sources_pass_what_finds_the_bugs(String detector) {
    Bug none = new Bug("none", "replica/CellTable", "class CellTable", "class CellTable", detector);

    assertThat(none.complaint(Scale.of(2, 20))).isEmpty();
  }

  static List<Mutant> mutants() {
    return bugs().map(Bug::mutant).toList();
  }
}
