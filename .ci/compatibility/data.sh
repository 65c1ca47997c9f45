# Opens the data that released nodes have stored. Read by run.
#
# stored/COMMIT.tar.zst has the directories that one release wrote. At full scale, the newest release also writes
# new ones, so that its nodes are killed at other moments.

check_data() {
  local commit names=()
  # Retention, schedules and limits depend on the date, so the readers continue at the time of the writers.
  mkdir "$work/clock"
  sed 's/System.currentTimeMillis()/& - Long.getLong("age.millis")/' \
    core/src/main/java/io/quorate/core/runtime/SystemClock.java >"$work/clock/SystemClock.java"
  grep -q age.millis "$work/clock/SystemClock.java" || fail "SystemClock does not call System.currentTimeMillis()"
  javac --release 25 -d "$work/clock" -cp "$(path_of "$work")" "$work/clock/SystemClock.java"

  for commit in "${commits[@]}"; do
    names+=("${commit:0:7}")
  done
  width=3 each read_archive "${names[@]}"
  control_data 3244aec
  width=3 each notices_loss \
    'eventual of the store eventual is not' \
    'raft/quorate-topics/run-* run-[0-9a-f]{16}' \
    'replicated replicas has resumed at step 0' \
    'half-done resumed at step 0'
  [ "$SCALE" = small ] || write_and_read "$newest"
}

unpack() { # unpack NAME FOLDER
  [ -f "$here/stored/$1.tar.zst" ] || fail "release $1 has no archive; run '.ci/compatibility/run store'"
  mkdir "$2"
  tar --zstd --no-same-owner --warning=no-timestamp -xf "$here/stored/$1.tar.zst" -C "$2"
}

read_archive() { # read_archive NAME
  unpack "$1" "$work/stored-$1"
  read_all "$work/stored-$1"
}

write_and_read() { # write_and_read RELEASE
  write_all "$1" "$work/fresh-$(short "$1")"
  read_all "$work/fresh-$(short "$1")"
}

store_data() { # store_data RELEASE
  local name
  name=$(short "$1")
  [ ! -f "$here/stored/$name.tar.zst" ] || return 0
  write_all "$1" "$work/written-$name"
  mkdir -p "$here/stored"
  (cd "$work/written-$name" && shopt -s nullglob && tar --sort=name --owner=0 --group=0 --numeric-owner -c -- */ *.millis *.step) |
    zstd -q -12 --long=27 -o "$here/stored/$name.tar.zst"
}

# Writes one directory for each case. CASE.millis has the time at which its writer ended.
write_all() ( # write_all RELEASE FOLDER
  local case cases=(data-{stopped,killed,halfway} tables {components,cluster}-{stopped,killed}) code expected group
  mkdir "$2" && cd "$2"
  for case in "${cases[@]}"; do
    mkdir "$case"
    code=0 expected=0
    [[ $case != data-killed && $case != data-halfway ]] || expected=137
    # The shell reports a killed process on its own standard error.
    { write_case "$1" "$case" >"$case.log" 2>&1 || code=$?; } 2>/dev/null
    [ $code = $expected ] || { tail -40 "$case.log"; fail "$case of $(short "$1") ended with $code"; }
    date +%s%3N >"$case.millis"
    [ "$case" != tables ] || tail -1 tables.log >tables.step
    for group in documents events; do
      [[ $case != components-* ]] || compgen -G "$case/a/raft/$group/run-*" >/dev/null ||
        fail "$(short "$1") has written no files of $group"
    done
    [[ $case != cluster-* ]] || compgen -G "$case/a/raft/quorate-topics/run-*" >/dev/null ||
      fail "$(short "$1") has written no message files"
  done
)

write_case() { # write_case RELEASE CASE
  local java=("${java_small[@]}" -Dpatience=90 -cp "$(path_of "$1")")
  case $2 in
    data-*) "${java[@]}" io.quorate.compatibility.Data "$2" "${2#*-}" ;;
    tables) "${java[@]}" io.quorate.compatibility.TableData "$2" 1 0 ;;
    # The heap is small enough that the topics move messages to files.
    components-*) "${java[@]}" -Xmx384m io.quorate.compatibility.ComponentData "$2" "${2#*-}" ;;
    cluster-*) "${java[@]}" -Xmx384m io.quorate.compatibility.ClusterData "$2" "${2#*-}" ;;
  esac
}

read_all() { # read_all FOLDER
  local data
  for data in "$1"/*/; do
    data=${data%/}
    read_case "$work" "$data" 90 || { tail -40 "$data-read.log"; fail "${data#"$work/"} does not open whole"; }
    say "data: ${data#"$work/"} opens whole $(grep '^found' "$data-read.log")"
    rm -r "$data"
  done
}

read_case() { # read_case VERSION DIRECTORY PATIENCE
  local age=$(($(date +%s%3N) - $(<"$2.millis")))
  local java=("${java_small[@]}" "-Dage.millis=$age" "-Dpatience=$3" -cp "$work/clock:$(path_of "$1")")
  case ${2##*/} in
    data-*) "${java[@]}" io.quorate.compatibility.DataCheck "$2" ;;
    # The rows of the newest checkpoint are there, and training goes on with them.
    tables) "${java[@]}" io.quorate.compatibility.TableData "$2" 2 "$(<"$2.step")" ;;
    # A store and topics on disk, open transactions, scheduled messages, a limit, daily jobs, the list of nodes.
    components-*) "${java[@]}" -Xmx384m io.quorate.compatibility.ComponentData "$2" check ;;
    # Every kind of store, unsettled deliveries, a model registry, a finished and a half-done training run.
    # From 0.4.0 on, also dead letters, a split with outcomes, pinned checkpoints, and a half-done run with replicas.
    cluster-*) "${java[@]}" -Xmx384m io.quorate.compatibility.ClusterData "$2" check ;;
  esac >"$2-read.log" 2>&1
}

# A control tests the check, which is the same for all releases. The archive must contain version 1 of each format.
control_data() { # control_data NAME
  controlled=$1
  each reads_no_newer_form \
    'StoreCommand data-stopped store command of version 1, 2 expected' \
    'SnapshotFileStore tables has version 1, expected 2' \
    'SortedRun components-killed has version 1 at offset 4' \
    'ShardLock components-killed lock of a transaction of version 1' # needs a lock that the writer left
}

reads_no_newer_form() { # reads_no_newer_form 'CLASS CASE COMPLAINT'
  local class case complaint version
  read -r class case complaint <<<"$1"
  version=$(changed "$class" 's/int VERSION = 1;/int VERSION = 2;/')
  unpack "$controlled" "$work/control-$class"
  ! read_case "$version" "$work/control-$class/$case" 15 || fail "control: the check passed instead of reporting '$complaint'"
  complained "$complaint" "$work/control-$class/$case-read.log"
  rm -r "$work/control-$class"
}

notices_loss() { # notices_loss 'FILES COMPLAINT': all nodes of a whole cluster have lost these files
  local files complaint folder
  read -r files complaint <<<"$1"
  folder=$work/control-${files%%/*}
  unpack 4d3c069 "$folder"
  rm -r "$folder"/cluster-killed/[abc]/$files
  ! read_case "$work" "$folder/cluster-killed" 30 || fail "control: nobody noticed the loss of $files"
  complained "$complaint" "$folder/cluster-killed-read.log"
  rm -r "$folder"
}
