# Upgrades clusters with closed stores, and then replaces all their nodes. Read by run.
#
# The newest release is upgraded node by node. Older clusters stop all nodes: 0f55ed9, the last release without a
# catalog, and b17df8a, the last one that the handshake refuses.

check_catalog() {
  local uncatalogued refused how=rolling width=3 # These clusters mostly wait.
  uncatalogued=$("$here/released" "$(grep ^0f55ed9 .ci/released)")
  refused=$("$here/released" "$(grep ^b17df8a .ci/released)")
  javac --release 25 -d "$work/catalog" -cp "$uncatalogued/jars/*:$uncatalogued/lib/*" \
    "$here"/catalog/io/quorate/compatibility/*.java
  [ "$SCALE" = small ] || how=renewing
  each upgrades "stopped $uncatalogued" "stopped $refused" "$how $newest"
  each catalog_control \
    "unmaintained stopped $uncatalogued $uncatalogued closed stores are not maintained" \
    "lost damaged $refused $work monthly k0 is lost" \
    "admitted refused $newest $work the old node has joined"

  upgrade_cluster handshake refused "$refused" "$work" ||
    { tail -40 "$work/catalog-handshake.log"; fail "a node of $(short "$refused") is not refused"; }
  grep -m 1 -E 'upgrade all nodes to 0\.4\.0 first' "$work/catalog-handshake.log" || fail "the refusal does not name the step"
}

upgrades() { # upgrades 'HOW RELEASE'
  local how=${1%% *} old=${1#* } name
  name=$(short "$old")
  upgrade_cluster "$name" "$how" "$old" "$work" ||
    { tail -40 "$work/catalog-$name.log"; fail "a $how upgrade from $name"; }
  say "catalog: $how, from $name: $(grep '^all nodes' "$work/catalog-$name.log")"
}

catalog_control() { # catalog_control 'NAME HOW OLD NEW COMPLAINT'
  local name how old new complaint
  read -r name how old new complaint <<<"$1"
  ! upgrade_cluster "$name" "$how" "$old" "$new" 20 || fail "control: the check passed instead of reporting '$complaint'"
  complained "$complaint" "$work/catalog-$name.log"
}

upgrade_cluster() { # upgrade_cluster NAME HOW OLD NEW [PATIENCE]
  local version paths=()
  for version in "$3" "$4"; do
    paths+=("$(printf '%s:' "$version"/{jars,lib}/*.jar)$work/catalog")
  done
  timeout 900 "${java_small[@]}" -Dpatience="${5:-180}" -cp "$work/catalog" io.quorate.compatibility.CatalogUpgrade \
    "$work/catalog-$1" "${paths[@]}" "$2" >"$work/catalog-$1.log" 2>&1
}
