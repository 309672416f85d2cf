# shellcheck shell=bash
# ./run and ./test source this file, so that they never build in build/ at the same time.
# The lock is held until all processes have closed the descriptor 9.
mkdir -p build
exec 9>build/.lock
flock --nonblock 9 || { echo "Waiting for the build of another ./run or ./test." && flock 9; }
