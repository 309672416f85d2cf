# Installs one file of deploy/. These files name the paths of the Debian packages, which this script replaces with the
# paths under the prefix. It runs during the installation, because `cmake --install --prefix` can change the prefix.
# CairnInstall.cmake sets the variables.
cmake_policy(VERSION 3.25)

# CMake removes the trailing slash of the prefix, so the root folder is the empty string.
get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)

# These are the special cases of GNUInstallDirs.
if(NOT IS_ABSOLUTE "${sysconfdir}")
  if(prefix STREQUAL "/usr")
    set(sysconfdir "/${sysconfdir}")
  elseif(prefix MATCHES "^/opt/")
    set(sysconfdir "/${sysconfdir}${prefix}")
  endif()
endif()
set(unitdir lib/systemd/system)
foreach(folder bindir datadir sysconfdir unitdir)
  cmake_path(ABSOLUTE_PATH ${folder} BASE_DIRECTORY "${prefix}")
endforeach()

cmake_path(GET source FILENAME name)
if(kind STREQUAL "unit")
  set(destination "${unitdir}")
elseif(kind STREQUAL "settings")
  set(destination "${sysconfdir}/cairn")
else()
  set(destination "${datadir}/cairn")
endif()
set(target "$ENV{DESTDIR}${destination}/${name}")
if(kind STREQUAL "settings" AND EXISTS "${target}")
  message(STATUS "Keeping: ${target}")
  return()
endif()

file(READ "${source}" text)
string(REPLACE "/usr/bin/" "@bindir@/" text "${text}")
string(REPLACE "/usr/share/" "@datadir@/" text "${text}")
string(REPLACE "/etc/cairn/" "@sysconfdir@/cairn/" text "${text}")
string(CONFIGURE "${text}" text @ONLY)

message(STATUS "Installing: ${target}")
file(WRITE "${target}" "${text}")
file(CHMOD "${target}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${destination}/${name}")
