#!/bin/sh
# Substitutes for the programs through which a package starts and enables its service. install-packages.sh links to
# this file under their names. A new service is recorded as disabled, so an upgrade does not enable it either.
program=${0##*/}
case $program in
  deb-systemd-helper) before=enable after=update-state ;;
  update-rc.d) before=defaults after=defaults-disabled ;;
  *) exit 0 ;;
esac
for argument; do
  [ "$argument" != "$before" ] || argument=$after
  shift
  set -- "$@" "$argument"
done
PATH=/usr/sbin:/usr/bin:/sbin:/bin
exec "$program" "$@"
