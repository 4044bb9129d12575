// The store and the cell behind a view, for what is built on views within the library.
#pragma once

#include "store/store.h"

namespace rejoin {

inline constexpr const char* stale_reference =
    "a reference was used after its transaction ended or was rolled back";

struct ViewAccess : View {
  static Store* store(const View& view) { return view.*&ViewAccess::store_; }
  // no_node where nothing is there.
  static NodeIndex node(const View& view) { return (view.*&ViewAccess::index)(); }
  // The same, also where it has expired.
  static NodeIndex held_node(const View& view) {
    store(view)->writes.settle();
    return store(view)->tree.resolve(view.*&ViewAccess::node_);
  }
  static bool by_name(const View& view) { return (view.*&ViewAccess::is_by_name)(); }
  // Prepares a write as a reference does, and at once removes what that write displaces.
  static Status begin_writing(const View& view, WriteIntent intent = WriteIntent::edit);
};

}  // namespace rejoin
