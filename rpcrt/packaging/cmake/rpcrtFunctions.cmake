# The functions that find_package(rpcrt) and rpcrt/CMakeLists.txt share.

# Add the imported target rpcrt::NAME, unless it exists. FILE is a static or a shared library, and
# LINKED is what its users link too. Only a static library passes on LINKED_IF_STATIC.
#   _rpcrt_library(NAME FILE INCLUDE_DIRS LINKED [LINKED_IF_STATIC...])
function(_rpcrt_library name file include linked)
  if(TARGET rpcrt::${name})
    return()
  endif()
  if(file MATCHES "\\.a$")
    add_library(rpcrt::${name} STATIC IMPORTED)
    list(APPEND linked ${ARGN})
  else()
    add_library(rpcrt::${name} SHARED IMPORTED)
  endif()
  set_target_properties(rpcrt::${name} PROPERTIES
    IMPORTED_LOCATION "${file}"
    INTERFACE_INCLUDE_DIRECTORIES "${include}"
    INTERFACE_LINK_LIBRARIES "${linked}")
endfunction()

# Add a target for each of rpcrt's own libraries in the folder LIB. SUFFIX ends their file names,
# as ".a" does. The well-known types are always static, and librpcrt-http is left out if HTTP is off.
function(_rpcrt_libraries)
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "LIB;SUFFIX;HTTP"
    "INCLUDE;WKT_INCLUDE;PROTOBUF_C;TLS_LIBS;HTTP_LIBS")
  set(stem "${arg_LIB}/librpcrt")
  _rpcrt_library(wkt "${stem}-wkt.a" "${arg_WKT_INCLUDE}" "${arg_PROTOBUF_C}")
  _rpcrt_library(rpcrt "${stem}${arg_SUFFIX}" "${arg_INCLUDE}" rpcrt::wkt
    ${arg_TLS_LIBS} -pthread ${CMAKE_DL_LIBS})
  _rpcrt_library(admin "${stem}-admin${arg_SUFFIX}" "" rpcrt::rpcrt)
  _rpcrt_library(actor "${stem}-actor${arg_SUFFIX}" "" rpcrt::rpcrt)
  if(arg_HTTP)
    _rpcrt_library(http "${stem}-http${arg_SUFFIX}" "" rpcrt::rpcrt ${arg_HTTP_LIBS})
  endif()
endfunction()

# Generate the C code of .proto files, and compile it into a target, which other targets can link.
# IMPORT_DIRS is the import path, by default the current source folder. OPTIONS go to the plugin.
# The variables rpcrt_PLUGIN and rpcrt_PROTO_DIR name the plugin and rpcrt's own import path, and
# rpcrt_GOOGLEAPIS_DIR has rpcrt's versions of google/api/*.proto.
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
  if(NOT rpcrt_PLUGIN)
    message(FATAL_ERROR "rpcrt_generate: cross-compiling needs a protoc-gen-rpcrt that runs on "
      "this machine. Put one on the PATH, or name it with -Drpcrt_HOST_PLUGIN=FILE.")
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
  # protoc searches its own include folder last, but a user's google/api there must win too.
  get_filename_component(protoc_include "${rpcrt_PROTOC}/../../include" ABSOLUTE)
  if(EXISTS "${protoc_include}/google/api")
    list(APPEND command "-I${protoc_include}")
  endif()
  list(APPEND command "-I${rpcrt_GOOGLEAPIS_DIR}")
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
  # Set the properties directly. target_link_libraries() must be used either always with or always
  # without keywords such as PUBLIC, and the project may have chosen either form.
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY INCLUDE_DIRECTORIES "${out}")
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY INTERFACE_INCLUDE_DIRECTORIES "${out}")
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY LINK_LIBRARIES rpcrt::rpcrt)
  set_property(TARGET "${arg_TARGET}" APPEND PROPERTY INTERFACE_LINK_LIBRARIES rpcrt::rpcrt)
endfunction()
