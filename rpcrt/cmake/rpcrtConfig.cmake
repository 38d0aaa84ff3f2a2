# find_package(rpcrt) gives a target for each library, and a function:
#
#   rpcrt::rpcrt  rpcrt::admin  rpcrt::actor  rpcrt::http
#   rpcrt_generate(TARGET target PROTOS file.proto...
#                  [IMPORT_DIRS folder...] [OPTIONS option...])
#
# and one for each service whose client library is installed, as rpcrt::kv. Set
# rpcrt_USE_STATIC_LIBS before to have rpcrt inside of what links them.

get_filename_component(_rpcrt_lib "${CMAKE_CURRENT_LIST_FILE}" REALPATH)
get_filename_component(_rpcrt_lib "${_rpcrt_lib}/../../.." ABSOLUTE)
get_filename_component(_rpcrt_prefix "@PREFIX@" ABSOLUTE BASE_DIR "${_rpcrt_lib}")
set(rpcrt_PLUGIN "${_rpcrt_prefix}/bin/protoc-gen-rpcrt")
set(rpcrt_PROTO_DIR "${_rpcrt_prefix}/include")

find_path(rpcrt_PROTOBUF_C_INCLUDE_DIR protobuf-c/protobuf-c.h)
find_library(rpcrt_PROTOBUF_C_LIBRARY protobuf-c)
mark_as_advanced(rpcrt_PROTOBUF_C_INCLUDE_DIR rpcrt_PROTOBUF_C_LIBRARY)
if(NOT rpcrt_PROTOBUF_C_INCLUDE_DIR OR NOT rpcrt_PROTOBUF_C_LIBRARY)
  set(rpcrt_FOUND FALSE)
  set(rpcrt_NOT_FOUND_MESSAGE "it needs protobuf-c (libprotobuf-c-dev)")
  return()
endif()

# _rpcrt_library(NAME FILE INCLUDE_DIR LINKED [LINKED_BY_STATIC...])
function(_rpcrt_library name file include linked)
  if(TARGET rpcrt::${name})
    return()
  endif()
  set(path "${_rpcrt_lib}/lib${file}")
  if(EXISTS "${path}.so" AND NOT rpcrt_USE_STATIC_LIBS)
    add_library(rpcrt::${name} SHARED IMPORTED)
    set(path "${path}.so")
  else()
    add_library(rpcrt::${name} STATIC IMPORTED)
    set(path "${path}.a")
    list(APPEND linked ${ARGN})
  endif()
  set_target_properties(rpcrt::${name} PROPERTIES
    IMPORTED_LOCATION "${path}"
    INTERFACE_INCLUDE_DIRECTORIES "${include}"
    INTERFACE_LINK_LIBRARIES "${linked}")
endfunction()

_rpcrt_library(wkt rpcrt-wkt "${_rpcrt_prefix}/include/rpcrt-wkt;${rpcrt_PROTOBUF_C_INCLUDE_DIR}"
  "${rpcrt_PROTOBUF_C_LIBRARY}")
_rpcrt_library(rpcrt rpcrt "${_rpcrt_prefix}/include" rpcrt::wkt
  @TLS_LIBS@ -pthread ${CMAKE_DL_LIBS})
_rpcrt_library(admin rpcrt-admin "" rpcrt::rpcrt)
_rpcrt_library(actor rpcrt-actor "" rpcrt::rpcrt)
if(NOT "@HTTP@" STREQUAL "no")
  _rpcrt_library(http rpcrt-http "" rpcrt::rpcrt @HTTP_LIBS@)
endif()
file(GLOB _rpcrt_clients RELATIVE "${_rpcrt_prefix}/include" "${_rpcrt_prefix}/include/rpcrt-*")
list(REMOVE_ITEM _rpcrt_clients rpcrt-wkt)
foreach(_rpcrt_client IN LISTS _rpcrt_clients)
  string(REPLACE rpcrt- "" _rpcrt_name "${_rpcrt_client}")
  _rpcrt_library("${_rpcrt_name}" "${_rpcrt_client}" "${_rpcrt_prefix}/include/${_rpcrt_client}"
    rpcrt::rpcrt)
endforeach()

# Have protoc write the C code of some .proto files, and compile it into a target, which
# others may link. IMPORT_DIRS is where imports are looked for, and what names begin
# below; without it that is the current source folder. OPTIONS are the plugin's.
function(rpcrt_generate)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" TARGET "PROTOS;IMPORT_DIRS;OPTIONS")
  if(NOT TARGET "${arg_TARGET}" OR NOT arg_PROTOS OR arg_UNPARSED_ARGUMENTS)
    message(FATAL_ERROR "rpcrt_generate(TARGET target PROTOS file.proto... "
      "[IMPORT_DIRS folder...] [OPTIONS option...]): '${arg_TARGET}' must be a target")
  endif()
  get_property(languages GLOBAL PROPERTY ENABLED_LANGUAGES)
  if(NOT C IN_LIST languages)
    message(FATAL_ERROR "rpcrt_generate: what it writes is C: name C in project()")
  endif()
  find_program(rpcrt_PROTOC protoc)
  if(NOT rpcrt_PROTOC)
    message(FATAL_ERROR "rpcrt_generate: needs protoc (protobuf-compiler)")
  endif()
  if(NOT arg_IMPORT_DIRS)
    set(arg_IMPORT_DIRS "${CMAKE_CURRENT_SOURCE_DIR}")
  endif()

  set(out "${CMAKE_CURRENT_BINARY_DIR}/rpcrt/${arg_TARGET}")
  file(MAKE_DIRECTORY "${out}")
  set(command "${rpcrt_PROTOC}" "--plugin=protoc-gen-rpcrt=${rpcrt_PLUGIN}" "--rpcrt_out=${out}")
  foreach(option IN LISTS arg_OPTIONS)
    list(APPEND command "--rpcrt_opt=${option}")
  endforeach()
  set(folders)
  foreach(folder IN LISTS arg_IMPORT_DIRS)
    get_filename_component(folder "${folder}" ABSOLUTE)
    list(APPEND folders "${folder}")
    list(APPEND command "-I${folder}")
  endforeach()
  list(APPEND command "-I${rpcrt_PROTO_DIR}")
  set(parts pb-c rpc client server)
  if(actors IN_LIST arg_OPTIONS)
    list(APPEND parts actor)
  endif()

  set(protos)
  foreach(proto IN LISTS arg_PROTOS)
    get_filename_component(proto "${proto}" ABSOLUTE)
    list(APPEND protos "${proto}")
  endforeach()
  foreach(proto IN LISTS protos)
    set(stem)
    foreach(folder IN LISTS folders)
      string(FIND "${proto}" "${folder}/" place)
      if(place EQUAL 0 AND NOT stem)
        file(RELATIVE_PATH stem "${folder}" "${proto}")
        string(REGEX REPLACE "\\.proto$" "" stem "${stem}")
      endif()
    endforeach()
    if(NOT stem)
      message(FATAL_ERROR "rpcrt_generate: ${proto} is below none of IMPORT_DIRS")
    endif()
    set(written)
    foreach(part IN LISTS parts)
      list(APPEND written "${out}/${stem}.${part}.c" "${out}/${stem}.${part}.h")
    endforeach()
    add_custom_command(OUTPUT ${written}
      COMMAND ${command} "${proto}"
      DEPENDS ${protos} "${rpcrt_PLUGIN}"
      COMMENT "Generating C code of ${stem}.proto"
      VERBATIM)
    target_sources("${arg_TARGET}" PRIVATE ${written})
  endforeach()
  # As properties, since a target's libraries are named either with or without PUBLIC.
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY INCLUDE_DIRECTORIES "${out}")
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY INTERFACE_INCLUDE_DIRECTORIES "${out}")
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY LINK_LIBRARIES rpcrt::rpcrt)
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY INTERFACE_LINK_LIBRARIES rpcrt::rpcrt)
endfunction()
