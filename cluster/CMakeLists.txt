naru_library(wire APART seal.cpp USES OpenSSL::Crypto)
naru_library(links)
naru_library(membership)
naru_library(lanes)
naru_library(raft)
# asio.cpp compiles Asio's own code, once for all programs.
naru_library(net PCH asio APART asio.cpp USES OpenSSL::SSL resolv)
