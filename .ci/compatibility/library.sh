# Finds the modules of the library in a source tree of any release. Read by run and released.

library_modules() { # library_modules TREE
  local module
  for module in core{,/topics,/simulator,/swim} partitioning resilience{,/serving} consensus replication{,/training,/models}; do
    [ ! -f "$1/$module/pom.xml" ] || echo "$module"
  done
}

# Each jar is named after the folder of its module.
copy_library() { # copy_library BUILT_TREE FOLDER
  local module version
  version=$(sed -n 's#^  <version>\(.*\)</version>#\1#p' "$1/pom.xml")
  mkdir "$2"
  for module in $(library_modules "$1"); do
    cp "$1/$module/target"/quorate-*-"$version.jar" "$2/quorate-${module##*/}.jar"
  done
}
