#!/bin/bash
# PROTOCOL/ADDRESS/PORT…: sends a packet to each. Twice, since the first packet to a neighbour may be lost.
for _ in 1 2; do
  for target; do
    if [[ $target = udp/* ]]; then send='echo'; else send=':'; fi
    timeout 2 bash -c "$send >/dev/$target" 2>/dev/null &
  done
  wait
  sleep 0.3
done
