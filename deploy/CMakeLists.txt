# What `cmake --install` and the Debian package put where. deploy/deb/build.sh makes the package.
include(GNUInstallDirs)

install(TARGETS narud naru RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(TARGETS naru_drill RUNTIME DESTINATION lib/naru OPTIONAL)  # `naru drill` starts it.

# Packed and generated files.
find_program(GZIP_PROGRAM gzip)
set(PACKED ${CMAKE_CURRENT_BINARY_DIR}/packed)
set(packed_files)
# Packs with gzip, without a date, so that a package can be built again. @VERSION@ in the first
# line, the title of a manual page, becomes the project's version.
function(pack_file source target)
  set(fill_version "sed '1s/@VERSION@/${PROJECT_VERSION}/' '${source}'")
  add_custom_command(OUTPUT ${PACKED}/${target}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${PACKED}
    COMMAND sh -c "${fill_version} | '${GZIP_PROGRAM}' -9nc > '${PACKED}/${target}'"
    DEPENDS ${source} VERBATIM)
  set(packed_files ${packed_files} ${PACKED}/${target} PARENT_SCOPE)
endfunction()
pack_file(${CMAKE_CURRENT_SOURCE_DIR}/man/naru.1 naru.1.gz)
pack_file(${CMAKE_CURRENT_SOURCE_DIR}/man/narud.8 narud.8.gz)
pack_file(${CMAKE_CURRENT_SOURCE_DIR}/CHANGELOG.md changelog.gz)
pack_file(${CMAKE_CURRENT_SOURCE_DIR}/deb/changelog changelog.Debian.gz)
function(link_text source target)  # A text whose links hold where it is installed.
  get_filename_component(directory ${PACKED}/doc/${target} DIRECTORY)
  add_custom_command(OUTPUT ${PACKED}/doc/${target}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${directory}
    COMMAND sh -c "sed -E -f '${links}' '${source}' > '${PACKED}/doc/${target}'"
    DEPENDS ${source} ${links} VERBATIM)
  set(packed_files ${packed_files} ${PACKED}/doc/${target} PARENT_SCOPE)
endfunction()
set(links ${CMAKE_CURRENT_SOURCE_DIR}/deb/links.sed)
link_text(${PROJECT_SOURCE_DIR}/README.md README.md)
file(GLOB guides CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} guide/*.md)
foreach(guide ${guides})
  link_text(${CMAKE_CURRENT_SOURCE_DIR}/${guide} ${guide})
endforeach()
set(as_built_for "$<JOIN:$<TARGET_PROPERTY:naru,CROSSCOMPILING_EMULATOR>, >")
add_custom_command(OUTPUT ${PACKED}/naru.bash
  COMMAND ${CMAKE_COMMAND} -E make_directory ${PACKED}
  COMMAND sh -c "${as_built_for} '$<TARGET_FILE:naru>' completion bash > '${PACKED}/naru.bash'"
  DEPENDS naru VERBATIM)
add_custom_target(naru_package_files DEPENDS ${packed_files} ${PACKED}/naru.bash)
include(deb/gcc_runtime.cmake)

install(FILES systemd/naru.service systemd/naru-backup.service systemd/naru-backup.timer
        DESTINATION lib/systemd/system COMPONENT system)
install(PROGRAMS systemd/explain_start.sh DESTINATION lib/naru RENAME explain-start COMPONENT system)
# Outside of the prefix, as Debian has it.
install(FILES deb/naru.conf DESTINATION /etc/naru COMPONENT system)
install(DIRECTORY DESTINATION /etc/naru/conf.d COMPONENT system)
# Not a conffile, because many machines have an /etc/naru/acl of their own. postinst copies it.
install(FILES container/acl DESTINATION share/naru COMPONENT system)

install(FILES ${PACKED}/naru.1.gz DESTINATION share/man/man1 COMPONENT docs)
install(FILES ${PACKED}/narud.8.gz DESTINATION share/man/man8 COMPONENT docs)
install(FILES ${PACKED}/naru.bash DESTINATION share/bash-completion/completions RENAME naru
        COMPONENT docs)
install(FILES ${PACKED}/changelog.gz ${PACKED}/changelog.Debian.gz deb/copyright
        ${PACKED}/doc/README.md
        DESTINATION share/doc/naru COMPONENT docs)
list(TRANSFORM guides PREPEND ${PACKED}/doc/ OUTPUT_VARIABLE linked_guides)
install(FILES ${linked_guides} guide/dashboard.png DESTINATION share/doc/naru/guide COMPONENT docs)
install(DIRECTORY examples monitoring DESTINATION share/doc/naru COMPONENT docs)

# ---- the Debian package
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME naru)
set(CPACK_PACKAGE_VERSION ${PROJECT_VERSION})
set(CPACK_DEBIAN_PACKAGE_RELEASE 1)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_PACKAGE_CONTACT "Naru maintainers <naru@naru.invalid>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "MQTT broker for fleets of vehicles and things")
set(CPACK_PACKAGE_DESCRIPTION
"Naru takes in telemetry and brings commands to devices that may be asleep;
nothing that was acknowledged is lost. It speaks MQTT 3.1, 3.1.1 and 5.0 over
TCP, TLS, WebSocket and Unix sockets, keeps telemetry in ordered streams, and
reads the configuration, password and ACL files of mosquitto.

This package has the broker, narud, as a systemd service, and the command line
for it, naru. Until it is configured only this machine can connect.")
set(CPACK_DEBIAN_PACKAGE_SECTION net)
set(CPACK_DEBIAN_PACKAGE_PRIORITY optional)
# Debian 13 has the old names of time zones, such as US/Pacific, in tzdata-legacy.
set(CPACK_DEBIAN_PACKAGE_DEPENDS "adduser, tzdata, tzdata-legacy | base-files (<< 13)")
set(CPACK_DEBIAN_PACKAGE_SUGGESTS "mosquitto-clients")
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_CONTROL_EXTRA
    ${CMAKE_CURRENT_SOURCE_DIR}/deb/conffiles ${CMAKE_CURRENT_SOURCE_DIR}/deb/postinst
    ${CMAKE_CURRENT_SOURCE_DIR}/deb/preinst
    ${CMAKE_CURRENT_SOURCE_DIR}/deb/prerm ${CMAKE_CURRENT_SOURCE_DIR}/deb/postrm)
set(CPACK_STRIP_FILES ON)
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/packages)
include(CPack)
