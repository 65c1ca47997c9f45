# Upgrades a cluster with unopened stores from the last release without a catalog. Read by run.

check_catalog() {
  local old
  old=$("$here/released" "$(grep ^0f55ed9 .ci/released)")
  javac --release 17 -d "$work/catalog" -cp "$old/jars/*:$old/lib/*" "$here"/catalog/io/quorate/compatibility/*.java
  gets_catalog upgrade "$old" "$work" || { tail -40 "$work/catalog-upgrade.log"; fail "an upgrade with unopened stores"; }
  say "nodes: $(grep '^catalog imported' "$work/catalog-upgrade.log")"
  if gets_catalog control "$old" "$old" ||
    ! grep -q 'the removal ignored an unopened store' "$work/catalog-control.log"; then
    fail "control: a removal without a catalog was not noticed"
  fi
}

gets_catalog() { # gets_catalog NAME OLD NEW
  local version paths=()
  for version in "$2" "$3"; do
    paths+=("$(printf '%s:' "$version"/{jars,lib}/*.jar)$work/catalog")
  done
  timeout 900 "${java_small[@]}" -cp "$work/catalog" io.quorate.compatibility.CatalogUpgrade \
    "$work/catalog-$1" "${paths[@]}" >"$work/catalog-$1.log" 2>&1
}
