# A project outside cairn's tree. It fetches cairn if CAIRN_URL is set, and uses the installed library otherwise.
cmake_minimum_required(VERSION 3.25)
project(consumer LANGUAGES CXX)

if(CAIRN_URL)
  include(FetchContent)
  FetchContent_Declare(cairn GIT_REPOSITORY ${CAIRN_URL} GIT_TAG main)
  FetchContent_MakeAvailable(cairn)
  # cairn must leave these names to the project.
  add_custom_target(unit_tests)
  set_property(GLOBAL APPEND PROPERTY JOB_POOLS compile=1)
  if(NOT TARGET cairn_client)
    message(FATAL_ERROR "The target cairn_client is missing.")
  endif()
else()
  find_package(cairn 0.1 REQUIRED)
endif()

add_executable(consumer main.cc)
target_link_libraries(consumer PRIVATE cairn::client)
