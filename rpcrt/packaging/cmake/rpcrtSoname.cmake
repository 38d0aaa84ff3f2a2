# Put a checksum of a shipped library's schema into its soname, so that an upgrade leaves old programs their
# file. rpcrtFunctions.cmake includes this file.
#
# CMake must know the file names while it configures, or its exports, bundles and components would be wrong.
# So the checksum comes from the .proto files, and not from the generated headers, as it does with make.

cmake_policy(VERSION 4.4)

# Count `protos`, their imports and the plugin's `options` towards the soname of a shared library. `stems` are
# the files' import names, and `command` is protoc's.
function(_rpcrt_add_to_soname target protos stems command options)
  get_property(type TARGET "${target}" PROPERTY TYPE)
  if(NOT type STREQUAL "SHARED_LIBRARY")
    return()
  endif()
  _rpcrt_read_imports(lines "${target}" "${protos}" "${command}" "${options}")
  string(REPLACE "," ";" words "${options}")
  set(files "")
  foreach(line IN LISTS lines)
    string(SUBSTRING "${line}" 1 -1 path)
    cmake_path(IS_PREFIX rpcrt_GOOGLEAPIS_DIR "${path}" is_ours)
    if(line MATCHES "^=")
      list(APPEND words "${path}")
    # An upgrade of rpcrt or protoc must not change the soname, so their files don't count.
    elseif(line MATCHES "^[-+].*\\.proto$" AND NOT is_ours AND
        NOT path MATCHES "/(rpcrt/v1/options|protobuf-c/protobuf-c|google/protobuf/.*)\\.proto$")
      list(APPEND files "${path}")
    endif()
  endforeach()
  _rpcrt_built_files(built ${files})
  list(REMOVE_ITEM files ${built})
  get_property(is_known TARGET "${target}" PROPERTY _rpcrt_words SET)
  if(NOT is_known)
    cmake_language(EVAL CODE "cmake_language(DEFER DIRECTORY [[${CMAKE_SOURCE_DIR}]] CALL _rpcrt_set_soname ${target})")
  endif()
  set_property(TARGET "${target}" APPEND PROPERTY _rpcrt_words ${stems} ${words})
  set_property(TARGET "${target}" APPEND PROPERTY _rpcrt_files ${files})
endfunction()

# Append the checksum to a library's VERSION and SOVERSION. Run once the whole project has been read.
function(_rpcrt_set_soname target)
  foreach(property VERSION SOVERSION NO_SONAME _rpcrt_files _rpcrt_words)
    get_property(value TARGET "${target}" PROPERTY ${property})
    set(its_${property} "${value}")
  endforeach()
  if(its_NO_SONAME OR "${its_VERSION}${its_SOVERSION}" STREQUAL "")
    return()
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${its__rpcrt_files})
  # The lists may be too long for arguments.
  set(listing "${CMAKE_BINARY_DIR}/CMakeFiles/rpcrt-schema")
  foreach(kind files words)
    list(JOIN its__rpcrt_${kind} "\n" text)
    file(WRITE "${listing}-${kind}" "${text}\n")
  endforeach()
  _rpcrt_ask_soname(checksum sources "${listing}-files" "${listing}-words")
  # The file's name needs the checksum too, or a new build would replace what an old soname links to.
  foreach(property VERSION SOVERSION)
    if(NOT its_${property} STREQUAL "")
      set(major "${its_${property}}")
      set_property(TARGET "${target}" PROPERTY ${property} "${major}.${checksum}")
    endif()
  endforeach()
  _rpcrt_version_symbols("${target}" "${checksum}" "${major}")
endfunction()

# Set `result` to what soname.sh prints for the other arguments.
function(_rpcrt_ask_soname result)
  get_property(helpers GLOBAL PROPERTY _rpcrt_helpers)
  execute_process(COMMAND sh "${helpers}/soname.sh" ${ARGN}
    OUTPUT_VARIABLE output OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(${result} "${output}" PARENT_SCOPE)
endfunction()

# Set `result` to the project's arguments for the linker of a target, in any configuration.
function(_rpcrt_link_arguments result target)
  get_property(folder TARGET "${target}" PROPERTY BINARY_DIR)
  set(all "")
  string(TOUPPER "${CMAKE_BUILD_TYPE};${CMAKE_CONFIGURATION_TYPES}" configurations)
  list(TRANSFORM configurations PREPEND _)
  foreach(ending "" ${configurations})
    get_directory_property(shared DIRECTORY "${folder}" DEFINITION CMAKE_SHARED_LINKER_FLAGS${ending})
    get_property(own TARGET "${target}" PROPERTY LINK_FLAGS${ending})
    string(APPEND all " ${shared} ${own}")
  endforeach()
  _rpcrt_prerequisites(linked "${target}")
  foreach(property LINK_OPTIONS LINK_LIBRARIES)
    get_property(own TARGET "${target}" PROPERTY ${property})
    string(APPEND all " ${own}")
    foreach(each IN LISTS linked)
      get_property(inherited TARGET "${each}" PROPERTY INTERFACE_${property})
      string(APPEND all " ${inherited}")
    endforeach()
  endforeach()
  set(${result} "${all}" PARENT_SCOPE)
endfunction()

# Link with soname.sh's version script. A project's own wins, because linkers can't combine every two.
function(_rpcrt_version_symbols target checksum major)
  _rpcrt_link_arguments(arguments "${target}")
  if(arguments MATCHES "-version-script|-symver")
    return()
  endif()
  # GNU ld escapes no spaces when it lists its inputs, so the path is relative to the folder that it runs in.
  set(folder "${CMAKE_BINARY_DIR}")
  if(CMAKE_GENERATOR MATCHES "Makefiles")
    get_property(folder TARGET "${target}" PROPERTY BINARY_DIR)
  endif()
  set(script "CMakeFiles/rpcrt-versions-${target}")
  _rpcrt_ask_soname(versions versions "${checksum}" "${major}")
  file(CONFIGURE OUTPUT "${folder}/${script}" CONTENT "@versions@\n" @ONLY)
  set_property(TARGET "${target}" APPEND PROPERTY LINK_OPTIONS "LINKER:--version-script=${script}")
endfunction()
