package io.quorate.consensus.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.quorate.consensus.ProcessGroup;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Three processes with real sockets and disks; whichever leads is killed again and again. */
@Tag("campaign")
class TopicProcessTest {
  /** A redelivery repeats both values. A message that is stored twice has two sequences. */
  private record Stored(long sequence, int number) {}

  @TempDir Path directory;

  @Test
  void nothing_acknowledged_is_lost_doubled_or_out_of_order_when_leaders_are_killed()
      throws Exception {
    try (ProcessGroup group =
        new ProcessGroup(
            TopicProcess.class,
            directory,
            "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")) {
      group.start();
      group.nodes().forEach(TopicProcessTest::subscribe);

      int published = 0;
      for (int kill = 0; kill < 3; kill++) {
        ProcessGroup.Node leader = group.leader();
        leader.tell("publish doomed " + kill + " 1");
        leader.kill();
        if (published > 0) {
          // The new leader must recognize a message that an earlier leader has stored.
          publish(group.after(leader), "key", published - 1, 1);
        }
        publish(group.after(leader), "key", published, 200);
        published += 200;
        leader.start();
        subscribe(leader);
      }

      // A subscriber receives this last message after all copies of the earlier ones.
      int last = published;
      publish(group.leader(), "key", last, 1);

      List<Stored> stored = storedUpTo(group.nodes().get(0), last);
      assertThat(stored.stream().map(Stored::number).toList())
          .doesNotHaveDuplicates()
          .isEqualTo(IntStream.rangeClosed(0, last).boxed().toList());
      assertThat(stored.stream().map(Stored::sequence).toList()).isSorted().doesNotHaveDuplicates();
      for (ProcessGroup.Node node : group.nodes()) {
        assertThat(storedUpTo(node, last)).isEqualTo(stored);
      }
      group.nodes().forEach(ProcessGroup.Node::kill);
      group.start();
      subscribe(group.nodes().get(0));
      assertThat(storedUpTo(group.nodes().get(0), last)).isEqualTo(stored);
    }
  }

  private static void subscribe(ProcessGroup.Node node) {
    while (!node.ask("subscribe").equals("subscribed")) {
      // No leader yet within the time that an operation may take.
      continue;
    }
  }

  /** Publishes {@code [first, first + count)}, and again what is not acknowledged. */
  private static void publish(ProcessGroup.Node node, String key, int first, int count) {
    Set<Integer> missing = new TreeSet<>();
    for (int i = first; i < first + count; i++) {
      missing.add(i);
    }
    missing.removeAll(numbers(node.ask("publish " + key + " " + first + " " + count)));
    while (!missing.isEmpty()) {
      for (int number : List.copyOf(missing)) {
        missing.removeAll(numbers(node.ask("publish " + key + " " + number + " 1")));
      }
    }
  }

  private static List<Integer> numbers(String answer) {
    String[] parts = answer.split(" ");
    List<Integer> numbers = new ArrayList<>();
    if (parts.length == 2) {
      for (String each : parts[1].split(",")) {
        numbers.add(Integer.valueOf(each));
      }
    }
    return numbers;
  }

  /**
   * Waits until the node's subscriber has received the number {@code last}, and returns the stored
   * messages in the order of their first deliveries.
   */
  private static List<Stored> storedUpTo(ProcessGroup.Node node, int last) {
    List<Stored> stored = List.of();
    while (stored.stream().noneMatch(message -> message.number() == last)) {
      String[] answer = node.ask("seen").split(" ");
      String[] given = answer.length < 2 ? new String[0] : answer[1].split(",");
      stored =
          Stream.of(given)
              .map(each -> each.split(":"))
              .filter(fields -> fields[0].equals("key"))
              .map(fields -> new Stored(Long.parseLong(fields[1]), Integer.parseInt(fields[2])))
              .distinct()
              .toList();
    }
    return stored;
  }
}
