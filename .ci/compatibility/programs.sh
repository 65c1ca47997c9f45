# Checks that new public API has users, and that the programs of the manual keep working. Read by run.

described() { # described JARS WHAT: the lines of the modules' descriptions that begin with WHAT
  local jar
  for jar in "$1"/*.jar; do
    jar --describe-module --file "$jar" | sed 's/ jar:file:.*//' | awk -v module="$(basename "$jar" .jar)" \
      -v what="$2" '$1 == what { print module, $0 }'
  done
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

  control=$(changed Clock 's/long wallMillis();/& default void unusedMethod() {} interface UnusedType {}/')
  unused=$(unused_api "$control" | paste -sd ' ')
  [ "$unused" = 'io.quorate.core.Clock#unusedMethod io.quorate.core.Clock$UnusedType' ] ||
    fail "control: expected an unused method and an unused type of Clock, found '$unused'"
  say "programs: each new public type and method has a user; control: an unused type and method are found"
}

check_programs() {
  check_new_api
  check_manual
}
