// The library cjson, with the output and the errors of Lua CJSON 2.1.
#pragma once

#include "redis/scripts/library.h"

namespace rejoin::node::redis {

struct JsonSettings {
  enum InvalidNumbers : std::uint8_t { refused, allowed, as_null };
  // Whatever the settings allow, the recursion must fit the stack.
  static constexpr int depth_max = 2000;

  int encodes_sparse_as_object = 0;
  int sparse_ratio = 2;
  int sparse_safe_length = 10;
  int encode_depth_max = 1000;
  int decode_depth_max = 1000;
  int number_precision = 14;
  int keeps_buffer = 1;  // has no effect
  int encodes_invalid_numbers = refused;
  int decodes_invalid_numbers = allowed;
};

// These convert the only value on the stack, and push the result.
void encode_json(lua_State* lua, const JsonSettings& settings);
void decode_json(lua_State* lua, const JsonSettings& settings);

}  // namespace rejoin::node::redis
