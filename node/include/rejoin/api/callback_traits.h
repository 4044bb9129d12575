// How Space classifies the callbacks of read() and transact(). Applications do not use it.
#pragma once

#include <concepts>
#include <string_view>
#include <type_traits>

#include "rejoin/api/snapshot.h"
#include "rejoin/api/transaction.h"

namespace rejoin::node::detail {

// The default of a template argument that is taken from the callback.
struct Deduced;

// A generic lambda gets the Document, so a Snapshot is tried only after that.
template <class Look>
using ReadArgument =
    std::conditional_t<std::invocable<Look&, const Document&>, const Document&, const Snapshot&>;
template <class Look>
using ReadValue = std::decay_t<std::invoke_result_t<Look&, ReadArgument<Look>>>;

// A value that stays valid after the callback.
template <class T>
concept Returnable =
    std::move_constructible<T> && !std::derived_from<T, View> && !std::same_as<T, std::string_view>;

template <class Look>
concept Reader = std::is_void_v<ReadValue<Look>> || Returnable<ReadValue<Look>>;
// Excludes the callbacks that only need the overload for a std::function.
template <class Look>
concept ValueReader = Reader<Look> &&
    !(std::is_void_v<ReadValue<Look>> && std::same_as<ReadArgument<Look>, const Document&>);

template <class T>
struct AsResult {
  using type = Result<T>;
};
template <class T>
struct AsResult<Result<T>> {
  using type = Result<T>;
};

template <class Write>
using WriteValue = std::decay_t<std::invoke_result_t<Write&, Transaction&>>;

// Likewise: a callback that returns a Status or a Result needs no template, unless T is given.
template <class T, class Write>
concept ValueWriter = (std::same_as<T, Deduced> &&
                       (std::is_void_v<WriteValue<Write>> ||
                        (Returnable<WriteValue<Write>> &&
                         !std::convertible_to<WriteValue<Write>, Status>))) ||
                      (!std::same_as<T, Deduced> && Returnable<T>);

}  // namespace rejoin::node::detail
