# Give a shipped library the soname and the files that library.mk gives it, so that an upgrade leaves old
# programs their library. rpcrtFunctions.cmake includes this file, and so do the install scripts.
#
# The checksum comes from the generated headers, which don't exist while CMake chooses file names. So CMake
# builds and installs a plain libNAME.so. link.sh sets its soname, and the installation then renames it.

cmake_policy(VERSION 4.4)

# Set `result` to the folder that a target shares with link.sh.
function(_rpcrt_soname_state result target)
  set(${result} "${CMAKE_BINARY_DIR}/CMakeFiles/rpcrt-soname/${target}" PARENT_SCOPE)
endfunction()

# Count the headers among `outputs` towards a target's soname. Only a shared library that `is_shipped` gets one.
function(_rpcrt_add_to_soname target outputs is_shipped)
  list(FILTER outputs INCLUDE REGEX "\\.h$")
  set_property(TARGET "${target}" APPEND PROPERTY _rpcrt_headers ${outputs})
  get_property(type TARGET "${target}" PROPERTY TYPE)
  get_property(is_known TARGET "${target}" PROPERTY _rpcrt_is_shipped)
  if(NOT is_shipped OR is_known OR NOT type STREQUAL "SHARED_LIBRARY")
    return()
  endif()
  set_property(TARGET "${target}" PROPERTY _rpcrt_is_shipped ON)
  cmake_language(EVAL CODE
    "cmake_language(DEFER DIRECTORY [[${CMAKE_SOURCE_DIR}]] CALL _rpcrt_set_soname ${target} [[${CMAKE_READELF}]])")
  # The top folder's install script sees the files of all folders, unless each runs alone, as with INSTALL_PARALLEL.
  cmake_language(EVAL CODE "cmake_language(DEFER CALL _rpcrt_rename_at_install ${target})")
endfunction()

# Let link.sh link a library that has a version. Run once the whole project has been read.
function(_rpcrt_set_soname target readelf)
  _rpcrt_soname_state(state "${target}")
  foreach(property VERSION SOVERSION NO_SONAME INSTALL_RPATH INSTALL_RPATH_USE_LINK_PATH _rpcrt_headers)
    get_property(value TARGET "${target}" PROPERTY ${property})
    set(its_${property} "${value}")
  endforeach()
  if(its_NO_SONAME OR "${its_VERSION}${its_SOVERSION}" STREQUAL "")
    file(REMOVE_RECURSE "${state}")
    return()
  elseif(its_VERSION STREQUAL "")
    set(its_VERSION "${its_SOVERSION}")
  elseif(its_SOVERSION STREQUAL "")
    set(its_SOVERSION "${its_VERSION}")
  endif()
  list(JOIN its__rpcrt_headers "\n" headers)
  file(WRITE "${state}/headers" "${headers}\n")
  set_property(TARGET "${target}" PROPERTY NO_SONAME ON)
  _rpcrt_rename_at_install("${target}")
  # CMake doesn't check the rpath of an installed link, so a new rpath must cause a new library.
  string(MD5 rpath "${its_INSTALL_RPATH} ${its_INSTALL_RPATH_USE_LINK_PATH}")
  get_property(helpers GLOBAL PROPERTY _rpcrt_helpers)
  get_property(languages GLOBAL PROPERTY ENABLED_LANGUAGES)
  foreach(language IN LISTS languages)
    get_property(own TARGET "${target}" PROPERTY ${language}_LINKER_LAUNCHER)
    set_property(TARGET "${target}" PROPERTY ${language}_LINKER_LAUNCHER
      sh "${CMAKE_CURRENT_FUNCTION_LIST_DIR}/link.sh" "${helpers}/soname.sh" "${readelf}" "${state}"
      "$<TARGET_FILE:${target}>" "${its_SOVERSION}" "${its_VERSION}" ${rpath} ${own})
  endforeach()
endfunction()

# End the current folder's install script with _rpcrt_rename_installed().
function(_rpcrt_rename_at_install target)
  _rpcrt_soname_state(state "${target}")
  install(CODE "include([[${CMAKE_CURRENT_FUNCTION_LIST_FILE}]])\n_rpcrt_rename_installed([[${state}]])" ALL_COMPONENTS)
endfunction()

# Move each libNAME.so that has just been installed to its name with the checksum, and link to it. Files with
# another checksum stay, for the programs that use them.
function(_rpcrt_rename_installed state)
  foreach(path IN LISTS CMAKE_INSTALL_MANIFEST_FILES)
    cmake_path(GET path FILENAME name)
    if(NOT EXISTS "${state}/names/${name}")
      continue()
    endif()
    file(STRINGS "${state}/names/${name}" names ENCODING UTF-8)
    list(POP_FRONT names soname file)
    cmake_path(GET path PARENT_PATH folder)
    set(to "$ENV{DESTDIR}${folder}")
    set(link "")
    if(IS_SYMLINK "${to}/${name}")
      file(READ_SYMLINK "${to}/${name}" link)
    endif()
    if(NOT link STREQUAL file)
      message(STATUS "Installing: ${to}/${file}")
      file(RENAME "${to}/${name}" "${to}/${file}")
      file(CREATE_LINK "${file}" "${to}/${name}" SYMBOLIC)
    endif()
    if(NOT soname STREQUAL file)
      file(CREATE_LINK "${file}" "${to}/${soname}" SYMBOLIC)
    endif()
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${folder}/${file}" "${folder}/${soname}")
  endforeach()
  list(REMOVE_DUPLICATES CMAKE_INSTALL_MANIFEST_FILES)
  return(PROPAGATE CMAKE_INSTALL_MANIFEST_FILES)
endfunction()
