# Runs the tests of the previous release that use only exported API, with the new jars. Read by run.
# It covers the five library modules, except for tests that inject bugs and one that can hang.

check_behaviour() {
  local test broken tags='!campaign & !slow' failed listed libraries=(replication consensus core resilience partitioning)
  [ "$SCALE" = small ] || tags='any() | none()'
  previous=$work/previous
  mkdir -p "$previous/lib"
  git archive "${commits[-1]}" | tar -x -C "$previous"
  # A test that injects a bug edits the sources of its own release, which do not fit the new jars. It skips itself.
  sed -i '/ class MutantLab /a { org.junit.jupiter.api.Assumptions.abort(); }' \
    "$previous/core/testkit/src/main/java/io/quorate/core/mutation/MutantLab.java"
  # With "-am compile", Maven finds our modules in the checkout, so they need not be installed.
  $MVN -f "$PWD/pom.xml" -pl "$(IFS=,; echo "${libraries[*]}")" -am compile dependency:copy-dependencies \
    -Dmaven.main.skip -DexcludeGroupIds=io.quorate -DoutputDirectory="$previous/lib"
  cp "$tools"/junit-platform-launcher-*.jar "$previous/lib"
  javac --release 17 -proc:none -d "$work/behaviour" -cp "$previous/lib/*" "$here"/behaviour/io/quorate/compatibility/*.java

  [ "$SCALE" = full ] || changed_tests >"$previous/changed"
  each behaviour_of "${libraries[@]}"
  failed=$(sed -n 's/^FAILED //p' "$work"/behaviour-*.log | sort -u)
  listed=$(sed '/^#/d; /^$/d' "$here/corrected" | sort -u)
  broken=$(comm -23 <(echo "$failed") <(echo "$listed"))
  for test in $broken; do
    grep -ahxF -m 1 -A 12 "FAILED $test" "$work"/behaviour-*.log
  done
  [ -z "$broken" ] || fail "tests of $(short "$newest") fail; mend the break, or list a corrected wrong result in $here/corrected"
  [ "$failed" = "$listed" ] ||
    fail "these tests are listed in $here/corrected, but did not fail: $(comm -13 <(echo "$failed") <(echo "$listed"))"
  control_behaviour
}

# Prints the names of the release's test files that have changed since, and of all that use them, even indirectly.
changed_tests() {
  local names more folders=({core,partitioning,resilience,consensus,replication}/src/test)
  folders+=({core,resilience,replication}/testkit/src/main)
  more=$(git diff --name-only --no-renames --diff-filter=MD "${commits[-1]}" -- "${folders[@]}" ':!*/mutant-seeds.txt')
  while [ "$more" != "${names:-}" ]; do
    names=$more
    more=$({ echo "$names"; (cd "$previous" && grep -rlwF "$names" "${folders[@]}") || [ $? = 1 ]; } |
      sed 's#.*/##; s/\.java$//' | sort -u)
  done
  echo "$more"
}

behaviour_of() { # behaviour_of MODULE
  local folder=$previous/$1 log=$work/behaviour-$1.log sources classes ran='^RAN [1-9]'
  # The changed classes of a small run may have only slow tests, which it leaves out.
  [ "$SCALE" = full ] || ran='^RAN [0-9]'
  sources=("$folder/src/test/java")
  [[ $1 = consensus || $1 = partitioning ]] || sources+=("$folder/testkit/src/main/java")
  [[ $1 != consensus && $1 != replication ]] || sources+=("$previous/core/testkit/src/main/java")
  mkdir -p "$folder/target/test-classes"
  [ ! -d "$folder/src/test/resources" ] || cp -r "$folder/src/test/resources/." "$folder/target/test-classes"
  find "${sources[@]}" -name '*.java' ! -name module-info.java >"$folder/target/sources"
  javac --release 17 -nowarn -proc:none -d "$folder/target/test-classes" \
    -cp "$newest/jars/*:$previous/lib/*" "@$folder/target/sources"
  "${java_small[@]}" -cp "$work/behaviour:$newest/jars/*:$previous/lib/*" io.quorate.compatibility.ReleasedTestSelection \
    "$newest/jars" "$folder/target/test-classes" >"$folder/target/selected" 2>"$folder/target/selection.log" ||
    { cat "$folder/target/selection.log"; fail "the tests of $1 cannot be selected"; }
  # These examine or edit the sources and class files of their own release. InterruptionTest of 5df0e1e can spin
  # forever on a busy machine, even with that release's jars.
  mapfile -t classes < <(grep -Ev 'ArchitectureTest|Mutant|InjectedBugs|\.mutation\.|\.resilience\.InterruptionTest$' \
    "$folder/target/selected" | worth_running)
  if [ ${#classes[@]} = 0 ] && [ "$SCALE" = small ]; then
    say "behaviour: $1: no test of exported API has changed" | tee "$log"
    return
  fi
  released_tests "$1" "$work" "$tags" "${classes[@]}" >"$log" 2>&1 && grep -q "$ran" "$log" ||
    { tail -40 "$log"; fail "the tests of $1 did not run to their end"; }
  say "behaviour: $1: $(tail -1 "$folder/target/selection.log"); $(sed -n 's/^RAN //p' "$log") tests ran"
}

worth_running() { # A small run leaves the unchanged tests to "mvn verify", which runs the same sources.
  if [ "$SCALE" = full ]; then cat; else awk -F . 'NR == FNR { changed[$0]; next } $NF in changed' "$previous/changed" -; fi
}

released_tests() ( # released_tests MODULE VERSION TAGS CLASS...
  cd "$previous/$1"
  # The time limits of campaigns assume the optimizing compiler.
  [ "$SCALE" = small ] || java_small+=(-XX:TieredStopAtLevel=4)
  "${java_small[@]}" -ea -Xmx1g -Dorg.slf4j.simpleLogger.defaultLogLevel=info -Dkeystore.pkcs12.keyPbeIterationCount=1 \
    -cp "$PWD/target/test-classes:$work/behaviour:$2/jars/*:$previous/lib/*" \
    io.quorate.compatibility.ReleasedTestRun "${@:3}"
)

control_behaviour() { # a changed default keeps all signatures and all data
  local control
  control=$(changed resilience CircuitBreakerOptions \
    's/new Open(Duration.ofMillis(100), Duration.ofSeconds(2)/new Open(Duration.ofMinutes(1), Duration.ofMinutes(2)/')
  released_tests resilience "$control" '!campaign & !slow' $(grep Breaker "$previous/resilience/target/selected") \
    >"$work/behaviour.control" 2>&1
  complained '^FAILED .*do_not_keep_the_breaker_open' "$work/behaviour.control"
}
