package io.quorate.core.rights;

import io.quorate.core.argument.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The content of a file of rights. A name or target may end in {@code *}, which stands for any
 * characters. No wildcard gives the right to write the store of the model registry.
 *
 * <pre>
 * members NAME...
 * operators NAME...
 * client NAME read|write TARGET...
 * client NAME consume topic/TOPIC/GROUP...
 * </pre>
 */
public record AccessRules(List<String> members, List<String> operators, List<Grant> grants) {
  static final AccessRules NONE = new AccessRules(List.of(), List.of(), List.of());

  private static final String REGISTRY = "store/quorate-models";

  private static final String KINDS =
      "store|topic|lock|election|semaphore|counter|limit|job|item|group|service";
  private static final Pattern NAME = Pattern.compile("[\\w.-]+\\*?|\\*");
  private static final Pattern TARGET = Pattern.compile("(" + KINDS + ")/(" + NAME + ")");

  private static final Pattern GROUP = Pattern.compile("topic/(" + NAME + ")/(" + NAME + ")");

  /**
   * The right of some clients to read, or to read and write, some targets.
   *
   * @param group the consumer groups that the clients may use without the right to write, or empty
   */
  public record Grant(String client, boolean writes, String target, String group) {}

  /**
   * Reads rules. A {@code #} begins a comment.
   *
   * @throws IllegalArgumentException with the number of the first wrong line
   */
  public static AccessRules parse(String text) {
    AccessRules rules = new AccessRules(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    List<String> lines = text.replace("\uFEFF", "").lines().toList();
    for (int i = 0; i < lines.size(); i++) {
      String line = lines.get(i).replaceFirst("#.*", "").strip();
      try {
        if (!line.isEmpty()) {
          rules.add(List.of(line.split("[\\s,]+")));
        }
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException("line " + (i + 1) + ": " + e.getMessage(), e);
      }
    }
    if (rules.members.isEmpty() && (rules.operators.isEmpty() || !rules.grants.isEmpty())) {
      throw new IllegalArgumentException("a line 'members NAME...' is missing");
    }
    return new AccessRules(
        List.copyOf(rules.members), List.copyOf(rules.operators), List.copyOf(rules.grants));
  }

  private void add(List<String> words) {
    String first = words.isEmpty() ? "" : words.get(0);
    if (first.matches("members|operators") && words.size() > 1) {
      words.subList(1, words.size()).stream()
          .map(AccessRules::requireName)
          .forEach((first.equals("members") ? members : operators)::add);
    } else if (first.equals("client") && words.size() > 3 && words.get(2).matches("read|write")) {
      for (String target : words.subList(3, words.size())) {
        if (!TARGET.matcher(target).matches()) {
          throw new IllegalArgumentException(
              "a target must be KIND/NAME with one of the kinds "
                  + KINDS
                  + ", was "
                  + Text.quote(target));
        }
        grants.add(new Grant(requireName(words.get(1)), words.get(2).equals("write"), target, ""));
      }
    } else if (first.equals("client") && words.size() > 3 && words.get(2).equals("consume")) {
      words.subList(3, words.size()).forEach(target -> addConsumer(words.get(1), target));
    } else {
      throw new IllegalArgumentException(
          "a rule must be 'members NAME...', 'operators NAME...' or 'client NAME "
              + "read|write|consume TARGET...', was "
              + Text.quote(String.join(" ", words)));
    }
  }

  private void addConsumer(String client, String target) {
    Matcher names = GROUP.matcher(target);
    if (!names.matches()) {
      throw new IllegalArgumentException(
          "a target of consume must be topic/TOPIC/GROUP, was " + Text.quote(target));
    }
    grants.add(new Grant(requireName(client), false, "topic/" + names.group(1), names.group(2)));
  }

  private static String requireName(String name) {
    if (!NAME.matcher(name).matches()) {
      throw new IllegalArgumentException(
          "a name must have letters, digits and . _ -, and may end in *, was " + Text.quote(name));
    }
    return name;
  }

  /** Returns whether one of {@code patterns} stands for {@code name}. */
  public static boolean names(List<String> patterns, String name) {
    for (String pattern : patterns) {
      if (matches(pattern, name)) {
        return true;
      }
    }
    return false;
  }

  private static boolean matches(String pattern, String name) {
    return pattern.endsWith("*")
        ? name.regionMatches(0, pattern, 0, pattern.length() - 1)
        : pattern.equals(name);
  }

  boolean grants(String client, RequiredRight need) {
    boolean needsExactTarget = need.writes() && need.target().equals(REGISTRY);
    for (Grant grant : grants) {
      if (matches(grant.client, client)
          && (needsExactTarget
              ? grant.target.equals(REGISTRY)
              : matches(grant.target, need.target()))
          && (grant.writes
              || !need.writes()
              || !need.group().isEmpty() && matches(grant.group, need.group()))) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether a grant {@code consume} may concern a topic that matches {@code pattern}. */
  boolean namesConsumers(String pattern) {
    String topics = "topic/" + nameFor(pattern);
    return grants.stream()
        .filter(grant -> !grant.group.isEmpty())
        .anyMatch(grant -> matches(grant.target, topics) || matches(topics, grant.target));
  }

  /** The name in a rule that covers all topics of the subscription's {@code pattern}. */
  public static String nameFor(String pattern) {
    return pattern.replaceFirst("(\\.\\*\\*|\\*).*", "*");
  }
}
