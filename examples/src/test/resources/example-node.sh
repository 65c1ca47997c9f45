#!/usr/bin/env bash
# Operates example nodes with the command line. OperatingGuideTest runs this session, and checks the
# output of each command that ends with a comment "prints".

members=n1=127.0.0.1:7101,n2=127.0.0.1:7102,n3=127.0.0.1:7103
export QUORATE_ADDRESS=127.0.0.1:7101

quorate() { java -jar consensus/adapters/cli/target/quorate-cli.jar "$@"; }
node() { # node ID ARGUMENTS: starts a node in the background, its output in ID.log
  java -Xmx256m -jar examples/target/examples.jar node --id "$1" --dir "$1" --cluster $members "${@:2}" >> "$1.log" 2>&1 &
  echo $! > "$1.pid"
}
stop() { kill "$(cat "$1.pid")"; while kill -0 "$(cat "$1.pid")" 2> /dev/null; do sleep 0.1; done; }
ask() { until curl -sf "$@"; do sleep 0.5; done; }

# Start
node n1 --listen 127.0.0.1:7101 --http 127.0.0.1:8101
node n2 --listen 127.0.0.1:7102 --http 127.0.0.1:8102
node n3 --listen 127.0.0.1:7103 --http 127.0.0.1:8103
ask 127.0.0.1:8101/ready
ask -X PUT -d hello 127.0.0.1:8101/strong/greeting
ask -X PUT -d 1815 127.0.0.1:8102/quorum/ada
ask -X PUT -d today 127.0.0.1:8103/eventual/seen

# Replace a node; "quorate add" and "quorate remove" work in the same way
node n4 --listen 127.0.0.1:7104 --http 127.0.0.1:8104 --join
ask 127.0.0.1:8104/live
quorate replace n3 n4 --execute
stop n3
ask 127.0.0.1:8104/quorum/ada # prints 1815
ask 127.0.0.1:8104/eventual/seen # prints today

# Back up and restore
quorate backup nodes.backup
for key in strong/greeting quorum/ada eventual/seen; do ask -X PUT -d mistake 127.0.0.1:8101/$key; done
quorate restore nodes.backup --replace --execute
ask 127.0.0.1:8102/strong/greeting # prints hello
ask 127.0.0.1:8102/quorum/ada # prints 1815
until [ "$(ask 127.0.0.1:8101/eventual/seen)" = today ]; do sleep 0.5; done

# Recover when a majority is lost
kill -9 "$(cat n2.pid)" "$(cat n4.pid)"
rm -r n2 n4
stop n1
quorate recover n1 --execute
node n1 --listen 127.0.0.1:7101 --http 127.0.0.1:8101
ask 127.0.0.1:8101/strong/greeting # prints hello
node n2 --listen 127.0.0.1:7102 --http 127.0.0.1:8102
node n4 --listen 127.0.0.1:7104 --http 127.0.0.1:8104 --join
ask 127.0.0.1:8102/strong/greeting
ask 127.0.0.1:8104/eventual/seen # prints today
until curl -sf 127.0.0.1:8104/quorum/ada; do quorate accept-loss quorum --execute || sleep 1; done
ask 127.0.0.1:8102/quorum/ada # prints 1815
