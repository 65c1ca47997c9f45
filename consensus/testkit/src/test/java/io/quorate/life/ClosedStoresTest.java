package io.quorate.life;

import static io.quorate.life.OperatedStores.KEYS;
import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.cli.SimulatedCommandLine.Result;
import io.quorate.core.admin.Admin;
import io.quorate.core.admin.Report;
import io.quorate.core.catalog.ComponentId;
import io.quorate.core.checksum.ChecksummedFile;
import io.quorate.core.codec.ByteWriter;
import io.quorate.core.codec.Codec;
import io.quorate.core.status.StatusReportCodec;
import io.quorate.replication.eventual.EventualOptions;
import io.quorate.replication.eventual.EventualStore;
import io.quorate.replication.quorum.QuorumOptions;
import io.quorate.replication.quorum.QuorumStore;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Stores that are in the catalog while the application does not open them. */
@Tag("slow")
class ClosedStoresTest {
  private static final String[] ON_BYTES = {"quorum/q", "eventual/e", "sharded/s", "checkpoints/c"};

  private OperatedStores shop;

  @AfterEach
  void close() {
    shop.close();
  }

  private void fillAndClose(String... stores) {
    shop = new OperatedStores(3, stores);
    List.of(stores).forEach(store -> shop.fill("n1", store, "k"));
    shop.run(3);
    shop.deploy();
  }

  private void replace(String old, String successor) {
    Result result = shop.replace(old, successor);
    assertThat(result.code()).as(result.text()).isZero();
    shop.node(old).wipe();
  }

  @Test
  void closed_stores_survive_the_replacement_of_stopped_and_running_nodes() {
    fillAndClose(ON_BYTES);
    shop.node("n1").stop();
    replace("n1", "n4");
    shop.node("n2").stop();
    replace("n2", "n5");
    replace("n3", "n6");
    shop.succeed("doctor");
    assertThat(ON_BYTES)
        .allSatisfy(store -> assertThat(shop.count("n6", store, "k")).isEqualTo(KEYS));
  }

  @Test
  void closed_stores_are_repaired_saved_restored_and_dropped() {
    fillAndClose(ON_BYTES);
    for (String node : List.of("n1", "n2", "n3")) {
      shop.node(node).wipe();
      shop.restart(node);
    }
    byte[] archive = shop.succeed("backup -").output();
    for (String store : ON_BYTES) {
      shop.fill("n2", store, "new");
      shop.store("n2", store).component().close();
    }
    shop.run(5);
    shop.succeed("restore - --replace --execute", archive);
    assertThat(shop.quorate("put q k0 x --execute").text()).contains("codecs are unknown");
    for (String store : ON_BYTES) {
      assertThat(shop.count("n3", store, "k")).as(store).isEqualTo(KEYS);
      assertThat(shop.count("n3", store, "new")).as(store).isZero();
    }
    shop.restart("n3");
    for (String store : ON_BYTES) {
      shop.succeed("drop " + store + " --execute");
    }
    shop.run(10);
    assertThat(shop.node("n1").disk().paths()).noneMatch(path -> path.matches("[qec]/.*"));
  }

  @Test
  void doctor_is_content_only_once_a_new_disk_has_the_closed_stores() {
    fillAndClose("quorum/q");
    for (String node : List.of("n3", "n2")) {
      shop.node(node).wipe();
      shop.node(node).restart();
      for (int left = 20; shop.quorate("doctor").code() != 0; left--) {
        assertThat(left).as("further calls of doctor after the loss of %s", node).isPositive();
      }
    }
    assertThat(shop.count("n2", "quorum/q", "k")).isEqualTo(KEYS);
  }

  @Test
  void the_application_opens_a_maintained_store_with_other_options() {
    fillAndClose("quorum/q");
    QuorumOptions options = QuorumOptions.in("q").withOnDisk(true);
    var store = QuorumStore.open(shop.cluster("n2"), "q", Codec.STRING, Codec.STRING, options);
    assertThat(shop.await(store.count())).isEqualTo(KEYS);
    shop.await(store.shutdown());
    shop.restart("n2");
    assertThat(shop.node("n2").disk().paths()).contains("q/cells/places");
    assertThat(shop.count("n2", "quorum/q", "k")).isEqualTo(KEYS);
  }

  @Test
  void a_node_with_two_directories_of_a_store_maintains_neither() {
    fillAndClose("eventual/e");
    // Earlier releases let a store change its directory.
    ChecksummedFile.write(
        shop.node("n2").environment().storage(),
        "eventual.e.directory",
        new ByteWriter().int8(1).text("other"));
    EventualOptions options = EventualOptions.in("other");
    var store = EventualStore.open(shop.cluster("n2"), "e", Codec.STRING, Codec.STRING, options);
    shop.await(store.put("only", "in the new directory"));
    shop.await(store.shutdown());
    shop.run(10);
    assertThat(maintains("n1", "eventual/e")).isTrue();
    assertThat(maintains("n2", "eventual/e")).isFalse();
  }

  private boolean maintains(String node, String store) {
    Report report = shop.await(Admin.of(shop.node(node).environment()).report());
    return StatusReportCodec.node(report.toMap()).maintains(ComponentId.parse(store));
  }

  @Test
  void a_store_of_another_kind_takes_the_directory_of_a_maintained_one() {
    shop = new OperatedStores(3, "eventual/x");
    shop.deploy();
    shop.fill("n1", "merging/x", "k");
    shop.restart("n1");
    assertThat(shop.count("n1", "merging/x", "k")).isEqualTo(KEYS);
  }

  @ParameterizedTest
  @ValueSource(strings = {"quorum/x", "merging/x", "sharded/x"})
  void the_empty_store_of_a_canary_blocks_nothing(String store) {
    shop = new OperatedStores(3);
    shop.version = List.of(store);
    shop.restart("n1");
    shop.run(15);
    shop.succeed("can-stop n1");
    shop.version = List.of();
    shop.restart("n1");
    shop.succeed("backup -");
    replace("n1", "n4");
  }

  @ParameterizedTest
  @ValueSource(strings = {"group/x", "merging/x"})
  void a_component_that_needs_code_loses_its_majority_only_after_acceptance(String store) {
    fillAndClose(store);
    assertThat(shop.quorate("backup -").text()).contains(store, "open it");
    shop.node("n1").stop();
    replace("n1", "n4");
    shop.node("n2").stop();
    Result refused = shop.replace("n2", "n5");
    assertThat(refused.code()).isEqualTo(3);
    assertThat(refused.text())
        .contains("would lose its majority with n1, n2", "accept-loss " + store);
    shop.succeed("accept-loss " + store + " --execute");
    replace("n2", "n5");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void a_voter_that_was_stopped_too_early_restores_the_majority(boolean changeHasBegun) {
    fillAndClose("group/x");
    shop.node("n1").stop();
    replace("n1", "n4");
    shop.node("n2").stop();
    shop.version = List.of("group/x");
    List.of("n3", "n4").forEach(node -> shop.store(node, "group/x"));
    shop.run(5);
    if (changeHasBegun) {
      assertThat(shop.replace("n2", "n5").code()).isNotZero();
    }
    assertThat(shop.quorate("doctor").text()).contains("Start them with their directories");

    shop.node("n2").restart();
    shop.run(60);
    if (changeHasBegun) {
      shop.node("n2").wipe();
    } else {
      replace("n2", "n5");
    }

    shop.succeed("doctor");
    assertThat(shop.count("n5", "group/x", "k")).isEqualTo(KEYS);
  }

  @Test
  void a_state_machine_that_was_opened_in_between_may_lose_another_node() {
    fillAndClose("group/x");
    shop.node("n1").stop();
    replace("n1", "n4");
    List.of("n2", "n3", "n4").forEach(node -> shop.store(node, "group/x"));
    shop.run(15);
    shop.deploy();
    shop.node("n2").stop();
    replace("n2", "n5");
    List.of("n3", "n4", "n5").forEach(node -> shop.store(node, "group/x"));
    shop.run(15);
    assertThat(shop.count("n5", "group/x", "k")).isEqualTo(KEYS);
  }
}
