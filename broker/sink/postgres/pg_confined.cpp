// broker/sink/postgres/pg_confined.cpp
#include "broker/sink/postgres/pg_confined.hpp"

#include <map>
#include <memory>

#include <postgresql/libpq-fe.h>

namespace naru::broker {

Result<PgAddress> PgAddress::parse(const Bytes& url) {
  Error malformed{Errc::invalid, "url must be postgresql://USER@HOST:PORT/DATABASE"};
  const std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)> options{
      PQconninfoParse(url.c_str(), nullptr), &PQconninfoFree};
  if (!options) return malformed;
  PgAddress address;
  const std::map<BytesView, Bytes*> members{{"host", &address.host},
                                            {"port", &address.port},
                                            {"dbname", &address.dbname},
                                            {"user", &address.user},
                                            {"sslmode", &address.sslmode}};
  for (const PQconninfoOption* each = options.get(); each->keyword != nullptr; ++each) {
    if (each->val == nullptr) continue;
    const auto member = members.find(each->keyword);
    if (member == members.end()) {
      return Error{Errc::invalid, "url must not set " + Bytes{each->keyword} +
                                      "; it can have a user, host, port, database and sslmode"};
    }
    *member->second = each->val;
  }
  if (address.host.empty() || address.user.empty() || address.dbname.empty()) return malformed;
  return address;
}

Result<Bytes> PgAddress::confined_conninfo(BytesView password, BytesView cafile) const {
  Bytes mode = sslmode;
  if (mode.empty()) mode = cafile.empty() ? "prefer" : "verify-full";
  const bool is_unverified = mode == "disable" || mode == "prefer" || mode == "require";
  if (cafile.empty() ? !is_unverified : mode != "verify-full") {
    return Error{Errc::invalid,
                 "sslmode must be verify-full if the api_sink_host has a cafile, and otherwise "
                 "disable, prefer or require"};
  }
  Bytes conninfo;
  const auto add = [&conninfo](BytesView keyword, BytesView value) {
    conninfo.append(keyword).append("='");
    for (const char each : value) {
      if (each == '\'' || each == '\\') conninfo.push_back('\\');
      conninfo.push_back(each);
    }
    conninfo.append("' ");
  };
  // libpq replaces an empty path by one in ~/.postgresql, but skips a file that cannot exist.
  constexpr BytesView no_file = "/dev/null/none";
  add("host", host);
  add("hostaddr", "");  // Overrides PGHOSTADDR.
  add("port", port);
  add("dbname", dbname);
  add("user", user);
  add("password", password);  // Overrides PGPASSWORD and ~/.pgpass.
  add("sslmode", mode);
  add("sslrootcert", cafile.empty() ? no_file : cafile);
  add("sslcert", no_file);
  add("sslkey", no_file);
  add("gssencmode", "disable");
  // libpq 15 cannot turn Kerberos off, but gets no ticket for a service that does not exist.
  add("krbsrvname", "naru-no-kerberos");
  return conninfo;
}

}  // namespace naru::broker
