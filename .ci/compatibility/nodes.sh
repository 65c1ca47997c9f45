# Runs released and new nodes in one cluster, while it is upgraded and put back. Read by run.

check_nodes() {
  local release from name chosen=("${older[@]}" "$newest") tables=()
  for release in "${chosen[@]}"; do
    say "nodes: with $(short "$release")"
    [[ " ${with_tables[*]} " != *" $release "* ]] || tables+=("$(with_intact_cuts "$release")")
  done

  # In the simulator, a node draws its version at every start.
  mixed Mixed 40 "${chosen[@]}" "$work"
  mixed MixedTables 3 "${tables[@]}" "$work"
  check_chains

  # Each node of a cluster of two releases is upgraded and put back under load.
  for release in "${older[@]:-$newest}"; do
    name=nodes-$(short "$release")
    upgrade "$name" "$work" "$release" "$newest" || { tail -40 "$work/$name.log"; fail "an upgrade under load"; }
    say "nodes: three of $(short "$release") and $(short "$newest") under load, one after the other"
    cat "$work/$name.log"
  done

  for from in "${with_cluster[@]}"; do
    each gets_identity cluster separate
    if [ "$(short "$from")" = 4aa5a81 ]; then # Only its clusters have no id.
      ! upgrade_in_one_process control cluster "$from" 20 || fail "control: nodes without an id were not noticed"
      complained 'the nodes do not have one id' "$work/identity-control.log"
    fi
  done

  # A field that released nodes do not know, and log entries that they cannot read.
  early_field=$(changed consensus MessageCodec \
    's/varint(m.round());/varint(m.round()).int8(7);/; s/in.varint(), Entry.readAll(in)/in.varint() + 0 * in.uint8(), Entry.readAll(in)/')
  newer_commands=$(changed consensus StoreCommand 's/int VERSION = 1;/int VERSION = 2;/')
  control_nodes "$newest"
}

# The leader of a large group sends its entries along chains of followers, whose versions change meanwhile.
check_chains() {
  local direct
  javac --release 17 -d "$work/classes" -cp "$(path_of "$newest")" "$here"/chains/io/quorate/compatibility/*.java
  mixed MixedChains 2 "$newest" "$work"
  direct=$(changed consensus ChainRouter 's/MIN_MEMBERS = 6;/MIN_MEMBERS = 60;/')
  ! (mixed MixedChains 1 "$newest" "$direct") >"$work/direct.log" 2>&1 || fail "control: a group without chains has passed"
  complained 'no chains have formed' "$work/direct.log"
}

# A node of 8c4e70f overwrites a saved cut if a slot arrives late, even in a cluster of its own release. Any change of
# timing can make a seed hit that fault, so this copy has the correction of e35e56a. Messages and formats are unchanged.
with_intact_cuts() { # with_intact_cuts RELEASE: prints the folder of a version
  local source=replication/src/main/java/io/quorate/replication/parameters/rows/CutSaver.java
  [ "$(short "$1")" = 8c4e70f ] || { echo "$1"; return; }
  git show "8c4e70f:$source" >"$work/CutSaver.java"
  edited "$1" replication "$work/CutSaver.java" \
    's/if (writer.isPresent() && /if (finished(id).isPresent()) { slot.cut(id); return; } &/'
}

gets_identity() { # gets_identity cluster|separate: the way in which the nodes open their stores
  upgrade_in_one_process "$1" "$1" "$work" || { tail -40 "$work/identity-$1.log"; fail "an upgrade of '$1' nodes"; }
  say "nodes: upgrade from $(short "$from") under load, $1: $(grep '^one id' "$work/identity-$1.log")"
}

upgrade_in_one_process() { # upgrade_in_one_process NAME cluster|separate VERSION [PATIENCE]
  local version paths=()
  rm -rf "$work/identity-$1"
  for version in "$from" "$3"; do
    paths+=("$(printf '%s:' "$version"/{jars,lib}/*.jar)$work/cluster")
  done
  "${java_small[@]}" -Dpatience="${4:-90}" -cp "$work/cluster" io.quorate.compatibility.ClusterUpgrade \
    "$work/identity-$1" "$2" "${paths[@]}" >"$work/identity-$1.log" 2>&1
}

control_nodes() { # control_nodes RELEASE
  local name
  name=$(short "$1")
  ! (mixed Mixed 40 "$1" "$early_field") >"$work/early-$name.log" 2>&1 ||
    fail "control: nobody noticed a field that $name does not know"
  complained 'malformed message at byte' "$work/early-$name.log"
  ! upgrade "control-$name" "$newer_commands" "$1" "$1" 30 ||
    fail "control: nobody noticed that a new node writes commands that $name cannot read"
  complained 'store command of version [12], [12] expected' "$work/control-$name.log" "$work/control-$name"/*.log
}

mixed() { # mixed PROGRAM SEEDS VERSION...: all versions in one cluster in the simulator
  local log version versions=()
  log=$(mktemp "$work/$1-XXX.log")
  for version in "${@:3}"; do
    versions+=("$(printf '%s:' "$version"/jars/quorate-{consensus,replication,core}.jar)$work/classes/:$work/tables/")
  done
  "${java_small[@]}" -cp "$(path_of "$work")" "io.quorate.compatibility.$1" 1 "$2" "${versions[@]}" >"$log" 2>&1 ||
    { head -20 "$log"; grep -A 30 BROKEN "$log"; fail "$1: several versions in one cluster"; }
  say "nodes: $1: $(tail -1 "$log")"
}

upgrade() { # upgrade NAME NEW OLDER NEWEST [PATIENCE]
  mkdir "$work/$1"
  "${java_small[@]}" -Dpatience="${5:-90}" -cp "$(path_of "$3")" io.quorate.compatibility.Upgrade \
    "$work/$1" "$(path_of "$2")" "$(path_of "$3")" "$(path_of "$4")" >"$work/$1.log" 2>&1
}
