# One library for each folder, lowest first. tools/libraries.cmake explains the arguments.

# Boost 1.81 has the sources of Boost.URL among its headers. Later versions have only the library.
if(Boost_VERSION_STRING VERSION_LESS 1.82)
  file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/boost_url.cpp CONTENT "#include <boost/url/src.hpp>\n")
  add_library(boost_url STATIC ${CMAKE_BINARY_DIR}/boost_url.cpp)
  target_compile_options(boost_url PRIVATE -w)
  optimize_less(boost_url)
else()
  set(Boost_USE_STATIC_LIBS ON)
  find_package(Boost REQUIRED COMPONENTS url)
  add_library(boost_url INTERFACE)
  target_link_libraries(boost_url INTERFACE Boost::url)
endif()

naru_library(text USES boost_url OpenSSL::Crypto ${CCTZ_LIBRARY})
naru_library(text/json USES nlohmann_json::nlohmann_json)

naru_library(mqtt)
naru_library(mqtt/transport APART websocket_upgrade.cpp)
naru_library(mqtt/routing)

naru_library(rules/payload USES ZLIB::ZLIB ${ZSTD_LIBRARY} ${LZ4_LIBRARY} ${SNAPPY_LIBRARY}
                                ${PROTOBUF_LIBRARY})
naru_library(rules/zone)
naru_library(rules USES nlohmann_json::nlohmann_json)

naru_library(auth APART password_hash.cpp token_keys.cpp
             USES OpenSSL::Crypto nlohmann_json::nlohmann_json)

naru_library(net/tls USES OpenSSL::SSL)
naru_library(net/socket PCH asio APART https_publisher.cpp USES OpenSSL::SSL cluster_net)
naru_library(net/http COLD PCH asio APART target.cpp USES boost_url cluster_net OpenSSL::SSL)
naru_library(net/http_client USES CURL::libcurl)
naru_library(net/aws COLD USES ${PUGIXML_LIBRARY})

naru_library(firmware COLD PCH asio USES OpenSSL::Crypto)

naru_library(stream)

naru_library(bridge)
naru_library(bridge/link PCH asio)

naru_library(sink USES nlohmann_json::nlohmann_json)
naru_library(sink/encoding USES ZLIB::ZLIB ${ZSTD_LIBRARY})
naru_library(sink/link)
naru_library(sink/file)
naru_library(sink/kafka USES ${RDKAFKA_LIBRARY})
# See kafka_topic_ids.hpp. The librdkafka at run time may be newer than the one linked here.
target_link_options(broker_sink_kafka INTERFACE
                    LINKER:--export-dynamic-symbol=rd_kafka_Uuid_base64str)
naru_library(sink/service PCH asio USES cluster_net)
naru_library(sink/webhook)
naru_library(sink/s3 WITH broker_sink_webhook)
naru_library(sink/opensearch WITH broker_sink_webhook)
naru_library(sink/series WITH broker_sink_webhook)
naru_library(sink/aws_json WITH broker_sink_webhook)
naru_library(sink/postgres WITH broker_sink_webhook USES ${PQ_LIBRARY})

naru_library(session/command)
naru_library(session/topics WITH broker_session_command)
naru_library(session/hop)
naru_library(session/context)
naru_library(session/state)
naru_library(session/publish)
naru_library(session/front)
naru_library(session/peer)
naru_library(session/leader UNITS 1)

naru_library(fleet/device)
naru_library(fleet/history WITH broker_fleet_device)
naru_library(fleet/alert)
naru_library(fleet/distance)
naru_library(fleet/lane)
naru_library(fleet/firmware)
naru_library(fleet/rollout WITH broker_fleet_firmware)
naru_library(fleet/aws_iot)
naru_library(fleet/lorawan WITH broker_fleet_aws_iot)
naru_library(fleet/mapping WITH broker_fleet_aws_iot)
naru_library(fleet/erasure)

naru_library(replication)
naru_library(replication/host WITH broker_replication)
naru_library(replication/payloads WITH broker_replication)
naru_library(replication/log WITH broker_replication)
naru_library(replication/snapshot WITH broker_replication)
naru_library(replication/apply WITH broker_replication)
naru_library(replication/placement WITH broker_replication)

precompiled_header(shard ${ASIO_HEADERS} <broker/shard/shard_core.hpp>)
naru_library(shard)
naru_library(shard/loop PCH shard)
naru_library(start)
naru_library(shard/retention PCH shard)

naru_library(peers)

naru_library(api/call COLD PCH shard)
naru_library(api/schema COLD)
naru_library(api/records COLD PCH shard)
naru_library(api/streams PCH shard)
naru_library(api/sinks COLD PCH shard)
naru_library(api/clients COLD PCH shard)
naru_library(api/topics WITH broker_api_clients)
naru_library(api/devices COLD PCH shard)
naru_library(api/history COLD PCH shard)
naru_library(api/erasure WITH broker_api_history)
naru_library(api/alerts WITH broker_api_history)
naru_library(api/commands COLD PCH shard)
naru_library(api/firmware COLD PCH shard)
naru_library(api/access COLD PCH shard)
naru_library(api/login WITH broker_api_access)
naru_library(api/ca WITH broker_api_access)
naru_library(api/bans WITH broker_api_access)
naru_library(api/metrics COLD PCH shard APART counters.cpp)
naru_library(api/cluster COLD PCH shard)
naru_library(api COLD PCH shard)
naru_library(api/aws WITH broker_api)
naru_library(dashboard COLD PCH asio)
include(dashboard/embed.cmake)

# ---- the program
add_compile_definitions(NARU_VERSION="${PROJECT_VERSION}")
naru_library(config COLD APART config.cpp profile.cpp)
naru_library(app/store PCH shard)
naru_library(app/access PCH shard)
naru_library(app/pipeline COLD PCH shard)
naru_library(app/cluster PCH shard UNITS 2)
naru_library(app/node COLD PCH shard UNITS 5 USES build_name)
naru_library(app COLD PCH shard UNITS 2 EXCEPT main.cpp USES CLI11::CLI11 build_name)

add_executable(narud app/main.cpp)
if(NARU_PROFILE STREQUAL use)
  find_library(MIMALLOC_LIBRARY mimalloc REQUIRED)
  # The first malloc() serves all libraries. With LTO, the linker would drop it as not needed.
  target_link_libraries(narud PRIVATE
                        -Wl,--push-state,--no-as-needed ${MIMALLOC_LIBRARY} -Wl,--pop-state)
endif()
target_link_libraries(narud PRIVATE broker_app)
