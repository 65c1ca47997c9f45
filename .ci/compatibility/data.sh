# Opens the data that released nodes have stored. Read by run.

check_data() {
  # A store whose commands have another version cannot read the log.
  newer_commands=$(changed consensus StoreCommand 's/int VERSION = 1;/int VERSION = 2;/')
  newer_cuts=$(changed replication CutFiles 's/int VERSION = 1;/int VERSION = 2;/')
  each data_of "${releases[@]}"
  each tables_of "${with_tables[@]}"

  newer_runs=$(changed core SortedRun 's/int VERSION = 1;/int VERSION = 2;/')
  newer_locks=$(changed consensus ShardLock 's/int VERSION = 1;/int VERSION = 2;/')
  local release
  for release in "${with_components[@]}"; do
    components_of "$release"
  done
}

data_of() { # data_of RELEASE
  local how code expected name data
  name=$(short "$1")
  data=$work/data-$name
  for how in stopped killed halfway; do
    mkdir -p "$data/$how"
    code=0
    # The shell reports a killed process on its own standard error.
    { "${java_small[@]}" -cp "$(path_of "$1")" io.quorate.compatibility.Data "$data/$how" "$how" \
      >"$data/$how.log" 2>&1 || code=$?; } 2>/dev/null
    [ "$how" = stopped ] && expected=0 || expected=137
    [ $code = $expected ] || { cat "$data/$how.log"; fail "nodes of $name, to be $how, ended with $code"; }
  done
  cp -r "$data/stopped" "$data/control"

  for how in stopped killed halfway; do
    read_data "$data/$how" "$work" || { tail -40 "$data/$how-read.log"; fail "data of nodes of $name, $how"; }
    say "data of $name, $how: $(grep '^found' "$data/$how-read.log")"
  done
  [ "$1" = "$newest" ] || return 0 # A control tests the check, which is the same for all releases.
  ! read_data "$data/control" "$newer_commands" 10 ||
    fail "control: nobody noticed that old commands of $name are unreadable"
  complained 'store command of version 1, 2 expected' "$data/control-read.log"
}

read_data() { # read_data DIRECTORY VERSION [PATIENCE]
  "${java_small[@]}" -Dpatience="${3:-90}" -cp "$(path_of "$2")" io.quorate.compatibility.DataCheck "$1" \
    >"$1-read.log" 2>&1
}

# Parameter tables: the rows of the newest checkpoint are there, and training goes on with them.
tables_of() { # tables_of RELEASE
  local name rows step
  name=$(short "$1")
  rows=$work/tables-$name
  train "$1" "$rows" 1 0 || { tail -40 "$rows.log"; fail "parameter tables of $name"; }
  step=$(tail -1 "$rows.log")
  cp -r "$rows" "$rows-control"
  train "$work" "$rows" 2 "$step" || { tail -40 "$rows.log"; fail "rows of $name"; }
  say "data of $name: parameter tables after step $step, trained up to step $(tail -1 "$rows.log")"
  [ "$1" = "$newest" ] || return 0
  ! train "$newer_cuts" "$rows-control" 2 "$step" 20 ||
    fail "control: nobody noticed that old rows of $name are unreadable"
  complained 'has version 1, expected 2' "$rows-control.log"
}

train() { # train VERSION DIRECTORY TERM STEP [PATIENCE]
  "${java_small[@]}" -Dpatience="${5:-60}" -cp "$(path_of "$1")" io.quorate.compatibility.TableData "$2" "$3" "$4" \
    >"$2.log" 2>&1
}

# A store and topics on disk, shards with open transactions, scheduled messages, a limit, daily jobs, the list of nodes.
components_of() { # components_of RELEASE
  local how group name data
  name=$(short "$1")
  data=$work/components-$name
  for how in stopped killed; do
    mkdir -p "$data/$how"
    components "$1" "$data/$how" "$how" || { tail -40 "$data/$how-$how.log"; fail "components of $name, to be $how"; }
    for group in documents events; do
      compgen -G "$data/$how/a/raft/$group/run-*" >/dev/null || fail "$name has written no files of $group"
    done
  done

  if [ "$1" = "$newest" ]; then
    control_components "$data" "$newer_runs" 'has version 1 at offset 4'
    # This control fails only if the killed writer has left the lock of a transaction.
    control_components "$data" "$newer_locks" 'lock of a transaction of version 1'
  fi

  for how in stopped killed; do
    components "$work" "$data/$how" check || { tail -40 "$data/$how-check.log"; fail "components of $name, $how"; }
    say "data of $name, $how: store and topics on disk, transfers, scheduled messages, limit, daily jobs, list of nodes"
  done
}

control_components() { # control_components DIRECTORY VERSION COMPLAINT
  cp -r "$1/killed" "$1/control"
  ! components "$2" "$1/control" check 20 || fail "control: the check passed instead of reporting '$3'"
  complained "$3" "$1/control-check.log"
  rm -r "$1/control"
}

# The heap is small enough that the topics move messages to files.
components() { # components VERSION DIRECTORY MODE [PATIENCE]
  "${java_small[@]}" -Xmx384m -Dpatience="${4:-90}" -cp "$(path_of "$1")" io.quorate.compatibility.ComponentData \
    "$2" "$3" >"$2-$3.log" 2>&1
}
