# usage: cmake -DRELEASE=0.1.0 -DSOURCE=folder -DOUTPUT=folder -P write_version.cmake
#
# Writes version.cc for the programs, version.cmake for the packages, and version.d with the files that they depend on.
#
#   Source                           Programs                       Debian packages
#   a commit, or its `git archive`   0.1.0+20261225.0e30aae         0.1.0+20261225.214501.1.0e30aae
#   with changes to tracked files    0.1.0+20261225.0e30aae.dirty   0.1.0+20261225.214501.1.0e30aae.dirty
#   anything else                    0.1.0+unknown                  0.1.0+0.unknown
#
# The date and the time are those of the commit, in UTC. The number after the time orders commits of the same second,
# which a rebase makes. An archive has no history, so its number is always 1.
cmake_minimum_required(VERSION 3.25)

# git(VARIABLE argument...): sets VARIABLE to the output, which is empty if git fails or is not installed.
function(git variable)
  execute_process(COMMAND git --no-optional-locks -c core.quotePath=false -c log.showSignature=false ${ARGN}
    WORKING_DIRECTORY ${SOURCE} OUTPUT_VARIABLE output OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  set(${variable} "${output}" PARENT_SCOPE)
endfunction()

# `git archive` writes the time and the hash of the commit into this file (.gitattributes).
set(inputs cmake/archived_commit.txt)
file(STRINGS ${SOURCE}/${inputs} commit)
set(position 1)
set(suffix "")

# Without this condition, git would describe a repository that merely contains the source folder.
if(EXISTS ${SOURCE}/.git AND NOT commit MATCHES "^[0-9]")
  git(commit log -1 "--format=%ct %H")
  if(commit MATCHES "^([0-9]+) ")
    git(position rev-list --count --max-age=${CMAKE_MATCH_1} HEAD)
    git(changes status --porcelain --untracked-files=no)
    if(NOT changes STREQUAL "")
      set(suffix .dirty)
    endif()
    git(tracked ls-files)
    git(branch rev-parse --symbolic-full-name HEAD)
    git(state rev-parse --git-path HEAD --git-path index --git-path ${branch})
    # The file of a packed branch does not exist. The build then runs this script every time.
    string(REPLACE "\n" ";" inputs "${state}\n${tracked}")
  else()
    list(APPEND inputs .git/unreadable) # No such file exists, so the next build tries again.
  endif()
endif()

if(commit MATCHES "^([0-9]+) ([0-9a-f]+)$")
  set(ENV{SOURCE_DATE_EPOCH} ${CMAKE_MATCH_1}) # string(TIMESTAMP) then formats this time.
  string(SUBSTRING ${CMAKE_MATCH_2} 0 7 hash)
  string(TIMESTAMP date %Y%m%d UTC)
  string(TIMESTAMP time %H%M%S UTC)
  set(version ${RELEASE}+${date}.${hash}${suffix})
  set(package_version ${RELEASE}+${date}.${time}.${position}.${hash}${suffix})
else()
  set(version ${RELEASE}+unknown)
  set(package_version ${RELEASE}+0.unknown)
endif()

configure_file(${CMAKE_CURRENT_LIST_DIR}/../common/version.cc.in ${OUTPUT}/version.cc @ONLY)
file(CONFIGURE OUTPUT ${OUTPUT}/version.cmake CONTENT "set(cairn_package_version ${package_version})\n")

string(REPLACE " " "\\ " rule "${OUTPUT}/version.cc:")
foreach(input IN LISTS inputs)
  cmake_path(ABSOLUTE_PATH input BASE_DIRECTORY ${SOURCE})
  string(REGEX REPLACE "([ #])" "\\\\\\1" input "${input}")
  string(APPEND rule " \\\n  ${input}")
endforeach()
file(WRITE ${OUTPUT}/version.d "${rule}\n")
