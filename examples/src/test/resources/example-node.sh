#!/usr/bin/env bash
# Operates example nodes as their --help describes. OperatingGuideTest runs this session, and checks
# the output of each command that ends with a comment "prints".

node() { # node ID ARGUMENTS: starts a node in the background, its output in ID.log
  java -Xmx256m -jar examples/target/examples.jar node --id "$1" --dir "$1" "${@:2}" >> "$1.log" 2>&1 &
  echo $! > "$1.pid"
}
stop() { kill "$(cat "$1.pid")"; while kill -0 "$(cat "$1.pid")" 2> /dev/null; do sleep 0.1; done; }
ready() { until curl -sf -o /dev/null "$1/ready"; do sleep 0.5; done; }

# Start
members=n1=127.0.0.1:7101,n2=127.0.0.1:7102,n3=127.0.0.1:7103
node n1 --listen 127.0.0.1:7101 --http 127.0.0.1:8101 --cluster $members
node n2 --listen 127.0.0.1:7102 --http 127.0.0.1:8102 --cluster $members
node n3 --listen 127.0.0.1:7103 --http 127.0.0.1:8103 --cluster $members
ready 127.0.0.1:8101
curl -s -X PUT -d hello 127.0.0.1:8101/strong/greeting
curl -s -X PUT -d 1815 127.0.0.1:8102/quorum/ada
curl -s 127.0.0.1:8103/strong/greeting # prints hello

# Add a node
node n4 --listen 127.0.0.1:7104 --http 127.0.0.1:8104 --join 127.0.0.1:8101
until grep -q 'join done' n4.log; do sleep 0.5; done
curl -s 127.0.0.1:8104/quorum/ada # prints 1815

# Remove a node
phase() { curl -s 127.0.0.1:8101/cluster | grep -o "\"$1\":{[^}]*}" | grep -o '"phase":"[a-z]*"'; }
until phase n3 | grep -q member; do sleep 0.5; done
curl -s -X DELETE 127.0.0.1:8101/cluster/n3
until phase n3 | grep -q removed; do sleep 0.5; done
stop n3

# Move a node to another address
stop n2
node n2 --listen 127.0.0.1:7112 --http 127.0.0.1:8102 --cluster $members
ready 127.0.0.1:8102
curl -s 127.0.0.1:8102/strong/greeting # prints hello

# Replace a disk
stop n2
rm -r n2
node n2 --listen 127.0.0.1:7112 --http 127.0.0.1:8102 --cluster $members
ready 127.0.0.1:8102
curl -s '127.0.0.1:8102/quorum/ada?consistency=linearizable' # prints 1815

# Back up and restore
curl -sf -o profiles.backup 127.0.0.1:8101/backup/quorum
node other --listen 127.0.0.1:7105 --http 127.0.0.1:8105 --cluster other=127.0.0.1:7105
ready 127.0.0.1:8105
curl -sf -T profiles.backup 127.0.0.1:8105/backup/quorum # prints 1 keys
curl -s 127.0.0.1:8105/quorum/ada # prints 1815
stop other

# Recover when a majority is lost
kill -9 "$(cat n2.pid)" "$(cat n4.pid)"
rm -r n2 n4
curl -sf -X PUT -d n1 127.0.0.1:8101/recovery/members
until curl -sf 127.0.0.1:8101/strong/greeting; do sleep 0.5; done

node n2 --listen 127.0.0.1:7102 --http 127.0.0.1:8102 --join 127.0.0.1:8101
node n4 --listen 127.0.0.1:7104 --http 127.0.0.1:8104 --join 127.0.0.1:8101
ready 127.0.0.1:8102
ready 127.0.0.1:8104
curl -sf -X PUT 127.0.0.1:8102/recovery/keys
curl -sf -X PUT 127.0.0.1:8104/recovery/keys
curl -s 127.0.0.1:8102/quorum/ada # prints 1815
