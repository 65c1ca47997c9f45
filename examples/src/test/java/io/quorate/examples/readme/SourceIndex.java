package io.quorate.examples.readme;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The names in a set of sources, which are read as text. Java comments do not count. Types with the
 * same simple name share their members. Members of JDK types are looked up by reflection.
 */
final class SourceIndex {
  private static final Pattern WORD = Pattern.compile("\\w++");
  private static final Pattern TYPE_ARGUMENTS = Pattern.compile("<[^<>]*+>");
  private static final Pattern TOKEN =
      Pattern.compile(
          String.join(
              "|",
              "//[^\\n]*+|/\\*.*?\\*/",
              "\"\"\".*?\"\"\"|\"(?:[^\"\\\\\\n]++|\\\\.)*+\"|'(?:[^'\\\\]|\\\\.)[^']*+'",
              "import (?<jdk>java\\.[\\w.]++);",
              "(?<kind>class|interface|enum|record)\\s++(?<type>[A-Z]\\w*+)(?<header>[^{;]*+)\\{",
              "\\w++|[{}()]"),
          Pattern.DOTALL);

  /** The scope inside parentheses, or inside braces that are not the body of a named type. */
  private static final String NO_TYPE = "";

  private final Set<String> words = new HashSet<>();
  private final Map<String, Set<String>> members = new HashMap<>();
  private final Map<String, Set<String>> supertypes = new HashMap<>();
  private final Map<String, Set<String>> jdkImports = new HashMap<>();

  /** Adds all words of a source in another language than Java. */
  void addText(String text) {
    words.addAll(wordsOf(text));
  }

  void addJava(String source) {
    Deque<String> scopes = new ArrayDeque<>(List.of(NO_TYPE));
    Matcher token = TOKEN.matcher(source);
    while (token.find()) {
      switch (source.charAt(token.start())) {
        case '/' -> {}
        case '"', '\'' -> addText(token.group());
        case '{', '(' -> scopes.push(NO_TYPE);
        case '}', ')' -> scopes.pop();
        default -> addName(token, scopes);
      }
    }
  }

  /** Returns whether the sources contain {@code word}, or {@code java.lang} has such a type. */
  boolean hasWord(String word) {
    return words.contains(word) || !jdkTypes(word).isEmpty();
  }

  /** Returns whether the members of {@code type} are known. */
  boolean knowsType(String type) {
    return members.containsKey(type) || !jdkTypes(type).isEmpty();
  }

  /** Returns whether {@code type} declares or inherits {@code member}. */
  boolean hasMember(String type, String member) {
    return member.equals("class") || hasMember(type, member, new HashSet<>());
  }

  private boolean hasMember(String type, String member, Set<String> visited) {
    return visited.add(type)
        && (members.getOrDefault(type, Set.of()).contains(member)
            || jdkTypes(type).stream().flatMap(SourceIndex::membersOf).anyMatch(member::equals)
            || supertypes.getOrDefault(type, Set.of()).stream()
                .anyMatch(supertype -> hasMember(supertype, member, visited)));
  }

  private void addName(Matcher token, Deque<String> scopes) {
    String imported = token.group("jdk");
    if (imported != null) {
      String simpleName = imported.substring(imported.lastIndexOf('.') + 1);
      words.add(simpleName);
      entry(jdkImports, simpleName).add(imported);
      return;
    }
    String type = token.group("type");
    String name = type == null ? token.group() : type;
    words.add(name);
    if (!scopes.element().equals(NO_TYPE)) {
      entry(members, scopes.element()).add(name);
    }
    if (type != null) {
      declare(token.group("kind"), type, token.group("header"));
      scopes.push(type);
    }
  }

  /** Reads the record components and the supertypes between a type's name and its body. */
  private void declare(String kind, String type, String header) {
    addText(header);
    String plain = header;
    while (TYPE_ARGUMENTS.matcher(plain).find()) {
      plain = TYPE_ARGUMENTS.matcher(plain).replaceAll(" ");
    }
    int afterComponents = plain.lastIndexOf(')') + 1;
    entry(members, type).addAll(wordsOf(plain.substring(0, afterComponents)));
    wordsOf(plain.substring(afterComponents)).stream()
        .takeWhile(word -> !word.equals("permits"))
        .forEach(entry(supertypes, type)::add);
    entry(supertypes, type).add(kind.equals("enum") ? "Enum" : "Object");
    if (kind.equals("enum")) {
      entry(members, type).add("values");
    }
  }

  private List<Class<?>> jdkTypes(String simpleName) {
    List<String> names = new ArrayList<>(jdkImports.getOrDefault(simpleName, Set.of()));
    names.add("java.lang." + simpleName);
    List<Class<?>> types = new ArrayList<>();
    for (Module module : ModuleLayer.boot().modules()) {
      for (String name : names) {
        if (module.getPackages().contains(name.substring(0, name.lastIndexOf('.')))) {
          Class<?> type = Class.forName(module, name);
          if (type != null) {
            types.add(type);
          }
        }
      }
    }
    return types;
  }

  private static Stream<String> membersOf(Class<?> type) {
    List<String> names = new ArrayList<>();
    Arrays.stream(type.getMethods()).forEach(method -> names.add(method.getName()));
    Arrays.stream(type.getFields()).forEach(field -> names.add(field.getName()));
    Arrays.stream(type.getClasses()).forEach(nested -> names.add(nested.getSimpleName()));
    return names.stream();
  }

  private static Set<String> entry(Map<String, Set<String>> map, String key) {
    return map.computeIfAbsent(key, unused -> new HashSet<>());
  }

  private static List<String> wordsOf(String text) {
    return WORD.matcher(text).results().map(MatchResult::group).toList();
  }
}
