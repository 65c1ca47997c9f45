import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Restarts the processes of the billing service with SIGTERM, and audits their ledger: {@code
 * FOLDER CLASS_PATH RESTARTS}. Each round restarts every process once, the holder of the lock
 * first.
 */
public final class BillingRestarts {
  private record Entry(String event, String subject, String node) {}

  private final Path ledger;
  private final SpringProcesses processes;

  private BillingRestarts(Path folder, String classPath) throws IOException {
    ledger = Files.createFile(folder.resolve("ledger"));
    processes =
        new SpringProcesses(
            folder, List.of("-cp", classPath, "billing.Billing", "--ledger=" + ledger));
  }

  public static void main(String[] args) throws Exception {
    new BillingRestarts(Path.of(args[0]), args[1]).run(Integer.parseInt(args[2]));
    System.exit(0);
  }

  private void run(int restarts) throws Exception {
    for (String node : SpringProcesses.NODES) {
      processes.start(node);
    }
    for (String node : SpringProcesses.NODES) {
      awaitReady(node);
    }
    List<String> round = new ArrayList<>();
    int finishedWhileClosing = 0;
    for (int restart = 0; restart < restarts; restart++) {
      if (round.isEmpty()) {
        round.addAll(SpringProcesses.NODES);
      }
      String holder = nextHolder(restart % 6 == 3);
      String node = round.contains(holder) ? holder : round.get(0);
      round.remove(node);
      int before = entries().size();
      processes.terminate(node);
      if (entries().stream().skip(before).anyMatch(entry -> isOf(entry, "done", node))) {
        finishedWhileClosing++;
      }
      processes.start(node);
      awaitReady(node);
      audit();
    }
    Set<String> accepted = subjects("accepted");
    SpringProcesses.await("all accepted orders", () -> subjects("stored").containsAll(accepted));
    audit();
    long stopped = entries().stream().filter(entry -> entry.event.equals("stopped")).count();
    SpringProcesses.require(stopped > 0, "no restart has stopped long work");
    SpringProcesses.require(finishedWhileClosing > 0, "no work has finished on a closing node");
    System.out.printf(
        "%d restarts: %d stopped long work, and %d let work finish. %d months with %d invoices and"
            + " %d orders are complete, and nothing is billed twice%n",
        restarts,
        stopped,
        finishedWhileClosing,
        subjects("done").size(),
        subjects("done").stream().mapToInt(done -> Integer.parseInt(done.split("/")[1])).sum(),
        accepted.size());
  }

  private static boolean isOf(Entry entry, String event, String node) {
    return entry.event.equals(event) && entry.node.equals(node);
  }

  /** Waits for the next invoice, if wanted for one of a short month, and returns its node. */
  private String nextHolder(boolean ofShortMonth) throws Exception {
    int before = entries().size();
    List<Entry> found = new ArrayList<>();
    SpringProcesses.await(
        "the next invoice",
        () -> {
          entries().stream()
              .skip(before)
              .filter(entry -> entry.event.equals("billed"))
              .filter(
                  entry -> !ofShortMonth || Long.parseLong(entry.subject.split("/")[0]) % 2 == 1)
              .forEach(found::add);
          return !found.isEmpty();
        });
    return found.get(0).node;
  }

  private void awaitReady(String node) throws Exception {
    String pid = Long.toString(processes.pid(node));
    SpringProcesses.await("the start of " + node, () -> subjects("ready").contains(pid));
  }

  private void audit() throws IOException {
    Set<String> billed = new HashSet<>();
    String holder = "";
    for (Entry entry : entries()) {
      if (entry.event.equals("began")) {
        holder = entry.node;
      } else if (entry.event.equals("billed")) {
        SpringProcesses.require(entry.node.equals(holder), "two holders at " + entry);
        SpringProcesses.require(billed.add(entry.subject), "an invoice is billed twice: " + entry);
      } else if (entry.event.equals("charged")) {
        SpringProcesses.require(billed.add(entry.subject), "an order is charged twice: " + entry);
      } else if (entry.event.equals("done")) {
        String[] monthAndCount = entry.subject.split("/");
        for (int invoice = 1; invoice <= Integer.parseInt(monthAndCount[1]); invoice++) {
          SpringProcesses.require(
              billed.contains(monthAndCount[0] + "/" + invoice),
              "incomplete work is reported as done: " + entry + " lacks invoice " + invoice);
        }
      }
    }
  }

  private Set<String> subjects(String event) throws IOException {
    return entries().stream()
        .filter(entry -> entry.event.equals(event))
        .map(Entry::subject)
        .collect(Collectors.toSet());
  }

  /** Leaves out a line that is still being written. */
  private List<Entry> entries() throws IOException {
    String text = Files.readString(ledger);
    return text.substring(0, text.lastIndexOf('\n') + 1)
        .lines()
        .map(line -> line.split(" "))
        .map(words -> new Entry(words[0], words[1], words[2]))
        .toList();
  }
}
