#!/usr/bin/env bash
# Lints the Java of the Spring Boot starter, of its example and of its tests, and compiles the starter without warnings.
#
# usage: lint.sh BUILD_DIRECTORY [--write]     --write formats the files first
set -euo pipefail
tools=$(readlink -m "$1/lint/java")
cd "$(dirname "$(readlink -f "$0")")/../../.."
export MAVEN_OPTS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC ${MAVEN_OPTS:-}"

mvn --batch-mode --quiet -f tests/checks/java dependency:build-classpath "-Dmdep.outputFile=$tools/linters.txt"
mapfile -t files < <(find benchmarks/followers client/java/src client/examples/spring/src tests/conformance/spring_starter -name '*.java')
java=(java -XX:TieredStopAtLevel=1 -cp "$(cat "$tools/linters.txt")"
  --add-exports=jdk.compiler/com.sun.tools.javac.{api,code,file,parser,tree,util}"=ALL-UNNAMED")

mode=(--dry-run --set-exit-if-changed)
[ "${2:-}" != --write ] || mode=(--replace)
"${java[@]}" com.google.googlejavaformat.java.Main "${mode[@]}" "${files[@]}" ||
  { echo "Format these files with: tests/checks/java/lint.sh build --write"; exit 1; }
"${java[@]}" com.puppycrawl.tools.checkstyle.Main -c tests/checks/java/checkstyle.xml "${files[@]}"

rm -rf "$tools/starter"
mkdir "$tools/starter"
cp -r client/java/{pom.xml,src} "$tools/starter"
mvn --batch-mode --quiet -f "$tools/starter" compile -Dmaven.compiler.failOnWarning=true
