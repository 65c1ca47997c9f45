# Runs nodes of the newest release and new nodes in one cluster, while it is upgraded and put back. Read by run.

check_nodes() {
  local name from=$newest
  name=$(short "$newest")

  # In the simulator, a node draws its version at every start.
  mixed Mixed 40 "$newest" "$work"
  mixed MixedTables 3 "$newest" "$work"
  check_chains
  check_jobs

  # Under load, two nodes are upgraded and put back, and then all three are upgraded.
  upgrade "nodes-$name" "$work" "$newest" || { tail -40 "$work/nodes-$name.log"; fail "an upgrade under load"; }
  say "nodes: three of $name under load, one after the other"
  cat "$work/nodes-$name.log"
  each gets_identity cluster separate

  # A field that released nodes do not know, and log entries that they cannot read.
  early_field=$(changed MessageCodec \
    's/varint(m.round());/varint(m.round()).int8(7);/; s/in.varint(), Entry.readAll(in)/in.varint() + 0 * in.uint8(), Entry.readAll(in)/')
  newer_commands=$(changed StoreCommand 's/int VERSION = 1;/int VERSION = 2;/')
  control_nodes "$newest"
}

# The leader of a large group sends its entries along chains of followers, whose versions change meanwhile.
check_chains() {
  local direct
  mixed MixedChains 2 "$newest" "$work"
  direct=$(changed ChainRouter 's/MIN_MEMBERS = 6;/MIN_MEMBERS = 60;/')
  ! (mixed MixedChains 1 "$newest" "$direct") >"$work/direct.log" 2>&1 || fail "control: a group without chains has passed"
  complained 'no chains have formed' "$work/direct.log"
}

# A counter and long jobs, while one member is down and the leader is not upgraded yet.
check_jobs() {
  mixed MixedJobs 3 "$newest" "$work"
  misses_level SharedCounter 's/reply.answer() == TurnRequest.Answer.GO/reply == null/' 'addition not started'
  misses_level LevelRecorder 's/boolean isRecorded;/boolean isRecorded = true;/' 'the jobs have not run once each'
}

misses_level() { # misses_level CLASS EDIT COMPLAINT
  local version
  version=$(changed "$1" "$2")
  ! (mixed MixedJobs 1 "$newest" "$version") >"$work/level-$1.log" 2>&1 || fail "control: $1 need not record the level"
  complained "$3" "$work/level-$1.log"
}

gets_identity() { # gets_identity cluster|separate: the way in which the nodes open their stores
  upgrade_in_one_process "$1" "$1" "$work" || { tail -40 "$work/identity-$1.log"; fail "an upgrade of '$1' nodes"; }
  say "nodes: upgrade from $(short "$from") under load, $1: $(grep '^one id' "$work/identity-$1.log")"
}

upgrade_in_one_process() { # upgrade_in_one_process NAME cluster|separate VERSION
  local version paths=()
  rm -rf "$work/identity-$1"
  for version in "$from" "$3"; do
    paths+=("$(printf '%s:' "$version"/{jars,lib}/*.jar)$work/cluster")
  done
  "${java_small[@]}" -cp "$work/cluster" io.quorate.compatibility.ClusterUpgrade \
    "$work/identity-$1" "$2" "${paths[@]}" >"$work/identity-$1.log" 2>&1
}

control_nodes() { # control_nodes RELEASE
  local name
  name=$(short "$1")
  ! (mixed Mixed 40 "$1" "$early_field") >"$work/early-$name.log" 2>&1 ||
    fail "control: nobody noticed a field that $name does not know"
  complained 'malformed message at byte' "$work/early-$name.log"
  ! upgrade "control-$name" "$newer_commands" "$1" 30 ||
    fail "control: nobody noticed that a new node writes commands that $name cannot read"
  complained 'store command of version [12], [12] expected' "$work/control-$name.log" "$work/control-$name"/*.log
}

mixed() { # mixed PROGRAM SEEDS VERSION...: all versions in one cluster in the simulator
  local log version versions=()
  log=$(mktemp "$work/$1-XXX.log")
  for version in "${@:3}"; do
    versions+=("$(printf '%s:' "$version"/jars/*.jar)$work/classes/")
  done
  "${java_small[@]}" -cp "$(path_of "$work")" "io.quorate.compatibility.$1" 1 "$2" "${versions[@]}" >"$log" 2>&1 ||
    { head -20 "$log"; grep -A 30 BROKEN "$log"; fail "$1: several versions in one cluster"; }
  say "nodes: $1: $(tail -1 "$log")"
}

upgrade() { # upgrade NAME NEW OLD [PATIENCE]
  mkdir "$work/$1"
  "${java_small[@]}" -Dpatience="${4:-90}" -cp "$(path_of "$3")" io.quorate.compatibility.Upgrade \
    "$work/$1" "$(path_of "$2")" "$(path_of "$3")" >"$work/$1.log" 2>&1
}
