#!/bin/sh
# Asks the service web once a second, and says which task on which node has answered.
while true; do
  answer=$(printf 'GET / HTTP/1.0\r\n\r\n' | nc -w 5 web 80 | sed -n 's/.* from \(.*\) on \(.*\)/\1 from \2/p')
  echo "worker on $NODE got an answer: $answer"
  sleep 1
done
