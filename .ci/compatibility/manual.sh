# Compiles and runs the programs of the newest release's manual with this source tree. Read by run.
#
# The pages, the programs and the tests that run them come from the release's commit. The file "breaks" lists the
# programs that may fail.

manual=$work/manual
manual_tests=$manual/examples/src/test/java/io/quorate/examples

check_manual() {
  local gone tests=(readme.{ReadmeSnippets,UseIt,ClientsPage,Server,Tutorial}Test) file
  gone=$(comm -23 <(exported "$newest") <(exported "$work"))
  [ -z "$gone" ] || fail "no module exports these packages any more: $gone"

  mkdir "$manual"
  git archive "${commits[-1]}" | tar -x -C "$manual"
  for file in "$manual_tests"/{firstprograms,services}/*Test.java; do
    tests+=("$(basename "$(dirname "$file")").$(basename "$file" .java)")
  done
  # The tests and their helpers are no programs of the manual, so they are compiled against their own release.
  javac --release 25 -nowarn -proc:none -d "$manual/classes" -cp "$newest/jars/*:$newest/lib/*:$tools/*" \
    -sourcepath "$(source_path)" "$here"/manual/io/quorate/compatibility/*.java $(manual_programs) \
    $(printf '%s\n' "${tests[@]}" | tr . / | sed "s#.*#$manual_tests/&.java#")

  try_manual manual "$work" "${tests[@]}"
  judge_breaks "$work/manual.log" "$here/breaks" .github/CHANGELOG.md ||
    { grep -A 12 '^FAILED' "$work/manual.log" | head -200; fail "the manual of $(short "$newest"), see above"; }
  say "programs: the manual of $(short "$newest") compiles and runs: $(tail -1 "$work/manual.log")," \
    "$(grep -c '^[^#]' "$here/breaks") intended breaks"
  control_manual
}

exported() { described "$1/jars" exports | awk '{ print $3 }' | sort; } # exported VERSION

# The programs that pages link to or import, and the declarations that blocks take for granted.
manual_programs() {
  find "$manual_tests"/{firstprograms,services,readme/settings} "$manual"/examples/src/main/java/io/quorate/examples/wire \
    -name "*.java" ! -name "*Test.java"
}

# Without its module-info.java, a folder of sources is an ordinary source path.
source_path() {
  find "$manual" -name module-info.java -delete
  echo "$manual/examples/src/main/java:$manual/examples/src/test/java:$manual/core/testkit/src/main/java"
}

# Writes NAME.log, with a line "FAILED PROGRAM" for each program that does not compile or does not work.
try_manual() { # try_manual NAME VERSION TEST...
  local log=$work/$1.log classes=$manual/classes-$1 path sources=() broken
  path="$classes:$manual/classes:$2/jars/*:$newest/lib/*:$tools/*"
  mapfile -t sources < <(manual_programs)
  : >"$log"
  until javac --release 25 -nowarn -proc:none -Xmaxerrs 10000 -d "$classes" -cp "$path" "${sources[@]}" 2>"$log.javac"; do
    broken=$(sed -n 's/:[0-9]*: error: .*//p' "$log.javac" | sort -u)
    [ -n "$broken" ] || { cat "$log.javac"; fail "the compiler has failed"; }
    { sed 's#.*/#FAILED #' <<<"$broken"; cat "$log.javac"; } >>"$log"
    mapfile -t sources < <(printf '%s\n' "${sources[@]}" | grep -vxF "$broken")
  done
  (cd "$manual/examples" && "${java_small[@]}" -Xmx1g -ea -Dkeystore.pkcs12.keyPbeIterationCount=1 -cp "$path" \
    io.quorate.compatibility.ReleasedTestRun $(printf 'io.quorate.examples.%s ' "${@:3}")) >>"$log" 2>&1 ||
    { tail -40 "$log"; fail "the tests of the manual have not run"; }
}

# Prints each difference between the failures and the list, and fails if there is one.
judge_breaks() { # judge_breaks LOG BREAKS CHANGELOG
  local failed listed program change
  failed=$(sed -n 's/^FAILED //p' "$1" | sort -u)
  listed=$(sed '/^[^#]/!d; s/ *|.*//' "$2" | sort -u)
  ! {
    comm -23 <(echo "$failed") <(echo "$listed") | sed '/./s/$/ breaks, and is not listed/'
    comm -13 <(echo "$failed") <(echo "$listed") | sed '/./s/$/ is listed, and does not break/'
    while IFS='|' read -r program change; do
      has_step "${change# }" "$3" || echo "${program% } has no step in the changelog"
    done < <(grep '^[^#]' "$2")
  } | grep .
}

# The newest section must have an item under "Breaking changes" that contains this text, and has a sub-item "Step:".
has_step() { # has_step TEXT CHANGELOG
  text=$1 awk '
    /^## / { sections++ }
    /^###? / { inside = sections == 1 && $0 == "### Breaking changes" }
    /^  - Step: .*[a-z]/ && inside && ENVIRON["text"] != "" && index(change, ENVIRON["text"]) { found = 1 }
    /^- / { change = $0; next }
    /^  [^ ]/ && !/^  - / && change != "" { change = change substr($0, 2); next }
    { change = "" }
    END { exit !found }' "$2"
}

control_manual() {
  local version log=$work/control-judged.log
  version=$(changed Cluster 's/ConsistentStore<K, V> store(/ConsistentStore<K, V> renamed(/')
  try_manual control-renamed "$version" readme.UseItTest
  complained 'FAILED GrowingCluster.java' "$work/control-renamed.log"
  complained 'Hello.java:[0-9]+: error: cannot find symbol' "$work/control-renamed.log"

  version=$(changed Cluster 's/coordination.store(name,/coordination.store(name + raft.self().value(),/')
  try_manual control-apart "$version" readme.UseItTest
  complained 'NoSuchElementException' "$work/control-apart.log"

  cat >"$work/control-changelog" <<END
## 2
### Breaking changes
#### Stores
- Stores have a default.
- Stores have a
  name.
  - Step: Rename the store.
### Added
- Stores have an addition.
  - Step: Use it.
## 1
### Breaking changes
- Stores have a former change.
  - Step: Do it.
END
  printf 'FAILED %s\n' intended unlisted stepless added former >"$work/control-failures"
  printf '%s\n' 'intended | a name' 'works | a name' 'stepless | a default' 'added | an addition' \
    'former | a former change' >"$work/control-breaks"
  ! judge_breaks "$work"/control-{failures,breaks,changelog} >"$log" || fail "control: a wrong list of breaks has passed"
  diff "$log" - <<END || fail "control: other complaints about the list of breaks"
unlisted breaks, and is not listed
works is listed, and does not break
stepless has no step in the changelog
added has no step in the changelog
former has no step in the changelog
END
  say "programs: control: an unlisted break, a listed program that works, and a missing step are found"
}
