# Upgrades clusters with closed stores, from the last release without a catalog, from the last one that left
# closed stores alone, and from the newest one. Read by run.

check_catalog() {
  local old unmaintained
  unmaintained=$("$here/released" "$(grep ^3244aec .ci/released)")
  old=$unmaintained
  [ "$SCALE" = small ] || old=$("$here/released" "$(grep ^0f55ed9 .ci/released)")
  javac --release 17 -d "$work/catalog" -cp "$old/jars/*:$old/lib/*" "$here"/catalog/io/quorate/compatibility/*.java
  if [ "$SCALE" = full ]; then
    gets_catalog import import "$old" "$work" || { tail -40 "$work/catalog-import.log"; fail "an upgrade to a catalog"; }
    say "nodes: $(grep '^catalog imported' "$work/catalog-import.log")"
    gets_catalog newest renew "$newest" "$work" ||
      { tail -40 "$work/catalog-newest.log"; fail "an upgrade from $(short "$newest") with closed stores"; }
    say "nodes: from $(short "$newest"): $(grep '^all nodes replaced' "$work/catalog-newest.log")"
  fi
  gets_catalog renew renew "$unmaintained" "$work" ||
    { tail -40 "$work/catalog-renew.log"; fail "an upgrade with closed stores, and the replacement of all nodes"; }
  say "nodes: $(grep '^all nodes replaced' "$work/catalog-renew.log")"
  if gets_catalog control renew "$unmaintained" "$unmaintained" ||
    ! grep -q 'closed stores are not maintained' "$work/catalog-control.log"; then
    fail "control: closed stores without maintenance were not noticed"
  fi
}

gets_catalog() { # gets_catalog NAME import|renew OLD NEW
  local version paths=()
  for version in "$3" "$4"; do
    paths+=("$(printf '%s:' "$version"/{jars,lib}/*.jar)$work/catalog")
  done
  timeout 900 "${java_small[@]}" -cp "$work/catalog" io.quorate.compatibility.CatalogUpgrade \
    "$work/catalog-$1" "${paths[@]}" "$2" >"$work/catalog-$1.log" 2>&1
}
