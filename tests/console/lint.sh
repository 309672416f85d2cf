#!/usr/bin/env bash
# Checks the console's types with tsc, and its style and format with Biome. npm works on a copy in FOLDER.
# With --write, Biome formats the source and applies its safe fixes first.
set -euo pipefail

folder=${1:?usage: lint.sh FOLDER [--write]}
web=$(readlink -f "$(dirname "$0")/../../server/api/console/web")
mkdir -p "$folder"
cd "$folder"
if ! cmp -s "$web/package-lock.json" installed-lock.json; then
  cp "$web"/package{,-lock}.json .
  flock --shared --close "${CAIRN_UNTIMED:-/dev/null}" \
    npm ci --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel=error
  cp package-lock.json installed-lock.json
fi
PATH=$PWD/node_modules/.bin:$PATH

(cd "$web" && biome check --error-on-warnings "${@:2}")
rm -rf src
cp -r "$web/src" "$web/tsconfig.json" .
tsc
