#!/bin/sh
# In two seconds, somebody pulls the plug of the bank, and puts it in again:
#   restart.sh PROCESS
echo 'the bank will be restarted'
sleep 2
kill -9 "$1"
while grep -qs ') [^Z] ' "/proc/$1"/task/*/stat; do # it has its socket until its last thread ends
    sleep 0.01
done
exec bank >new.log
