package io.quorate.examples.regions;

import static io.quorate.examples.regions.RegionNode.MODEL;
import static io.quorate.examples.regions.RegionNode.REGIONS;

import io.quorate.consensus.coordination.Coordination;
import io.quorate.core.Environment;
import io.quorate.core.EnvironmentOptions;
import io.quorate.core.NodeId;
import io.quorate.core.codec.Codec;
import io.quorate.core.transport.Address;
import io.quorate.examples.regions.SteadyCalls.Call;
import io.quorate.models.ModelRegistry;
import io.quorate.models.ReplicaOptions;
import io.quorate.resilience.Deadline;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/**
 * Three members in three regions, with TLS, a rights file and syncs that take 2 ms longer, train
 * and release a model on two nights. A remote replica serves the model under load, and a client
 * writes orders all the time. During the second training, the leader's region is cut off, and
 * returns. This process is the replica and the client; start it in region 4.
 */
final class MainJob {
  private static final int WRITES_PER_SECOND = 50;
  private static final int PREDICTIONS_PER_SECOND = 200;
  private static final int CUT_REGION = 2;
  private static final Duration OUTAGE = Duration.ofSeconds(15);
  private static final Duration PREDICTION_TIMEOUT = Duration.ofSeconds(1);
  private static final float TOLERANCE = 0.01f;

  private static final String RIGHTS =
      """
      members node-*
      client replica write service/quorate.models
      client shop write store/orders
      """;

  private static final String CERTIFICATES =
      """
      key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
      openssl req -x509 $key -days 1 -subj /CN=ca -keyout ca.key -out ca.crt
      for name in node-1 node-2 node-3 replica shop; do
        openssl req $key -subj /CN=$name -addext subjectAltName=DNS:$name -keyout $name.key |
          openssl x509 -req -CA ca.crt -CAkey ca.key -days 1 -copy_extensions copy -out $name.crt
      done
      """;

  private final List<RemoteProcess> members = new ArrayList<>();

  private MainJob() {}

  public static void main(String... arguments) {
    Rig.run(new MainJob()::run);
  }

  private void run() throws Exception {
    startMembers();
    Coordination shop = connectShop();
    var orders = shop.store(RegionNode.STORE, Codec.STRING, Codec.LONG);
    orders.put("first", 0L).join();
    Rig.judge(
        shop.store("salaries", Codec.STRING, Codec.LONG).get("ada").handle((v, e) -> e).join()
                instanceof Exception refusal
            && refusal.toString().contains("no right to read store/salaries"),
        "control: the client is refused a store for which it has no grant");
    SteadyCalls writes =
        new SteadyCalls(WRITES_PER_SECOND, number -> orders.put("" + number, (long) number));

    double start = Rig.seconds();
    callAll("night 1");
    Rig.print(String.format(Locale.ROOT, "first night: %.1f s", Rig.seconds() - start));
    ModelRegistry<Integer, Float> replica = openReplica();
    Rig.until(() -> replica.versionOf(MODEL, "").isPresent());
    SteadyCalls predictions =
        new SteadyCalls(PREDICTIONS_PER_SECOND, number -> predict(replica, number));

    Rig.until(() -> members.get(0).call("leader").equals(RegionNode.name(CUT_REGION)));
    start = Rig.seconds();
    long term = Long.parseLong(members.get(0).call("term"));
    members.forEach(member -> member.begin("night 2"));
    Rig.pause(Duration.ofSeconds(5));
    double cutStart = Rig.seconds();
    Rig.cut(CUT_REGION, OUTAGE);
    double cutEnd = Rig.seconds();
    Rig.judge(
        replica.versionOf(MODEL, "").orElseThrow().equals("night-1"),
        "control: the cut has come before the second release");
    members.forEach(RemoteProcess::answer);
    Rig.judge(
        Long.parseLong(members.get(0).call("term")) > term,
        "control: the cut has caused an election");
    Rig.until(() -> replica.versionOf(MODEL, "").orElseThrow().equals("night-2"));
    Rig.print(
        String.format(Locale.ROOT, "second night, with the cut: %.1f s", Rig.seconds() - start));
    Rig.pause(Duration.ofSeconds(3));

    List<Call> answers = predictions.stop();
    long wrong = SteadyCalls.failures(answers);
    Rig.judge(wrong == 0, wrong + " of " + answers.size() + " predictions are wrong or missing");
    judgeWrites(writes.stop(), cutStart, cutEnd);
  }

  private void startMembers() throws IOException, InterruptedException {
    Process openssl =
        new ProcessBuilder("sh", "-ec", CERTIFICATES)
            .directory(Rig.file("").toFile())
            .redirectErrorStream(true)
            .start();
    List<String> output = openssl.inputReader().lines().toList();
    if (openssl.waitFor() != 0) {
      throw new IOException("no certificates were created: " + output);
    }
    Files.writeString(Rig.file("rights"), RIGHTS);
    for (int region : REGIONS) {
      ProcessBuilder command = Rig.java(RegionNode.class, "" + region);
      command.environment().put("LD_PRELOAD", Rig.file("slow-sync.so").toString());
      members.add(new RemoteProcess(region, command));
    }
    callAll("ready");
    Rig.judge(
        members.stream().allMatch(member -> Long.parseLong(member.call("sync-micros")) >= 2_000),
        "control: the quickest sync of each member takes at least 2 ms");
  }

  private void callAll(String command) {
    members.forEach(member -> member.begin(command));
    members.forEach(RemoteProcess::answer);
  }

  private static Coordination connectShop() {
    Address[] addresses =
        REGIONS.stream().map(RegionNode::address).map(Address::parse).toArray(Address[]::new);
    Environment shop =
        Environment.real(
            EnvironmentOptions.of(NodeId.of("shop"), "quorate")
                .withPeers(addresses)
                .withTls(RegionNode.tls("shop")));
    return Coordination.remote(
        shop, REGIONS.stream().map(RegionNode::name).map(NodeId::of).toList());
  }

  private static ModelRegistry<Integer, Float> openReplica() {
    String addresses = REGIONS.stream().map(RegionNode::address).collect(Collectors.joining(","));
    return ModelRegistry.remote(
        ReplicaOptions.of(addresses)
            .withScratch(Rig.file("scratch"))
            .withEnvironment(node -> node.withTls(RegionNode.tls("replica"))),
        RegionNode::load);
  }

  /** Fails unless the answer is the one that the answering version was trained to give. */
  private static CompletableFuture<?> predict(ModelRegistry<Integer, Float> replica, int index) {
    return replica
        .answer(MODEL, "user-" + index, index, Deadline.after(PREDICTION_TIMEOUT))
        .thenAccept(answer -> {
          int night = answer.version().equals("night-1") ? 1 : 2;
          if (Math.abs(answer.value() - RegionNode.target(night, index)) > TOLERANCE) {
            throw new IllegalStateException(answer + " is wrong for " + index);
          }
        });
  }

  private void judgeWrites(List<Call> writes, double cutStart, double cutEnd) {
    List<Call> acknowledged = writes.stream().filter(Call::succeeded).toList();
    long duringCut =
        acknowledged.stream()
            .filter(call -> call.began() > cutStart && call.ended() < cutEnd)
            .count();
    Rig.judge(
        duringCut > 0,
        String.format(
            "%d of %d writes are acknowledged, %d of them during the cut",
            acknowledged.size(), writes.size(), duringCut));
    String query =
        acknowledged.stream()
            .map(call -> "" + call.number())
            .collect(Collectors.joining(" ", "missing ", ""));
    for (int region : REGIONS) {
      String lost = members.get(region - 1).call(query);
      Rig.judge(
          lost.equals("0"), RegionNode.name(region) + " lacks " + lost + " acknowledged writes");
    }
    Rig.judge(
        members.get(0).call("missing " + writes.size()).equals("1"),
        "control: a write that was never made counts as lost");
  }
}
