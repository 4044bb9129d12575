#include "redis/scripts/cjson.h"

#include <climits>
#include <new>

namespace rejoin::node::redis {
namespace {

JsonSettings& json_settings(lua_State* lua, int arguments_max) {
  if (lua_gettop(lua) > arguments_max) {
    luaL_argerror(lua, arguments_max + 1, "found too many arguments");
  }
  lua_settop(lua, arguments_max);
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// These change a setting unless their argument is nil, and push it.

int exchange_integer(lua_State* lua, int argument, int& setting, int least, int most) {
  if (!lua_isnil(lua, argument)) {
    const lua_Integer value = luaL_checkinteger(lua, argument);
    if (value < least || value > most) {
      luaL_argerror(lua, 1,
                    lua_pushfstring(lua, "expected integer between %d and %d", least, most));
    }
    setting = static_cast<int>(value);
  }
  lua_pushinteger(lua, setting);
  return 1;
}

int exchange_switch(lua_State* lua, int& setting, bool may_be_null = false) {
  const std::array<const char*, 4> names = {"off", "on", may_be_null ? "null" : nullptr, nullptr};
  if (lua_isboolean(lua, 1)) {
    setting = lua_toboolean(lua, 1);
  } else if (!lua_isnil(lua, 1)) {
    setting = luaL_checkoption(lua, 1, nullptr, names.data());
  }
  setting == JsonSettings::as_null ? lua_pushstring(lua, "null") : lua_pushboolean(lua, setting);
  return 1;
}

int encode_sparse_array(lua_State* lua) {
  JsonSettings& settings = json_settings(lua, 3);
  exchange_switch(lua, settings.encodes_sparse_as_object);
  exchange_integer(lua, 2, settings.sparse_ratio, 0, INT_MAX);
  exchange_integer(lua, 3, settings.sparse_safe_length, 0, INT_MAX);
  return 3;
}

template <int JsonSettings::*Setting, int Most>
int integer_setting(lua_State* lua) {
  return exchange_integer(lua, 1, json_settings(lua, 1).*Setting, 1, Most);
}

template <int JsonSettings::*Setting, bool MayBeNull = false>
int switch_setting(lua_State* lua) {
  return exchange_switch(lua, json_settings(lua, 1).*Setting, MayBeNull);
}

template <void (*Convert)(lua_State*, const JsonSettings&)>
int convert_json(lua_State* lua) {
  if (lua_gettop(lua) != 1) luaL_argerror(lua, 1, "expected 1 argument");
  Convert(lua, json_settings(lua, 1));
  return 1;
}

int new_cjson(lua_State* lua) {
  using Settings = JsonSettings;
  new (lua_newuserdata(lua, sizeof(Settings))) Settings();
  const int settings = lua_gettop(lua);
  lua_createtable(lua, 0, 16);
  add_functions(
      lua,
      {{"decode", convert_json<decode_json>},
       {"decode_invalid_numbers", switch_setting<&Settings::decodes_invalid_numbers>},
       {"decode_max_depth", integer_setting<&Settings::decode_depth_max, INT_MAX>},
       {"encode", convert_json<encode_json>},
       {"encode_invalid_numbers", switch_setting<&Settings::encodes_invalid_numbers, true>},
       {"encode_keep_buffer", switch_setting<&Settings::keeps_buffer>},
       {"encode_max_depth", integer_setting<&Settings::encode_depth_max, INT_MAX>},
       {"encode_number_precision", integer_setting<&Settings::number_precision, 14>},
       {"encode_sparse_array", encode_sparse_array},
       {"new", new_cjson}},
      settings);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  return 1;
}

}  // namespace

void open_cjson(lua_State* lua) {
  new_cjson(lua);
  lua_setglobal(lua, "cjson");
  lua_pop(lua, 1);
}

}  // namespace rejoin::node::redis
