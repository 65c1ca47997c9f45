# Compiles and runs programs of the releases with this source tree. Read by run.

described() { # described JARS WHAT: the lines of the modules' descriptions that begin with WHAT
  local jar
  for jar in "$1"/*.jar; do
    jar --describe-module --file "$jar" | sed 's/ jar:file:.*//' | awk -v module="$(basename "$jar" .jar)" \
      -v what="$2" '$1 == what { print module, $0 }'
  done
}

# What a program may name: packages, and modules that come with ours.
promised() { # promised JARS
  { described "$1" exports; described "$1" requires | grep transitive; } | sort
}

# Types within types that are not public themselves: no program can name them, whatever they say of themselves.
hidden() { # hidden JARS
  local jar
  for jar in "$1"/*.jar; do
    jar --list --file "$jar" | sed -n '/[$]\|-info/d; s/\.class$//p' | xargs javap -J-XX:TieredStopAtLevel=1 -cp "$jar"
  done | sed -En '/^public/d; s/^.*\b(class|interface|enum) ([^ <]+).*\{$/\2$*/p' | paste -sd ';'
}

# Binary and source incompatibilities in exported packages. A default method in an interface is none, nor is one more
# type that a sealed interface permits.
compare_classes() { # compare_classes VERSION REPORT: the newest release with that version
  local packages
  packages=$(described "$newest/jars" exports | awk '{ print $3 }' | paste -sd ';')
  "${java_small[@]}" -cp "$tools/*" japicmp.JApiCmp \
    --old "$(ls "$newest"/jars/*.jar | paste -sd ';')" --new "$(ls "$1"/jars/*.jar | paste -sd ';')" \
    --old-classpath "$(ls "$newest"/lib/*.jar "$newest"/jars/*.jar | paste -sd :)" \
    --new-classpath "$(ls "$1"/lib/*.jar "$1"/jars/*.jar | paste -sd :)" \
    --include "$packages" --include-exclusively --exclude "$(hidden "$newest/jars")" \
    --only-incompatible --error-on-binary-incompatibility --error-on-source-incompatibility >"$2" 2>&1
}

# The types and methods that a program may name, one on each line: "package.Type" or "package.Type#method". The
# components of a record come with the record, and a new type in the signature of another type's method comes with that.
api() { # api JARS [released]
  local jar packages
  packages=$(described "$1" exports | awk '{ print $3 }' | paste -sd '|')
  for jar in "$1"/*.jar; do
    # Sorted, so that each type precedes the types within it.
    jar --list --file "$jar" | sed -n '/-info\|[$][0-9]/d; s/\.class$//p' | tr / . |
      grep -E "^($packages)\.[^.]+$" | LC_ALL=C sort | xargs javap -J-XX:TieredStopAtLevel=1 -private -cp "$jar"
  done | awk '
    /^[^ ].*[{]$/ {
      match($0, /(class|interface) [^ <]+/)
      type = substr($0, RSTART, RLENGTH); sub(/^[a-z]+ /, "", type)
      outer = type; nested = sub(/[$][^$]*$/, "", outer)
      visible[type] = $1 == "public" && (!nested || visible[outer])
      if (visible[type]) types[type] = 1
      record = / extends java.lang.Record/
    }
    record && /^  private final [^(]*$/ { sub(/;/, ""); component[type "#" $NF] = 1 }
    # The name of a constructor follows a dot or a dollar sign, and that of a method a space.
    /^  (public|protected) / && visible[type] && match($0, / [A-Za-z0-9_]+[(]/) {
      method = substr($0, RSTART + 1, RLENGTH - 2)
      if (method !~ /^(equals|hashCode|toString|compareTo|values|valueOf)$/ && !((type "#" method) in component))
        print type "#" method
      for (count = split($0, words, /[^A-Za-z0-9_.$]+/); count > 0; count--)
        if (words[count] != type) passed[words[count]] = 1
    }
    END { for (type in types) if (released || !(type in passed)) print type }' released="${2:-}" | LC_ALL=C sort -u
}

# The names that occur in the code of at least two source files. Pages, comments and strings do not count.
used_names() {
  git ls-files --cached --others --exclude-standard -- '*.java' '*.kt' | awk '{
    file = $0
    while ((getline line < file) > 0) {
      if (line ~ /^ *(\/\*|\*|import )/) continue
      gsub(/"[^"]*"/, "", line); sub(/\/\/.*/, "", line)
      for (count = split(line, words, /[^A-Za-z0-9_]+/); count > 0; count--) {
        word = words[count]
        if (last[word] != file && ++files[word] == 2) print word
        last[word] = file
      }
    }
    close(file)
  }'
}

# The types and methods that were added after the newest release, and that no other source file uses. Only names are
# compared, so a new overload or a common word is not found.
unused_api() { # unused_api VERSION
  api "$1/jars" | LC_ALL=C comm -13 "$work/released-api.txt" - |
    awk -F '[.$#]' 'NR == FNR { named[$0] = 1; next } !($NF in named)' "$work/words.txt" -
}

check_new_api() {
  local unused control
  used_names >"$work/words.txt"
  api "$newest/jars" released >"$work/released-api.txt"
  unused=$(unused_api "$work")
  [ -z "$unused" ] || fail "no other source file uses this new API; use and test it, or do not export it:"$'\n'"$unused"

  control=$(changed core Clock 's/long wallMillis();/& default void unusedMethod() {} interface UnusedType {}/')
  unused=$(unused_api "$control" | paste -sd ' ')
  [ "$unused" = 'io.quorate.core.Clock#unusedMethod io.quorate.core.Clock$UnusedType' ] ||
    fail "control: expected an unused method and an unused type of Clock, found '$unused'"
  say "programs: each new public type and method has a user; control: an unused type and method are found"
}

check_programs() {
  # Every release was compared with the one before it in the same way, so the newest one stands for all.
  say "programs: exported packages of ${modules[*]}"
  local gone
  gone=$(comm -23 <(promised "$newest/jars") <(promised "$work/jars"))
  [ -z "$gone" ] || fail "modules no longer say: $gone"
  compare_classes "$work" "$work/classes.txt" || { cat "$work/classes.txt"; fail "programs break, see above"; }

  # A method that is gone must be found, and a new default method must not matter.
  local control
  control=$(changed core Clock \
    's/wallMillis()/wallTime()/; s/long wallTime();/& default long wallSeconds() { return wallTime() \/ 1000; }/')
  ! compare_classes "$control" "$work/control.txt" || fail "control: nobody noticed that Clock.wallMillis is gone"
  grep -q 'Clock.*METHOD_REMOVED' "$work/control.txt" && ! grep -q wallSeconds "$work/control.txt" ||
    { cat "$work/control.txt"; fail "control: another complaint"; }
  say "programs: control: a method that is gone is found, a new default method is allowed"

  check_new_api
  each examples_of "${releases[@]}"
}

examples_of() { # examples_of RELEASE
  local name code=0 epochs=2 accuracy='0\.621'
  name=$(short "$1")
  case $name in
    fd33471 | 8c4e70f | e35e56a) accuracy='0\.496' ;;
    # This demo never waits for its feature store. A shorter training races with the store's start, also in that release.
    0f55ed9) epochs=8 accuracy='0\.734' ;;
    3244aec | 5df0e1e | c564213) accuracy='0\.603' ;;
  esac
  javac --release 17 -nowarn -Xlint:-deprecation -proc:none -d "$work/examples-$name" -p "$work/jars:$1/lib" \
    $(find "$1/examples/java" -name '*.java') || fail "the examples of $name do not compile"
  java -XX:TieredStopAtLevel=1 -cp "$1/examples-classes.jar:$work/jars/*:$work/lib/*:$1/lib/*" \
    io.quorate.examples.Main platform --seconds 5 --rate 60 --epochs "$epochs" >"$work/platform-$name.txt" 2>&1 ||
    code=$?
  # Its exit code is 1 if a promise was broken. Those about speed are the machine's as well: they do not count here. The
  # training always leads to the same parameters, and those to the release's own accuracy.
  if [ "$code" -gt 1 ] || ! grep -Eq '^acknowledged writes lost: 0 .* yes$' "$work/platform-$name.txt" ||
    ! grep -Eq "^accuracy on held-out data.* $accuracy " "$work/platform-$name.txt"; then
    tail -60 "$work/platform-$name.txt"
    fail "the platform of $name broke a promise"
  fi
  say "programs: the examples of $name compile, and their platform, compiled then, runs now"
}
