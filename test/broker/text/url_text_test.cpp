// test/broker/text/url_text_test.cpp
//
// Goal: URLs and their parts are written and checked exactly. Method: tables of texts.
#include "broker/text/url_text.hpp"

#include <catch2/catch.hpp>

#include "broker/text/percent.hpp"

namespace naru::broker::url_text_test {

TEST_CASE("Percent-encoding treats a space and a plus like any other byte", "[text]") {
  CHECK(percent_encode("a b+/%\xff-._~") == "a%20b%2B%2F%25%FF-._~");
  CHECK(percent_encode("a/b:c", "/") == "a/b%3Ac");
  CHECK(percent_decode("a+%2f%2F%00 \xff") == Bytes("a+//\0 \xff", 7));
  for (const auto* const text : {"%", "a%2", "%2g", "%-1", "%41%", "%%41"}) {
    CAPTURE(text);
    CHECK_FALSE(percent_decode(text));
  }
}

TEST_CASE("A URL in the log has no secrets", "[text]") {
  CHECK(url_without_secrets("https://u:p@a.example:8443/k@1?s=|#f") ==
        "https://a.example:8443/k@1");
  CHECK(url_without_secrets("http://[::1]") == "http://[::1]");
  CHECK(url_without_secrets("https://u:p@ss@a.example/") == "invalid URL");
}

TEST_CASE("An origin is written as a browser sends it", "[text]") {
  for (const auto* const text : {"https://a.example", "http://localhost:5173", "http://[::1]:443",
                                 "capacitor://localhost"}) {
    CAPTURE(text);
    CHECK(is_browser_origin(text));
  }
  for (const auto* const text :
       {"", "*", "a.example", "https://", "https:a", "https://a/", "https://A", "HTTP://a",
        "http://a:80", "https://a:443", "https://*.a", "http://u@a", "http://a?b", "http://a#b",
        "http://a:b"}) {
    CAPTURE(text);
    CHECK_FALSE(is_browser_origin(text));
  }
}

}  // namespace naru::broker::url_text_test
