// MessagePack as LangGraph's Python serializer writes it.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string_view>

namespace rejoin::node::threads {

// An extension names a Python class and its arguments. The result has only the arguments, so a
// message or dataclass becomes an object of its fields. Bytes, arrays of NumPy and secrets become
// short descriptions. `on_part` is called before each part, and can throw to stop the decoding.
// Throws Unreadable.
//
// nlohmann's decoder is not used because it limits no nesting and accepts only string keys.
nlohmann::json decode_msgpack(std::string_view bytes, const std::function<void()>& on_part);

}  // namespace rejoin::node::threads
