# One library for each folder, lowest first. tools/libraries.cmake explains the arguments.

# ---- cores: no IO
naru_library(mqtt)
naru_library(transport APART websocket_upgrade.cpp)
naru_library(routing)
naru_library(bridge)
naru_library(rules USES nlohmann_json::nlohmann_json)
naru_library(command)
naru_library(device)
naru_library(auth APART password_hash.cpp token_keys.cpp
             USES OpenSSL::Crypto nlohmann_json::nlohmann_json)
naru_library(stream)
naru_library(connector USES nlohmann_json::nlohmann_json)

naru_library(session/hop)
naru_library(session/context)
naru_library(session/state)
naru_library(session/publish)
naru_library(session/front)
naru_library(session/peer)
naru_library(session/leader)
naru_library(session)
naru_library(replication)

# ---- sockets, threads and files
precompiled_header(shard ${ASIO_HEADERS} <broker/session/shard_core.hpp>)

naru_library(net/tls USES OpenSSL::SSL)
naru_library(net/socket PCH asio USES OpenSSL::SSL cluster_net)
naru_library(net/shard PCH shard)
naru_library(net/bridge PCH asio)
naru_library(net/http_client USES CURL::libcurl)
naru_library(net/sink)
naru_library(net/sink/file USES ZLIB::ZLIB ${ZSTD_LIBRARY})
naru_library(net/sink/kafka USES ${RDKAFKA_LIBRARY})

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
naru_library(http COLD PCH asio APART target.cpp USES boost_url cluster_net OpenSSL::SSL)
naru_library(api/query PCH shard)
naru_library(api/metrics COLD PCH shard)
naru_library(api/records COLD PCH shard)
naru_library(api/access COLD PCH shard)
naru_library(api/fleet COLD PCH shard)
naru_library(api/v1 COLD PCH shard)

# ---- the program
add_compile_definitions(NARU_VERSION="${PROJECT_VERSION}")
naru_library(config COLD APART config.cpp profile.cpp)
naru_library(app/store PCH shard)
naru_library(app/access PCH shard)
naru_library(app/pipeline COLD PCH shard)
naru_library(app/cluster PCH shard)
naru_library(app/node COLD PCH shard)
naru_library(app COLD PCH shard EXCEPT main.cpp USES CLI11::CLI11)

add_executable(narud app/main.cpp)
target_link_libraries(narud PRIVATE broker_app)
