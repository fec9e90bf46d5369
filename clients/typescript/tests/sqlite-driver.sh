#!/bin/sh
# Compiles better-sqlite3 outside node_modules, where `npm ci` would delete it.
set -eu
folder=$(dirname "$0")/../../.build/drivers
mkdir -p "$folder"
cd "$folder"

loads() { node -e 'new (require("./node_modules/better-sqlite3"))(":memory:")'; }

# npm 12 skips the install script of a package that is not listed here, and still succeeds.
echo '{ "allowScripts": { "better-sqlite3": true } }' >package.json
export CFLAGS=-O0 CXXFLAGS=-O0
# Version 13 needs Node.js 22.
npm install --silent --no-save --prefix . better-sqlite3@12
# `npm install` keeps a copy that was never compiled, or was compiled for another version of Node.js.
loads 2>/dev/null || { npm rebuild --silent --prefix . better-sqlite3 && loads; }
